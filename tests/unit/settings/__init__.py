"""Settings, as variables and in files."""
