"""Choose display names for targets (domains and advertisers) in pages, reports and e-mails.

Advertisers that share a name get the end of their ID added: "Oak Ltd (ID …123456)".
"""

from collections import Counter
from collections.abc import Collection, Mapping

from sqlalchemy import Connection, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.verdicts.names import brand_name

ID_DIGITS = 6

_SELECT_NAMES = text("SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY(:ids)")

# `is_twin` is true if another advertiser has the same name. An ordered BETWEEN forces an index
# scan; with a plain equality, the planner may read the whole table.
_SELECT_LABELS = planned_once("""
SELECT advertiser_id, name, (
    SELECT true FROM advertisers WHERE name_key(name) BETWEEN named.key AND named.key
    ORDER BY name_key(name) OFFSET 1 LIMIT 1
) AS is_twin
FROM (
    SELECT advertiser_id, name, name_key(name) AS key FROM advertisers
    WHERE advertiser_id = ANY(CAST(:ids AS text[])) OFFSET 0
) named
""")

_SELECT_TOP_ADVERTISERS = planned_once("""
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
    """Return "ID …123456 Oak Ltd", so that the ID survives where long labels are truncated."""
    return f"{short_id(advertiser_id)} {sanitise_text(name)}"


def read_disambiguated_names(connection: Connection, ids: Collection[str]) -> Mapping[str, str]:
    """Return display names by ID, only for the advertisers that share their name with another."""
    rows = connection.execute(_SELECT_LABELS, {"ids": list(ids)}).all() if ids else ()
    return {key: _name_with_id(key, name) for key, name, is_shared in rows if is_shared}


def read_advertiser_names(connection: Connection, ids: Collection[str]) -> Mapping[str, str]:
    """Return the display names of stored advertisers by ID. A hidden advertiser's is empty."""
    rows = connection.execute(_SELECT_LABELS, {"ids": list(ids)}).all() if ids else ()
    return {
        key: _name_with_id(key, name) if is_shared else sanitise_text(name)
        for key, name, is_shared in rows
    }


def _name_with_id(advertiser_id: str, name: str) -> str:
    return f"{sanitise_text(name)} ({short_id(advertiser_id)})"


def read_names(connection: Connection, targets: Collection[DomainName]) -> Mapping[str, str | None]:
    """Return the names of the known advertisers among the targets, by ID."""
    ids = [target.name for target in targets if target.advertiser_id]
    rows = connection.execute(_SELECT_NAMES, {"ids": ids}) if ids else ()
    return {row.advertiser_id: row.name for row in rows}


def read_titles(
    connection: Connection, targets: Collection[DomainName]
) -> Mapping[DomainName, str]:
    """Return each target's title: a domain in Unicode, or an advertiser's name or else its ID."""
    labels = read_advertiser_names(
        connection, [target.name for target in targets if target.advertiser_id]
    )
    return {target: labels.get(target.name) or target.unicode for target in targets}


def read_brand_names(connection: Connection, domains: Collection[DomainName]) -> Mapping[str, str]:
    """Return each domain's brand name, such as Quillbase for quillbase.example.

    That is the part of an advertiser's name that spells the domain. The domain itself is used if no
    name does, or if another of these domains would get the same name.
    """
    titles = {target.name: title for target, title in read_titles(connection, domains).items()}
    keys = [target.name for target in domains if not target.advertiser_id]
    rows = connection.execute(_SELECT_TOP_ADVERTISERS, {"domains": keys}) if keys else ()
    names: dict[str, str] = {}
    for domain, advertiser_name in rows:
        name = brand_name(advertiser_name, DomainName(domain))
        if name:
            names.setdefault(domain, name)
    uses = Counter(name.casefold() for name in names.values())
    return titles | {domain: name for domain, name in names.items() if uses[name.casefold()] == 1}
