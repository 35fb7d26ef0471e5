"""Requests and answers of the archive as bytes, and what they mean; no input or output.

Start at `page`.
"""
