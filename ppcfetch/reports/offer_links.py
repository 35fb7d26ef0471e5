"""Secret URLs from which a spreadsheet loads a domain list's offers as CSV, one URL per editor."""

from sqlalchemy import Engine

from ppcfetch.accounts.tokens import token_hash
from ppcfetch.followed import editable_lists_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.editing import log_edit, require_editor


class OfferLinks:
    """The store of CSV URLs. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def replace(self, list_id: int, user_id: int, *, is_wanted: bool) -> None:
        """Revoke a user's URL; create another if `is_wanted`. Raises: NotFound, NotAllowedNow."""
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            query = t"DELETE FROM offer_links WHERE list_id = {list_id} AND user_id = {user_id}"
            run_sql(connection, query)
            if is_wanted:
                query = t"INSERT INTO offer_links (list_id, user_id) VALUES ({list_id}, {user_id})"
                run_sql(connection, query)
                log_edit(connection, list_id, user_id, "made a CSV address")

    def secret_of(self, list_id: int, user_id: int) -> str | None:
        """Return the secret in a user's URL for a list, if they have one."""
        query = t"SELECT secret FROM offer_links WHERE list_id = {list_id} AND user_id = {user_id}"
        with translate_db_errors(), self._engine.connect() as connection:
            secret: str | None = run_sql(connection, query).scalar()
        return secret

    def find(self, secret: str) -> tuple[int, int] | None:
        """Return a secret's (list ID, user ID); None unless that user can still edit the list."""
        # Query by hash, so that the secret is in no statement that could be logged.
        query = t"""
            SELECT list_id, user_id
            FROM offer_links JOIN users ON users.id = user_id AND disabled_at IS NULL
            WHERE sha256(decode(secret, 'escape')) = {token_hash(secret)}
                AND list_id IN (SELECT id
                    FROM ({editable_lists_sql(t"offer_links.user_id")}) edited)
        """
        with translate_db_errors(), self._engine.connect() as connection:
            row = run_sql(connection, query).one_or_none()
        return None if row is None else (row.list_id, row.user_id)
