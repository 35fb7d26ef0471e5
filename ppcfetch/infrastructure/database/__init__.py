"""PostgreSQL: connections, prepared statements, arrays and migrations; no subject's tables.

Start at `engine`.
"""
