"""Servers out of wheels."""
