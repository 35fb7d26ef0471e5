"""The durable queue: leased job rows in PostgreSQL, and a Redis stream that announces them.

Start at `job`, then read `lease`.
"""
