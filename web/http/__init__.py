"""What applies to every request: permissions, headers, limits, errors and logging.

Start at `requests`.
"""
