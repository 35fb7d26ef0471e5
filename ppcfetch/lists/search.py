"""Search stored ads for the site and the API, resolving `list:` filters to a list's domains.

A filter such as `list:Shops` names a domain list by name or ID; the user must be able to see it.
"""

from dataclasses import replace

from sqlalchemy import Connection, text

from ppcfetch.catalogue.search.query import LIST_FILTER, SearchWords
from ppcfetch.catalogue.search.results import Results, run_search
from ppcfetch.followed import visible_lists_sql
from ppcfetch.formatting import _

# If several lists have the name, prefer the user's own, and then the team's.
_SELECT_LIST_DOMAINS = text(f"""
SELECT ARRAY(SELECT domain FROM list_domains WHERE list_id = seen.id)
FROM ({visible_lists_sql(":user")}) seen
WHERE CAST(id AS text) = :list OR lower(name) = lower(:list)
ORDER BY CAST(id AS text) = :list DESC, user_id = :user DESC, for_team DESC, id LIMIT 1
""")


def search_for(connection: Connection, viewer: int | None, typed: str, count: int) -> Results:
    """Run the query `typed`, returning at most `count` ads. `viewer` is None if not signed in."""
    search = SearchWords.parse(typed)
    # The key is True for domains to exclude, and False for domains to search in.
    listed: dict[bool, list[str]] = {}
    notes = list(search.notes)
    for search_filter in search.filters:
        if search_filter.name == LIST_FILTER:
            params = {"user": viewer, "list": search_filter.value}
            domains = None if viewer is None else connection.scalar(_SELECT_LIST_DOMAINS, params)
            listed.setdefault(search_filter.excludes, []).extend(domains or ())
            if domains is None:
                notes.append(_("“{}” names no list that you can see.").format(search_filter))
    search = replace(search, notes=notes, listed=listed.get(False), unlisted=listed.get(True, ()))
    return run_search(connection, search, count)
