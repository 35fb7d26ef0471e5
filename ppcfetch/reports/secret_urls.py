"""Let a domain list's owner review and revoke the secret URLs that users have created for it.

A URL ("address") opens a report or a CSV file. The owner sees who made it, but never its secret.
"""

from collections.abc import Sequence
from enum import StrEnum
from math import ceil
from typing import Any, NamedTuple

from sqlalchemy import Engine, Row

from ppcfetch.followed import editable_lists_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.domain_settings import CLIENT_TABLE_COUNT_SQL
from ppcfetch.lists.editing import log_edit, require_owner

_PAGE_SIZE = 30


class SecretUrlKind(StrEnum):
    """What a secret URL opens."""

    REPORT = "report"
    CSV = "csv"


class _Page(NamedTuple):
    rows: Sequence[Row[Any]]
    number: int
    pages: int


class ListSecretUrls:
    """The report and CSV URLs of lists. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def page(self, list_id: int, user_id: int, number: int) -> _Page:
        """Return a page of a list's URLs, newest first. Only the list's owner gets any."""
        # `key` is the ID of a report, or of the user whose CSV URLs are revoked together.
        query = t"""
            SELECT kind, key, email AS author, made.created_at, client, has_files, client_tables,
                disabled_at IS NOT NULL AS is_suspended
            FROM (
                SELECT 'report' AS kind, id AS key, user_id, created_at, client,
                    false AS has_files, 0 AS client_tables
                FROM reports WHERE list_id = {list_id}
                UNION ALL
                SELECT 'csv', user_id, user_id, created_at, NULL,
                    secret IS NOT NULL, {CLIENT_TABLE_COUNT_SQL}
                FROM offer_links WHERE list_id = {list_id}
            ) made JOIN users ON users.id = made.user_id
            WHERE EXISTS (SELECT FROM ({editable_lists_sql(user_id)}) own
                WHERE id = {list_id} AND user_id = {user_id})
            ORDER BY made.created_at DESC NULLS LAST, kind, key
        """
        with translate_db_errors(), self._engine.connect() as connection:
            rows = run_sql(connection, query).all()
        pages = ceil(len(rows) / _PAGE_SIZE)
        number = max(min(number, pages), 1)
        return _Page(rows[(number - 1) * _PAGE_SIZE : number * _PAGE_SIZE], number, pages)

    def revoke(self, list_id: int, user_id: int, kind: SecretUrlKind, key: int) -> bool:
        """Delete a URL of a list that the user owns; return whether it existed.

        Raises: NotFound, NotAllowedNow.
        """
        if kind == SecretUrlKind.REPORT:
            query = t"""
                DELETE FROM reports WHERE list_id = {list_id} AND id = CAST({key} AS numeric)
                RETURNING user_id
            """
        else:
            query = t"""
                DELETE FROM offer_links
                WHERE list_id = {list_id} AND user_id = CAST({key} AS numeric)
                RETURNING user_id
            """
        with translate_db_errors(), self._engine.begin() as connection:
            require_owner(connection, list_id, user_id)
            author = run_sql(connection, query).scalar()
            if author is not None:
                log_edit(connection, list_id, user_id, f"revoked a {kind} address of user {author}")
        return author is not None
