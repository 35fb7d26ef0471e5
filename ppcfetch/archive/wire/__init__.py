"""The wire format of Google's ad archive: encodes requests and parses responses, without I/O.

Start at `page`.
"""
