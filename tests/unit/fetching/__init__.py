"""Walks through the archive."""
