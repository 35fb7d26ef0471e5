"""Recordings: what a source was asked and what it sent, in a file that can be passed on.

Start at `file`.
"""
