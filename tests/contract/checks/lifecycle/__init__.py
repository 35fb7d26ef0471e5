"""Fetches."""
