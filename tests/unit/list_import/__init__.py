"""Lists of domains in files."""
