"""Invitations that could not be mailed. Each stays listed after its retries have ended."""

from collections.abc import Sequence
from typing import Any

from sqlalchemy import Engine, Row, text

from ppcfetch.accounts.passwords import NO_PASSWORD
from ppcfetch.infrastructure.database.engine import translated

_NOTE = text("UPDATE users SET invitation_error = :error WHERE id = :user")
_READ = text("""
SELECT id AS user_id, email, invitation_error AS error FROM users
WHERE invitation_error IS NOT NULL AND password_hash = ANY(:unused) AND disabled_at IS NULL
ORDER BY id DESC
""")


def note_invitation(engine: Engine, user_id: int, error: str | None) -> None:
    """Store why an invitation was not mailed, or with None that it has been handed over."""
    with translated(), engine.begin() as connection:
        connection.execute(_NOTE, {"user": user_id, "error": error})


def read_undelivered(engine: Engine) -> Sequence[Row[Any]]:
    """Return the enabled, unused accounts whose invitation failed. It needs the site's rights."""
    with translated(), engine.connect() as connection:
        return connection.execute(_READ, {"unused": [*NO_PASSWORD]}).all()
