"""Track invitations that could not be e-mailed, so operators see them even after retries end."""

from collections.abc import Sequence
from typing import Any

from sqlalchemy import Engine, Row

from ppcfetch.accounts.passwords import NO_PASSWORD
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql


def set_invitation_error(engine: Engine, user_id: int, error: str | None) -> None:
    """Store why an invitation could not be e-mailed. None clears the error after delivery."""
    with translate_db_errors(), engine.begin() as connection:
        run_sql(connection, t"UPDATE users SET invitation_error = {error} WHERE id = {user_id}")


def read_undelivered(engine: Engine) -> Sequence[Row[Any]]:
    """Return the enabled accounts that have no password yet and whose invitation failed.

    The engine needs the website's database privileges.
    """
    query = t"""
        SELECT id AS user_id, email, invitation_error AS error FROM users
        WHERE invitation_error IS NOT NULL
            AND password_hash = ANY({list(NO_PASSWORD)})
            AND disabled_at IS NULL
        ORDER BY id DESC
    """
    with translate_db_errors(), engine.connect() as connection:
        return run_sql(connection, query).all()
