"""Search stored ads for the site and the API, resolving `list:` filters to a list's domains.

A filter such as `list:Shops` names a domain list by name or ID; the user must be able to see it.
"""

from dataclasses import replace

from sqlalchemy import Connection

from ppcfetch.catalogue.search.query import LIST_FILTER, SearchWords
from ppcfetch.catalogue.search.results import Results, run_search
from ppcfetch.followed import visible_lists_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql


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


def _read_list_domains(
    connection: Connection, viewer: int | None, name_or_id: str
) -> list[str] | None:
    """Return the domains of a list, or None if the viewer can see no such list."""
    if viewer is None:
        return None
    # If several lists have the name, prefer the user's own, and then the team's.
    query = t"""
        SELECT ARRAY(SELECT domain FROM list_domains WHERE list_id = seen.id)
        FROM ({visible_lists_sql(viewer)}) seen
        WHERE CAST(id AS text) = {name_or_id} OR lower(name) = lower({name_or_id})
        ORDER BY CAST(id AS text) = {name_or_id} DESC, user_id = {viewer} DESC, for_team DESC, id
        LIMIT 1
    """
    domains: list[str] | None = run_sql(connection, query).scalar()
    return domains
