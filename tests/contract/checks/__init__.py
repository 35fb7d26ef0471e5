"""Requests, permits and paging."""
