"""Generic PostgreSQL support: connections, prepared statements, migrations and backups.

Queries on a feature's tables belong in that feature's package. Start at `engine`.
"""

DB_WAIT_MESSAGE = "Waiting for the database"
"""The start of `busy`'s retry message. It is here so that the launcher need not load a driver."""
