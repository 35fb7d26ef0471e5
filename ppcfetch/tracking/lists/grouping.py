"""Under which list the inbox and notifications show the news of a domain."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.scope import editable_by, visible_to

_FOLLOWED = f"""
FROM ({visible_to(":viewer")}) seen JOIN list_domains ON list_id = seen.id
WHERE domain = ANY(CAST(:domains AS text[])) AND (
    seen.id IN (SELECT id FROM ({editable_by(":viewer")}) edited)
    OR seen.id IN (SELECT list_id FROM list_watches WHERE user_id = :viewer)
    OR seen.id IN (SELECT list_id FROM subscriptions WHERE user_id = :viewer)
)
ORDER BY domain, is_rival, seen.user_id <> :viewer AND NOT seen.for_team, seen.id
"""
_LISTS = planned_once(f"SELECT DISTINCT ON (domain) domain, seen.id, seen.name {_FOLLOWED}")
_EVERY_LIST = planned_once(f"SELECT domain, seen.id, seen.name {_FOLLOWED}")

# The team's watch on a list is stored as that of its owner.
_CHECKED = planned_once(f"""
SELECT id, name, (SELECT count(*) FROM list_domains WHERE list_id = seen.id) AS domains
FROM ({visible_to(":viewer")}) seen
WHERE id IN (SELECT list_id FROM list_watches WHERE user_id = :viewer)
    OR id IN (SELECT id FROM ({editable_by(":viewer")}) edited) AND (
        refresh_every IS NOT NULL OR (id, user_id) IN (SELECT list_id, user_id FROM list_watches)
    )
ORDER BY name, id LIMIT :count
""")


def read_checked_lists(connection: Connection, user_id: int, count: int) -> Sequence[Row[Any]]:
    """Return the lists that a person or their team watches or has given a schedule, by name."""
    return connection.execute(_CHECKED, {"viewer": user_id, "count": count}).all()


def read_lists_of(
    connection: Connection, user_id: int, domains: Collection[str]
) -> Mapping[str, tuple[int, str]]:
    """Return the ID and name of the person's first list with each domain, if there is one.

    A domain that is a client in one list and a rival in another belongs to the former.
    """
    rows = connection.execute(_LISTS, {"viewer": user_id, "domains": list(domains)})
    return {row.domain: (row.id, row.name) for row in rows}


def read_every_list_of(
    connection: Connection, user_id: int, domains: Collection[str]
) -> Mapping[str, Sequence[tuple[int, str]]]:
    """Return all the person's lists with each domain, that of `read_lists_of` first."""
    lists: dict[str, list[tuple[int, str]]] = {}
    for row in connection.execute(_EVERY_LIST, {"viewer": user_id, "domains": list(domains)}):
        lists.setdefault(row.domain, []).append((row.id, row.name))
    return lists
