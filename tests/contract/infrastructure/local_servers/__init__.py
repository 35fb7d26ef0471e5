"""Servers that are installed as Python packages."""
