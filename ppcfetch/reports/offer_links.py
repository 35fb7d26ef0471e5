"""Secret URLs from which a spreadsheet loads a domain list's files as CSV.

Each editor of a list can have one URL for each file. The two URLs have different secrets, so that
whoever was given the offers cannot read the table of domains, which shows the editor's verdicts.
"""

from enum import StrEnum
from string.templatelib import Template

from sqlalchemy import Engine

from ppcfetch.accounts.tokens import token_hash
from ppcfetch.errors import NotFound
from ppcfetch.followed import editable_lists_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.editing import log_edit, require_editor

_NEW_SECRET_SQL = t"replace(CAST(gen_random_uuid() AS text), '-', '')"


class ListFile(StrEnum):
    """A file of a list that can have a secret URL. The value is the file's name in the URL."""

    OFFERS = "offers"
    DOMAINS = "domains"


_SECRET_COLUMNS: dict[ListFile, Template] = {
    ListFile.OFFERS: t"secret",
    ListFile.DOMAINS: t"domains_secret",
}


class OfferLinks:
    """The store of CSV URLs. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def replace(self, list_id: int, user_id: int, *, is_wanted: bool) -> None:
        """Revoke a user's URLs; create others if `is_wanted`. Raises: NotFound, NotAllowedNow."""
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            query = t"DELETE FROM offer_links WHERE list_id = {list_id} AND user_id = {user_id}"
            run_sql(connection, query)
            if is_wanted:
                query = t"""
                    INSERT INTO offer_links (list_id, user_id, domains_secret)
                    VALUES ({list_id}, {user_id}, {_NEW_SECRET_SQL})
                """
                run_sql(connection, query)
                log_edit(connection, list_id, user_id, "made a CSV address")

    def add_domains_url(self, list_id: int, user_id: int) -> None:
        """Add the URL that a user's older URL for offers lacks. Raises: NotFound, NotAllowedNow."""
        query = t"""
            UPDATE offer_links SET domains_secret = {_NEW_SECRET_SQL}
            WHERE list_id = {list_id} AND user_id = {user_id} AND domains_secret IS NULL
        """
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            if run_sql(connection, query).rowcount:
                log_edit(connection, list_id, user_id, "made a CSV address")

    def secrets_of(self, list_id: int, user_id: int) -> dict[ListFile, str]:
        """Return the secret in each of the URLs that a user has for a list."""
        query = t"""
            SELECT secret, domains_secret FROM offer_links
            WHERE list_id = {list_id} AND user_id = {user_id}
        """
        with translate_db_errors(), self._engine.connect() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            return {}
        secrets = {ListFile.OFFERS: row.secret}
        if row.domains_secret:
            secrets[ListFile.DOMAINS] = row.domains_secret
        return secrets

    def find(self, secret: str, file: ListFile) -> tuple[int, int]:
        """Return the (list ID, user ID) of a file's secret.

        Raises: NotFound, also if that user can no longer edit the list.
        """
        # Query by hash, so that the secret is in no statement that could be logged.
        query = t"""
            SELECT list_id, user_id
            FROM offer_links JOIN users ON users.id = user_id AND disabled_at IS NULL
            WHERE sha256(decode({_SECRET_COLUMNS[file]}, 'escape')) = {token_hash(secret)}
                AND list_id IN (SELECT id
                    FROM ({editable_lists_sql(t"offer_links.user_id")}) edited)
        """
        with translate_db_errors(), self._engine.connect() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            raise NotFound("there is no such address")
        return row.list_id, row.user_id
