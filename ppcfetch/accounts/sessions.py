"""Sessions: a random token that only the browser has. The database stores its hash."""

from datetime import timedelta

from sqlalchemy import Engine, text

from ppcfetch.accounts.tokens import new_token, token_hash
from ppcfetch.accounts.users import User
from ppcfetch.database.engine import translated
from ppcfetch.database.reading import planned_once

_BEGIN = text("""
INSERT INTO sessions (token_hash, user_id, expires_at)
VALUES (:token_hash, :user, clock_timestamp() + CAST(:length AS interval))
""")

_USER_OF = planned_once("""
SELECT users.id, users.email, users.operator, users.colleague
FROM sessions JOIN users ON users.id = sessions.user_id
WHERE sessions.token_hash = :token_hash AND sessions.expires_at > clock_timestamp()
    AND users.disabled_at IS NULL
""")

_END = text("DELETE FROM sessions WHERE token_hash = :token_hash")

_END_OTHERS = text("DELETE FROM sessions WHERE user_id = :user AND token_hash <> :keep")


class Sessions:
    """Sessions in PostgreSQL. They end at a fixed age; using one does not extend it.

    Looking one up uses the engine that cannot write.
    """

    def __init__(self, reader: Engine, writer: Engine) -> None:
        self._reader = reader
        self._writer = writer

    def begin(self, user_id: int, length: timedelta) -> str:
        """Start a session and return its token."""
        token = new_token()
        values = {"token_hash": token_hash(token), "user": user_id, "length": length}
        with translated(), self._writer.begin() as connection:
            connection.execute(_BEGIN, values)
        return token

    def user_of(self, token: str) -> User | None:
        """Return the user of a session, or None if it has expired or never existed."""
        with translated(), self._reader.connect() as connection:
            row = connection.execute(_USER_OF, {"token_hash": token_hash(token)}).one_or_none()
        return None if row is None else User(row.id, row.email, row.operator, row.colleague)

    def end(self, token: str) -> None:
        """End a session, if it exists."""
        with translated(), self._writer.begin() as connection:
            connection.execute(_END, {"token_hash": token_hash(token)})

    def end_others(self, user_id: int, keep: str) -> None:
        """End all sessions of a user except one."""
        with translated(), self._writer.begin() as connection:
            connection.execute(_END_OTHERS, {"user": user_id, "keep": token_hash(keep)})
