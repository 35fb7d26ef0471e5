"""What people call the targets of checks. Advertisers with equal names get a part of their ID."""

from collections import Counter
from collections.abc import Collection, Mapping

from sqlalchemy import Connection, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.verdicts.names import brand_name
from ppcfetch.words import _, plain

ID_DIGITS = 6

_NAMES = text("SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY(:ids)")

# An ordered range keeps to the index. Asked for equal names, the planner may read the whole table.
_LABELS = planned_once("""
SELECT advertiser_id, name, (
    SELECT true FROM advertisers WHERE name_key(name) BETWEEN named.key AND named.key
    ORDER BY name_key(name) OFFSET 1 LIMIT 1
) AS is_twin
FROM (
    SELECT advertiser_id, name, name_key(name) AS key FROM advertisers
    WHERE advertiser_id = ANY(CAST(:ids AS text[])) OFFSET 0
) named
""")

_LARGEST_PAYERS = planned_once("""
SELECT asked.domain, (SELECT name FROM advertisers WHERE advertiser_id = payer.advertiser_id)
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
CROSS JOIN LATERAL (
    SELECT advertiser_id, ads FROM domain_advertisers WHERE domain = asked.domain
    ORDER BY ads DESC, advertiser_id LIMIT 5
) payer
ORDER BY payer.ads DESC, payer.advertiser_id
""")


def short_id(advertiser_id: str) -> str:
    """Return enough of an ID to tell advertisers with equal names apart."""
    return _("ID …{}").format(advertiser_id[-ID_DIGITS:])


def id_first(name: str | None, advertiser_id: str) -> str:
    """Return a name after the end of its ID, for places that cut long texts short."""
    return f"{short_id(advertiser_id)} {plain(name)}"


def read_twins(connection: Connection, ids: Collection[str]) -> Mapping[str, str]:
    """Return what to call those of some advertisers whose name another stored one has too."""
    rows = connection.execute(_LABELS, {"ids": list(ids)}).all() if ids else ()
    return {key: _twin_name(key, name) for key, name, is_twin in rows if is_twin}


def read_advertiser_names(connection: Connection, ids: Collection[str]) -> Mapping[str, str]:
    """Return what to call some stored advertisers. The name of a hidden one is empty."""
    rows = connection.execute(_LABELS, {"ids": list(ids)}).all() if ids else ()
    return {key: _twin_name(key, name) if is_twin else plain(name) for key, name, is_twin in rows}


def _twin_name(advertiser_id: str, name: str) -> str:
    return f"{plain(name)} ({short_id(advertiser_id)})"


def read_names(connection: Connection, targets: Collection[DomainName]) -> Mapping[str, str | None]:
    """Return the names of the known advertisers among some targets, by ID."""
    ids = [target.name for target in targets if target.advertiser_id]
    rows = connection.execute(_NAMES, {"ids": ids}) if ids else ()
    return {row.advertiser_id: row.name for row in rows}


def read_titles(
    connection: Connection, targets: Collection[DomainName]
) -> Mapping[DomainName, str]:
    """Return each domain as people write it, and each advertiser's name or else its ID."""
    labels = read_advertiser_names(
        connection, [target.name for target in targets if target.advertiser_id]
    )
    return {target: labels.get(target.name) or target.unicode for target in targets}


def read_brand_names(connection: Connection, domains: Collection[DomainName]) -> Mapping[str, str]:
    """Return what people call the business behind each domain, such as Quillbase.

    That is the part of an advertiser's name that spells the domain. A domain stands for itself if
    no name does, or if another of these domains would have the same name.
    """
    titles = {one.name: title for one, title in read_titles(connection, domains).items()}
    asked = [one.name for one in domains if not one.advertiser_id]
    names: dict[str, str] = {}
    for domain, payer in connection.execute(_LARGEST_PAYERS, {"domains": asked}) if asked else ():
        if name := brand_name(payer, DomainName(domain)):
            names.setdefault(domain, name)
    used = Counter(name.casefold() for name in names.values())
    return titles | {domain: name for domain, name in names.items() if used[name.casefold()] == 1}
