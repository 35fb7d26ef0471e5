"""Lists of domains."""
