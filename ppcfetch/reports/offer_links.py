"""Secret URLs from which a spreadsheet loads a domain list's offers as CSV, one URL per editor."""

from sqlalchemy import Engine, text

from ppcfetch.accounts.tokens import token_hash
from ppcfetch.followed import editable_lists_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.lists.editing import log_edit, require_editor

_INSERT_LINK = text("INSERT INTO offer_links (list_id, user_id) VALUES (:list, :user)")
_DELETE_LINK = text("DELETE FROM offer_links WHERE list_id = :list AND user_id = :user")
_SELECT_SECRET = text("SELECT secret FROM offer_links WHERE list_id = :list AND user_id = :user")

# Query by hash, so that the secret is in no statement that could be logged.
_SELECT_BY_HASH = text(f"""
SELECT list_id, user_id FROM offer_links JOIN users ON users.id = user_id AND disabled_at IS NULL
WHERE sha256(decode(secret, 'escape')) = :hash
    AND list_id IN (SELECT id FROM ({editable_lists_sql("offer_links.user_id")}) edited)
""")


class OfferLinks:
    """The store of CSV URLs. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def replace(self, list_id: int, user_id: int, *, is_wanted: bool) -> None:
        """Revoke a user's URL; create another if `is_wanted`. Raises: NotFound, NotAllowedNow."""
        parameters = {"list": list_id, "user": user_id}
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            connection.execute(_DELETE_LINK, parameters)
            if is_wanted:
                connection.execute(_INSERT_LINK, parameters)
                log_edit(connection, list_id, user_id, "made a CSV address")

    def secret_of(self, list_id: int, user_id: int) -> str | None:
        """Return the secret in a user's URL for a list, if they have one."""
        with translate_db_errors(), self._engine.connect() as connection:
            secret: str | None = connection.scalar(
                _SELECT_SECRET, {"list": list_id, "user": user_id}
            )
        return secret

    def find(self, secret: str) -> tuple[int, int] | None:
        """Return a secret's (list ID, user ID); None unless that user can still edit the list."""
        with translate_db_errors(), self._engine.connect() as connection:
            row = connection.execute(_SELECT_BY_HASH, {"hash": token_hash(secret)}).one_or_none()
        return None if row is None else (row.list_id, row.user_id)
