"""Domain names, and lists of them in files."""
