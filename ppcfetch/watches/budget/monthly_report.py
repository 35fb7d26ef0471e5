"""Sum this month's searches (requests that a provider bills) by user, list and domain."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.followed import visible_lists_sql

_MAX_ROWS = 100
_MAX_DOMAINS = 10

_THIS_MONTH_SQL = """
WITH month AS (SELECT * FROM spending WHERE sent_at >= date_trunc('month', now(), 'UTC'))
"""

_SUM_BY_USER = text(f"""{_THIS_MONTH_SQL}
SELECT email AS name, sum(searches) AS searches,
    coalesce(sum(searches) FILTER (WHERE purpose = 'automatic'), 0) AS automatic,
    count(*) OVER () AS rows, CAST(sum(sum(searches)) OVER () AS bigint) AS total
FROM month LEFT JOIN users ON users.id = user_id
GROUP BY email ORDER BY searches DESC, email LIMIT :count
""")

_SUM_BY_LIST = text(f"""{_THIS_MONTH_SQL}
SELECT (SELECT name FROM ({visible_lists_sql(":viewer")}) seen WHERE seen.id = lists.id) AS name,
    email, CAST(sum(searches) AS bigint) AS searches, count(*) OVER () AS rows
FROM (SELECT domain, sum(searches) AS searches FROM month GROUP BY domain) domains
JOIN list_domains USING (domain)
JOIN lists ON lists.id = list_id
JOIN users ON users.id = lists.user_id
GROUP BY lists.id, email ORDER BY searches DESC, lists.id LIMIT :count
""")

_SUM_BY_DOMAIN = text(f"""{_THIS_MONTH_SQL}
SELECT domain AS name, sum(searches) AS searches FROM month WHERE domain IS NOT NULL
GROUP BY domain ORDER BY searches DESC, domain LIMIT :count
""")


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
    return Spending(
        connection.execute(_SUM_BY_USER, {"count": _MAX_ROWS}).all(),
        connection.execute(_SUM_BY_LIST, {"count": _MAX_ROWS, "viewer": viewer_id}).all(),
        connection.execute(_SUM_BY_DOMAIN, {"count": _MAX_DOMAINS}).all(),
    )
