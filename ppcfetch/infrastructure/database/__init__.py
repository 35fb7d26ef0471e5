"""Generic PostgreSQL support: connections, prepared statements, migrations and backups.

Start at `engine`.
"""

WAITING = "Waiting for the database"
"""The start of `busy`'s retry message. It is here so that the launcher need not load a driver."""
