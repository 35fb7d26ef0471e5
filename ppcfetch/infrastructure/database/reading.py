"""Connections that only read, and keep the plans of the statements that ask for it.

Planning most statements of a page takes longer than running them. PostgreSQL keeps a plan only for
a prepared statement, and one plan for all values only with `plan_cache_mode`. That setting belongs
to the session, so it is switched before each statement that needs the other mode.

Not all plans are kept, since one cannot suit both a domain of 300 ads and one of two million.
"""

from collections.abc import Mapping
from functools import cache
from typing import Any, Self

import psycopg
from psycopg.pq import TransactionStatus
from sqlalchemy import TextClause, text

from ppcfetch.infrastructure.database.connection import GuardedConnection
from ppcfetch.infrastructure.database.driver import array

_MARK = "/* planned once */"
_MODES = {True: b"SET plan_cache_mode = force_generic_plan", False: b"RESET plan_cache_mode"}
_MAX_ARRAY_LENGTH = 200
"""A plan for all values expects ten elements, and may compare each row with every one of them."""


@cache
def planned_once(statement: str) -> TextClause:
    """Return a statement that a reading connection plans once, without knowing its values.

    Use it where one plan suits all values: for rows that are found by their key, and for what one
    person has, but not for a domain's rows of `ad_days`, of which there may be three or thousands.
    Name the result's columns instead of writing `*`, since PostgreSQL refuses to run a prepared
    statement to whose result a migration has added a column. A run with a long array is planned
    for its values.
    """
    return text(f"{_MARK} {statement}")


class _Cursor(psycopg.Cursor[Any]):
    """Prepares only the statements from `planned_once`; any other is planned for its values."""

    def execute(self, query: Any, params: Any = None, **options: Any) -> Self:
        connection = self.connection
        if isinstance(connection, ReadingConnection) and not connection.is_pooled:
            is_marked = isinstance(query, str) and query.startswith(_MARK)
            is_kept = is_marked and not _has_long_array(params or {})
            if params:  # without any, the mode changes nothing
                connection.keep_plans(is_kept)
            options.setdefault("prepare", is_kept)
        if isinstance(params, Mapping):
            params = {name: array(one) if _is_texts(one) else one for name, one in params.items()}
        return super().execute(query, params, **options)

    @property
    def description(self) -> Any:
        """The name and type of each column, which is all that SQLAlchemy reads of the seven."""
        result = self.pgresult
        if result is None or not result.nfields:
            return super().description
        return [
            ((result.fname(one) or b"").decode(), result.ftype(one), None, None, None, None, None)
            for one in range(result.nfields)
        ]


def _is_texts(value: object) -> bool:
    return isinstance(value, list) and set(map(type, value)) == {str}


def _has_long_array(values: Mapping[str, object]) -> bool:
    return any(isinstance(one, list) and len(one) > _MAX_ARRAY_LENGTH for one in values.values())


class ReadingConnection(GuardedConnection):
    """A connection of a read-only engine. Behind a pooler it keeps no plans."""

    _keeps_plans: bool | None = False
    """None if unknown, because a rollback undoes SET."""

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self.cursor_factory = _Cursor

    def keep_plans(self, is_wanted: bool) -> None:  # noqa: FBT001 - its name says what it is
        """Choose how the next statements are planned."""
        if self._keeps_plans is not is_wanted:
            psycopg.Cursor(self).execute(_MODES[is_wanted], prepare=False)
            self._keeps_plans = is_wanted

    def rollback(self) -> None:
        """End the transaction, by a commit if possible: a rollback drops prepared statements."""
        status = self.pgconn.transaction_status
        if status == TransactionStatus.INTRANS:
            self.commit()
        elif status != TransactionStatus.IDLE:
            self._keeps_plans = None
            super().rollback()
