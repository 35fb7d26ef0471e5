"""Sum this month's searches (requests that a provider bills) by user, list and domain."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.followed import visible_lists_sql
from ppcfetch.infrastructure.database.sql import run_sql

_MAX_ROWS = 100
_MAX_DOMAINS = 10

_THIS_MONTH_SQL = t"""
WITH month AS (SELECT * FROM spending WHERE sent_at >= date_trunc('month', now(), 'UTC'))
"""


@dataclass(frozen=True, slots=True)
class Spending:
    """Rows with a `name` and its `searches`, the most expensive first."""

    people: Sequence[Row[Any]]
    """`name` is None for CLI commands and deleted users. `rows` is the count before truncation."""
    lists: Sequence[Row[Any]]
    """A list's total includes all searches for its current domains, whoever requested them.

    `name` is None if the viewer may not see the list, because the name may reveal a client.
    """
    domains: Sequence[Row[Any]]


def read_spending(connection: Connection, viewer_id: int) -> Spending:
    """Return the searches since the first of this month in UTC."""
    by_user = t"""
        {_THIS_MONTH_SQL}
        SELECT email AS name, sum(searches) AS searches,
            coalesce(sum(searches) FILTER (WHERE purpose = 'automatic'), 0) AS automatic,
            count(*) OVER () AS rows, CAST(sum(sum(searches)) OVER () AS bigint) AS total
        FROM month LEFT JOIN users ON users.id = user_id
        GROUP BY email ORDER BY searches DESC, email LIMIT {_MAX_ROWS}
    """
    by_list = t"""
        {_THIS_MONTH_SQL}
        SELECT (SELECT name FROM ({visible_lists_sql(viewer_id)}) seen WHERE seen.id = lists.id)
            AS name,
            email, CAST(sum(searches) AS bigint) AS searches, count(*) OVER () AS rows
        FROM (SELECT domain, sum(searches) AS searches FROM month GROUP BY domain) domains
        JOIN list_domains USING (domain)
        JOIN lists ON lists.id = list_id
        JOIN users ON users.id = lists.user_id
        GROUP BY lists.id, email ORDER BY searches DESC, lists.id LIMIT {_MAX_ROWS}
    """
    by_domain = t"""
        {_THIS_MONTH_SQL}
        SELECT domain AS name, sum(searches) AS searches FROM month WHERE domain IS NOT NULL
        GROUP BY domain ORDER BY searches DESC, domain LIMIT {_MAX_DOMAINS}
    """
    return Spending(
        run_sql(connection, by_user).all(),
        run_sql(connection, by_list).all(),
        run_sql(connection, by_domain).all(),
    )
