"""Servers and the process: PostgreSQL, Redis, HTTP, mail, logs and time. Imports no subject.

Start at `database.engine` and `redis.connections`.
"""
