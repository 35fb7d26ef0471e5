"""Search stored ads for the site and the API, resolving `list:` filters to a list's domains.

A filter such as `list:Shops` names a domain list by name or ID; the user must be able to see it.
"""

from collections.abc import Sequence
from dataclasses import replace
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.catalogue.search.query import LIST_FILTER, SearchWords
from ppcfetch.catalogue.search.results import Results, run_search
from ppcfetch.followed import inbox_domains_sql, visible_lists_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import join_sql, run_sql
from ppcfetch.lists.roles import Role


def search_for(connection: Connection, viewer: int | None, typed: str, count: int) -> Results:
    """Run the query `typed`, returning at most `count` ads. `viewer` is None if not signed in."""
    search = SearchWords.parse(typed)
    # The key is True for domains to exclude, and False for domains to search in.
    listed: dict[bool, list[str]] = {}
    notes = list(search.notes)
    for search_filter in search.filters:
        if search_filter.name == LIST_FILTER:
            domains = _read_list_domains(connection, viewer, search_filter.value)
            listed.setdefault(search_filter.excludes, []).extend(domains or ())
            if domains is None:
                notes.append(_("“{}” names no list that you can see.").format(search_filter))
    search = replace(search, notes=notes, listed=listed.get(False), unlisted=listed.get(True, ()))
    return run_search(connection, search, count)


def count_listed_domains(connection: Connection, viewer: int, lists: Sequence[str]) -> int:
    """Return how many domains some lists have together. Each is given by its name or ID."""
    return sum(len(_read_list_domains(connection, viewer, name) or ()) for name in lists)


def read_searched_roles(
    connection: Connection, viewer: int, search: SearchWords
) -> dict[str, Role]:
    """Return each domain's role in the searched lists or, without `list:`, among the viewer's own.

    A domain that is a client in one place and a rival in another counts as a client.
    """
    list_queries = []
    for search_filter in search.filters:
        if search_filter.name == LIST_FILTER and not search_filter.excludes:
            list_queries.append(t"({_named_list_sql(viewer, search_filter.value)})")
    select_roles = inbox_domains_sql(viewer)
    if list_queries:
        select_roles = t"""
            SELECT domain, NOT bool_and(is_rival) AS is_client
            FROM list_domains
            WHERE list_id IN ({join_sql(t" UNION ", list_queries)})
            GROUP BY domain
        """
    rows = run_sql(connection, select_roles, plan_once=not list_queries)
    return {row.domain: Role.CLIENT if row.is_client else Role.RIVAL for row in rows}


def _read_list_domains(
    connection: Connection, viewer: int | None, name_or_id: str
) -> list[str] | None:
    """Return the domains of a list, or None if the viewer can see no such list."""
    if viewer is None:
        return None
    query = t"""
        SELECT ARRAY(SELECT domain FROM list_domains WHERE list_id = named_list.id)
        FROM ({_named_list_sql(viewer, name_or_id)}) named_list
    """
    domains: list[str] | None = run_sql(connection, query).scalar()
    return domains


def _named_list_sql(viewer: int, name_or_id: str) -> Template:
    """Return a query of the ID of the list that a filter names, if the viewer can see one."""
    # If several lists have the name, prefer the user's own, and then the team's.
    return t"""
        SELECT id
        FROM ({visible_lists_sql(viewer)}) seen
        WHERE CAST(id AS text) = {name_or_id} OR lower(name) = lower({name_or_id})
        ORDER BY CAST(id AS text) = {name_or_id} DESC, user_id = {viewer} DESC, for_team DESC, id
        LIMIT 1
    """
