"""A lock for enforcing per-user limits, such as the number of API keys.

Without it, two concurrent requests could both count one free slot and exceed the limit.
"""

from sqlalchemy import Connection, text

_LOCK_USER = text("SELECT FROM users WHERE id = :user FOR NO KEY UPDATE")


def lock_user_limits(connection: Connection, user_id: int) -> None:
    """Lock the user's row, so that their other requests wait here until the transaction ends."""
    connection.execute(_LOCK_USER, {"user": user_id})
