"""A job that pages through the archive."""
