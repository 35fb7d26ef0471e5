"""What people call the targets of checks. Advertisers with equal names get a part of their ID."""

from collections.abc import Collection, Mapping

from sqlalchemy import Connection, text

from ppcfetch.database.reading import planned_once
from ppcfetch.domain_name import DomainName
from ppcfetch.words import _, plain

ID_DIGITS = 6

_NAMES = text("SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY(:ids)")

# The second entry of the index from a name on has that name too. Asked for equal names, the
# planner may read the whole table instead.
_TWINS = planned_once("""
SELECT advertiser_id, name FROM advertisers named
WHERE advertiser_id = ANY(CAST(:ids AS text[])) AND name_key(name) = (
    SELECT name_key(name) FROM advertisers WHERE name_key(name) >= name_key(named.name)
    ORDER BY 1 OFFSET 1 LIMIT 1
)
""")


def short_id(advertiser_id: str) -> str:
    """Return enough of an ID to tell advertisers with equal names apart."""
    return _("ID …{}").format(advertiser_id[-ID_DIGITS:])


def id_first(name: str | None, advertiser_id: str) -> str:
    """Return a name after the end of its ID, for places that cut long texts short."""
    return f"{short_id(advertiser_id)} {plain(name)}"


def read_twins(connection: Connection, ids: Collection[str]) -> Mapping[str, str]:
    """Return what to call those of some advertisers whose name another stored one has too."""
    rows = connection.execute(_TWINS, {"ids": list(ids)}) if ids else ()
    return {key: f"{plain(name)} ({short_id(key)})" for key, name in rows}


def read_names(connection: Connection, targets: Collection[DomainName]) -> Mapping[str, str | None]:
    """Return the names of the known advertisers among some targets, by ID."""
    ids = [target.name for target in targets if target.advertiser_id]
    rows = connection.execute(_NAMES, {"ids": ids}) if ids else ()
    return {row.advertiser_id: row.name for row in rows}


def read_titles(
    connection: Connection, targets: Collection[DomainName]
) -> Mapping[DomainName, str]:
    """Return each domain as people write it, and each advertiser's name or else its ID."""
    names = read_names(connection, targets)
    twins = read_twins(connection, names)
    return {
        target: twins.get(target.name) or plain(names.get(target.name)) or target.unicode
        for target in targets
    }
