"""Logs, addresses and embedded servers."""
