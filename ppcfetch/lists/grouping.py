"""Choose the domain lists under which the inbox and notifications group a domain's news."""

from collections.abc import Collection, Mapping, Sequence
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.followed import editable_lists_sql, visible_lists_sql
from ppcfetch.infrastructure.database.sql import run_sql


def checked_lists_sql(user_id: int) -> Template:
    """Return a query of the lists that a user or their team watches or schedules."""
    # When a team watches a list, the watch is stored under the list's owner.
    return t"""
        SELECT id, name
        FROM ({visible_lists_sql(user_id)}) seen
        WHERE id IN (SELECT list_id FROM list_watches WHERE user_id = {user_id})
            OR id IN (SELECT id FROM ({editable_lists_sql(user_id)}) edited) AND (
                refresh_every IS NOT NULL
                OR (id, user_id) IN (SELECT list_id, user_id FROM list_watches)
            )
    """


def read_checked_lists(connection: Connection, user_id: int, count: int) -> Sequence[Row[Any]]:
    """Return up to `count` lists that a user or their team watches or schedules, sorted by name."""
    query = t"""
        SELECT id, name, (SELECT count(*) FROM list_domains WHERE list_id = checked.id) AS domains
        FROM ({checked_lists_sql(user_id)}) checked
        ORDER BY name, id LIMIT {count}
    """
    return run_sql(connection, query, plan_once=True).all()


def read_first_list_by_domain(
    connection: Connection, user_id: int, domains: Collection[str]
) -> Mapping[str, tuple[int, str]]:
    """Map each domain to the (ID, name) of the user's first list that contains it, if any.

    A domain that is a client in one list and a rival in another belongs to the former.
    """
    query = t"""
        SELECT DISTINCT ON (domain) domain, seen.id, seen.name {_user_lists_sql(user_id, domains)}
    """
    rows = run_sql(connection, query, plan_once=True)
    return {row.domain: (row.id, row.name) for row in rows}


def read_lists_by_domain(
    connection: Connection, user_id: int, domains: Collection[str]
) -> Mapping[str, Sequence[tuple[int, str]]]:
    """Return all lists with each domain, in the order that `read_first_list_by_domain` prefers."""
    query = t"SELECT domain, seen.id, seen.name {_user_lists_sql(user_id, domains)}"
    lists: dict[str, list[tuple[int, str]]] = {}
    for row in run_sql(connection, query, plan_once=True):
        lists.setdefault(row.domain, []).append((row.id, row.name))
    return lists


def _user_lists_sql(user_id: int, domains: Collection[str]) -> Template:
    """Return a query, from FROM onwards, of the lists that a user edits, watches or subscribes to.

    Lists in which the domain is a client rather than a rival come first, then own and team lists,
    then the oldest.
    """
    return t"""
        FROM ({visible_lists_sql(user_id)}) seen JOIN list_domains ON list_id = seen.id
        WHERE domain = ANY(CAST({list(domains)} AS text[])) AND (
            seen.id IN (SELECT id FROM ({editable_lists_sql(user_id)}) edited)
            OR seen.id IN (SELECT list_id FROM list_watches WHERE user_id = {user_id})
            OR seen.id IN (SELECT list_id FROM subscriptions WHERE user_id = {user_id})
        )
        ORDER BY domain, is_rival, seen.user_id <> {user_id} AND NOT seen.for_team, seen.id
    """
