"""Read-only connections that cache the query plans of statements run with `plan_once=True`.

Most statements of a web page take longer to plan than to run. PostgreSQL caches plans only for
prepared statements, and `plan_cache_mode` forces one generic plan for all parameter values. That is
a session setting, so it is switched before each statement that needs the other mode.

Caching is opt-in, because one plan cannot suit both a domain of 300 ads and one of two million.
Use it where one plan suits all values, as for lookups by key and for one user's rows. It also suits
a LATERAL subquery for each domain of an array, whose planner does not know the domain in any case.
Do not use it for `FROM ad_days WHERE domain = {domain}`, which may find three rows or thousands.

List the columns instead of writing `*`: PostgreSQL refuses to run a prepared statement whose result
a migration has changed. An execution with a long array still gets its own plan.
"""

from collections.abc import Mapping
from enum import Enum
from typing import Any, Self

import psycopg
from psycopg.pq import TransactionStatus

from ppcfetch.infrastructure.database.connection import GuardedConnection
from ppcfetch.infrastructure.database.driver import array

PLAN_ONCE_MARKER = "/* planned once */"
MAX_ARRAY_LENGTH = 200
"""A generic plan assumes arrays of ten elements, and may compare each row with every element."""
_MAX_PREPARED_STATEMENTS = 300
"""The site's pages have more marked statements than the 100 that psycopg keeps by default."""


class _PlanMode(Enum):
    """The values of `plan_cache_mode` that we use, each as the statement that sets it."""

    GENERIC = b"SET plan_cache_mode = force_generic_plan"
    DEFAULT = b"RESET plan_cache_mode"


class _Cursor(psycopg.Cursor[Any]):
    """Prepares only the statements with the marker; any other is planned for its values.

    Every statement of a web page passes through here, so the cursor also formats lists of strings
    and describes columns itself, which is faster than psycopg's way.
    """

    def execute(self, query: Any, params: Any = None, **options: Any) -> Self:
        connection = self.connection
        if isinstance(connection, ReadingConnection) and not connection.is_pooled:
            is_marked = isinstance(query, str) and query.startswith(PLAN_ONCE_MARKER)
            use_generic_plan = is_marked and not _has_long_array(params or {})
            if params:  # Without parameters, the mode changes nothing.
                connection.force_generic_plans(use_generic_plan)
            options.setdefault("prepare", use_generic_plan)
        if isinstance(params, Mapping):
            params = _with_array_literals(params)
        return super().execute(query, params, **options)

    @property
    def description(self) -> Any:
        """The name and type of each column, which is all that SQLAlchemy uses."""
        result = self.pgresult
        if result is None or not result.nfields:
            return super().description
        # DB-API wants seven items for each column.
        return [
            ((result.fname(col) or b"").decode(), result.ftype(col), None, None, None, None, None)
            for col in range(result.nfields)
        ]


def _with_array_literals(parameters: Mapping[str, object]) -> dict[str, object]:
    """Format each list of strings as an array literal, which is much faster than psycopg's way."""
    formatted = dict(parameters)
    for name, value in parameters.items():
        if isinstance(value, list) and set(map(type, value)) == {str}:
            formatted[name] = array(value)
    return formatted


def _has_long_array(values: Mapping[str, object]) -> bool:
    return any(
        isinstance(value, list) and len(value) > MAX_ARRAY_LENGTH for value in values.values()
    )


class ReadingConnection(GuardedConnection):
    """A read-only engine's connection. Behind a pooler such as PgBouncer, it caches no plans."""

    _plan_mode: _PlanMode | None = _PlanMode.DEFAULT
    """The session's current mode; None if it is unknown."""

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self.cursor_factory = _Cursor
        self.prepared_max = _MAX_PREPARED_STATEMENTS

    def force_generic_plans(self, is_wanted: bool) -> None:  # noqa: FBT001 - its name says what it is
        """Turn forced generic plans on or off for the following statements."""
        mode = _PlanMode.GENERIC if is_wanted else _PlanMode.DEFAULT
        if mode is not self._plan_mode:
            psycopg.Cursor(self).execute(mode.value, prepare=False)
            self._plan_mode = mode

    def rollback(self) -> None:
        """End the transaction, by a commit if possible.

        psycopg drops its prepared statements at a rollback, and their cached plans with them. A
        commit is harmless, because this connection cannot have written anything.
        """
        status = self.pgconn.transaction_status
        if status == TransactionStatus.INTRANS:
            self.commit()
        elif status != TransactionStatus.IDLE:
            self._plan_mode = None  # The rollback undoes any SET in this transaction.
            super().rollback()
