"""Secret URLs from which a spreadsheet loads a domain list's files as CSV.

Each editor of a list can have one URL for each file. The two URLs have different secrets, so that
whoever was given the offers cannot read the table of domains, which shows the editor's verdicts.
An editor can also have a URL for each client of the list, which opens only that client's table.
"""

from enum import StrEnum
from string.templatelib import Template
from typing import NamedTuple

from sqlalchemy import Engine

from ppcfetch.accounts.tokens import token_hash
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import editable_lists_sql, is_list_client_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.domain_settings import delete_empty_links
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


_MAY_STILL_EDIT_SQL = t"""
    EXISTS (SELECT FROM users WHERE users.id = offer_links.user_id AND disabled_at IS NULL)
    AND list_id IN (SELECT id FROM ({editable_lists_sql(t"offer_links.user_id")}) edited)
"""


class ListSecrets(NamedTuple):
    """The secrets in the URLs that a user has for a list."""

    of_files: dict[ListFile, str]
    of_clients: dict[str, str]


class OfferLinks:
    """The store of CSV URLs. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def replace(self, list_id: int, user_id: int) -> None:
        """Give a user new URLs for the two files. Raises: NotFound, NotAllowedNow."""
        upsert = t"""
            INSERT INTO offer_links (list_id, user_id, domains_secret)
            VALUES ({list_id}, {user_id}, {_NEW_SECRET_SQL})
            ON CONFLICT (list_id, user_id) DO UPDATE
            SET secret = DEFAULT, domains_secret = excluded.domains_secret, created_at = DEFAULT
        """
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            run_sql(connection, upsert)
            log_edit(connection, list_id, user_id, "made a CSV address")

    def revoke(self, list_id: int, user_id: int) -> None:
        """Delete a user's URLs of the two files. Raises: NotFound, NotAllowedNow."""
        query = t"""
            UPDATE offer_links SET secret = NULL, domains_secret = NULL
            WHERE list_id = {list_id} AND user_id = {user_id}
        """
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            run_sql(connection, query)
            delete_empty_links(connection, list_id)

    def add_domains_url(self, list_id: int, user_id: int) -> None:
        """Add the URL that a user's older URL for offers lacks. Raises: NotFound, NotAllowedNow."""
        query = t"""
            UPDATE offer_links SET domains_secret = {_NEW_SECRET_SQL}
            WHERE list_id = {list_id} AND user_id = {user_id}
                AND secret IS NOT NULL AND domains_secret IS NULL
        """
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            if run_sql(connection, query).rowcount:
                log_edit(connection, list_id, user_id, "made a CSV address")

    def add_client_url(self, list_id: int, user_id: int, client: DomainName) -> None:
        """Create the URL of a client's table, unless it exists. Raises: NotFound, NotAllowedNow."""
        select_is_client = t"SELECT {is_list_client_sql(list_id, t'{client.name}')}"
        upsert = t"""
            INSERT INTO offer_links (list_id, user_id, secret, client_secrets)
            VALUES (
                {list_id}, {user_id}, NULL,
                jsonb_build_object(CAST({client.name} AS text), {_NEW_SECRET_SQL})
            )
            ON CONFLICT (list_id, user_id)
            DO UPDATE SET client_secrets = offer_links.client_secrets || excluded.client_secrets
            WHERE NOT offer_links.client_secrets ? {client.name}
        """
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            if not run_sql(connection, select_is_client).scalar():
                raise NotAllowedNow(_("{} is no client of this list.").format(client.unicode))
            if run_sql(connection, upsert).rowcount:
                log_edit(connection, list_id, user_id, "made a CSV address")

    def revoke_client_url(self, list_id: int, user_id: int, client: DomainName) -> None:
        """Delete a user's URL of a client's table. Raises: NotFound, NotAllowedNow."""
        query = t"""
            UPDATE offer_links SET client_secrets = client_secrets - CAST({client.name} AS text)
            WHERE list_id = {list_id} AND user_id = {user_id}
        """
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            run_sql(connection, query)
            delete_empty_links(connection, list_id)

    def secrets_of(self, list_id: int, user_id: int) -> ListSecrets:
        """Return the secrets of a user's URLs for a list."""
        query = t"""
            SELECT secret, domains_secret, client_secrets FROM offer_links
            WHERE list_id = {list_id} AND user_id = {user_id}
        """
        with translate_db_errors(), self._engine.connect() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            return ListSecrets({}, {})
        secrets = {}
        if row.secret:
            secrets[ListFile.OFFERS] = row.secret
        if row.domains_secret:
            secrets[ListFile.DOMAINS] = row.domains_secret
        return ListSecrets(secrets, row.client_secrets)

    def find(self, secret: str, file: ListFile) -> tuple[int, int]:
        """Return the (list ID, user ID) of a file's secret.

        Raises: NotFound, also if that user can no longer edit the list.
        """
        # Query by hash, so that the secret is in no statement that could be logged.
        query = t"""
            SELECT list_id, user_id FROM offer_links
            WHERE sha256(decode({_SECRET_COLUMNS[file]}, 'escape')) = {token_hash(secret)}
                AND {_MAY_STILL_EDIT_SQL}
        """
        with translate_db_errors(), self._engine.connect() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            raise NotFound("there is no such address")
        return row.list_id, row.user_id

    def find_client(self, secret: str) -> tuple[int, int, DomainName]:
        """Return the (list ID, user ID, client) of the secret of a client's table.

        Raises: NotFound, also if that user can no longer edit the list, or the client has left it.
        """
        query = t"""
            SELECT list_id, user_id, client
            FROM offer_links
            CROSS JOIN jsonb_each_text(client_secrets) AS urls (client, client_secret)
            WHERE sha256(decode(client_secret, 'escape')) = {token_hash(secret)}
                AND {_MAY_STILL_EDIT_SQL}
                AND {is_list_client_sql(t"offer_links.list_id", t"urls.client")}
        """
        with translate_db_errors(), self._engine.connect() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            raise NotFound("there is no such address")
        return row.list_id, row.user_id, DomainName(row.client)
