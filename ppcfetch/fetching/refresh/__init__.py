"""Fetches, each one refresh of one domain: requested, joined, scheduled, imported, ended.

Start at `request`.
"""
