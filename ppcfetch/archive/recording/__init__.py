"""Recordings: redacted files of archive requests and responses, to attach to bug reports.

Start at `file`.
"""
