"""Checks of a domain."""
