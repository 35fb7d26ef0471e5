"""Search with the filter `list:`, which only a person who sees the list can use."""

from dataclasses import replace

from sqlalchemy import Connection, text

from ppcfetch.catalogue.search.query import LIST, SearchWords
from ppcfetch.catalogue.search.results import Results, look_up_words
from ppcfetch.tracking.scope import visible_to
from ppcfetch.words import _

# Of lists with the same name, the person's own is meant, or else the team's.
_DOMAINS = text(f"""
SELECT ARRAY(SELECT domain FROM list_domains WHERE list_id = seen.id)
FROM ({visible_to(":user")}) seen
WHERE CAST(id AS text) = :list OR lower(name) = lower(:list)
ORDER BY CAST(id AS text) = :list DESC, user_id = :user DESC, for_team DESC, id LIMIT 1
""")


def search_for(connection: Connection, viewer: int | None, typed: str, count: int) -> Results:
    """Return what a person's search finds, with at most `count` ads. None is a visitor."""
    search = SearchWords.parse(typed)
    listed: dict[bool, list[str]] = {}
    notes = list(search.notes)
    for one in search.filters:
        if one.name == LIST:
            values = {"user": viewer, "list": one.value}
            domains = None if viewer is None else connection.scalar(_DOMAINS, values)
            listed.setdefault(one.excludes, []).extend(domains or ())
            if domains is None:
                notes.append(_("“{}” names no list that you can see.").format(one))
    search = replace(search, notes=notes, listed=listed.get(False), unlisted=listed.get(True, ()))
    return look_up_words(connection, search, count)
