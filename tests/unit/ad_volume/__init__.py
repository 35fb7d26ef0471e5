"""The rules for volume changes, without a database."""
