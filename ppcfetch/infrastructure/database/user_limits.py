"""A lock for enforcing per-user limits, such as the number of API keys.

Without it, two concurrent requests could both count one free slot and exceed the limit.
"""

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql


def lock_user_limits(connection: Connection, user_id: int) -> None:
    """Lock the user's row, so that their other requests wait here until the transaction ends."""
    run_sql(connection, t"SELECT FROM users WHERE id = {user_id} FOR NO KEY UPDATE")
