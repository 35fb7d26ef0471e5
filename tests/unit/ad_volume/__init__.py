"""The rules for acts, without a database."""
