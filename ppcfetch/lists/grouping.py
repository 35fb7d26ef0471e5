"""Choose the domain lists under which the inbox and notifications group a domain's news."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.followed import editable_lists_sql, visible_lists_sql
from ppcfetch.infrastructure.database.cached_plans import planned_once

# The lists that the user edits, watches or subscribes to. Lists in which the domain is a client
# rather than a rival come first, then own and team lists, then the oldest.
_USER_LISTS_SQL = f"""
FROM ({visible_lists_sql(":viewer")}) seen JOIN list_domains ON list_id = seen.id
WHERE domain = ANY(CAST(:domains AS text[])) AND (
    seen.id IN (SELECT id FROM ({editable_lists_sql(":viewer")}) edited)
    OR seen.id IN (SELECT list_id FROM list_watches WHERE user_id = :viewer)
    OR seen.id IN (SELECT list_id FROM subscriptions WHERE user_id = :viewer)
)
ORDER BY domain, is_rival, seen.user_id <> :viewer AND NOT seen.for_team, seen.id
"""
_SELECT_FIRST_LISTS = planned_once(
    f"SELECT DISTINCT ON (domain) domain, seen.id, seen.name {_USER_LISTS_SQL}"
)
_SELECT_ALL_LISTS = planned_once(f"SELECT domain, seen.id, seen.name {_USER_LISTS_SQL}")

# When a team watches a list, the watch is stored under the list's owner.
_SELECT_CHECKED_LISTS = planned_once(f"""
SELECT id, name, (SELECT count(*) FROM list_domains WHERE list_id = seen.id) AS domains
FROM ({visible_lists_sql(":viewer")}) seen
WHERE id IN (SELECT list_id FROM list_watches WHERE user_id = :viewer)
    OR id IN (SELECT id FROM ({editable_lists_sql(":viewer")}) edited) AND (
        refresh_every IS NOT NULL OR (id, user_id) IN (SELECT list_id, user_id FROM list_watches)
    )
ORDER BY name, id LIMIT :count
""")


def read_checked_lists(connection: Connection, user_id: int, count: int) -> Sequence[Row[Any]]:
    """Return up to `count` lists that a user or their team watches or schedules, sorted by name."""
    return connection.execute(_SELECT_CHECKED_LISTS, {"viewer": user_id, "count": count}).all()


def read_first_list_by_domain(
    connection: Connection, user_id: int, domains: Collection[str]
) -> Mapping[str, tuple[int, str]]:
    """Map each domain to the (ID, name) of the user's first list that contains it, if any.

    A domain that is a client in one list and a rival in another belongs to the former.
    """
    rows = connection.execute(_SELECT_FIRST_LISTS, {"viewer": user_id, "domains": list(domains)})
    return {row.domain: (row.id, row.name) for row in rows}


def read_lists_by_domain(
    connection: Connection, user_id: int, domains: Collection[str]
) -> Mapping[str, Sequence[tuple[int, str]]]:
    """Return all lists with each domain, in the order that `read_first_list_by_domain` prefers."""
    lists: dict[str, list[tuple[int, str]]] = {}
    for row in connection.execute(_SELECT_ALL_LISTS, {"viewer": user_id, "domains": list(domains)}):
        lists.setdefault(row.domain, []).append((row.id, row.name))
    return lists
