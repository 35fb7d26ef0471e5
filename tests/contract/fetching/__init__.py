"""Requests, permits and walks."""
