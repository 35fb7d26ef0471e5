"""A job's walk through the archive."""
