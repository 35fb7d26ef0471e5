"""Who has used a provider's searches in this calendar month, and on what."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from sqlalchemy import Connection, Row, text

_MOST_ROWS = 100
_DEAREST_DOMAINS = 10

_THIS_MONTH = """
WITH month AS (SELECT * FROM spending WHERE sent_at >= date_trunc('month', now(), 'UTC'))
"""

_BY_PERSON = text(f"""{_THIS_MONTH}
SELECT email AS name, sum(searches) AS searches,
    coalesce(sum(searches) FILTER (WHERE purpose = 'automatic'), 0) AS automatic,
    count(*) OVER () AS rows, CAST(sum(sum(searches)) OVER () AS bigint) AS total
FROM month LEFT JOIN users ON users.id = user_id
GROUP BY email ORDER BY searches DESC, email LIMIT :count
""")

_BY_LIST = text(f"""{_THIS_MONTH}
SELECT lists.name, email, CAST(sum(searches) AS bigint) AS searches, count(*) OVER () AS rows
FROM (SELECT domain, sum(searches) AS searches FROM month GROUP BY domain) domains
JOIN list_domains USING (domain)
JOIN lists ON lists.id = list_id
JOIN users ON users.id = lists.user_id
GROUP BY lists.id, email ORDER BY searches DESC, lists.id LIMIT :count
""")

_BY_DOMAIN = text(f"""{_THIS_MONTH}
SELECT domain AS name, sum(searches) AS searches FROM month WHERE domain IS NOT NULL
GROUP BY domain ORDER BY searches DESC, domain LIMIT :count
""")


@dataclass(frozen=True, slots=True)
class Spending:
    """Rows with a `name` and its `searches`, the dearest first."""

    people: Sequence[Row[Any]]
    """The name is None for commands and deleted accounts. `rows` counts those left out too."""
    lists: Sequence[Row[Any]]
    """With all searches for the domains that each has now, whoever requested them."""
    domains: Sequence[Row[Any]]


def read_spending(connection: Connection) -> Spending:
    """Return the searches since the first of this month in UTC."""
    return Spending(
        connection.execute(_BY_PERSON, {"count": _MOST_ROWS}).all(),
        connection.execute(_BY_LIST, {"count": _MOST_ROWS}).all(),
        connection.execute(_BY_DOMAIN, {"count": _DEAREST_DOMAINS}).all(),
    )
