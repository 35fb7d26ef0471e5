"""Editing brand alerts in PostgreSQL."""
