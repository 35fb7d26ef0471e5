"""What a person may have of a kind is counted by one request at a time.

Without that, two at once could both take the last place.
"""

from sqlalchemy import Connection, text

_LOCK = text("SELECT FROM users WHERE id = :user FOR NO KEY UPDATE")


def count_alone(connection: Connection, user_id: int) -> None:
    """Have other requests of a person wait here until the transaction ends."""
    connection.execute(_LOCK, {"user": user_id})
