"""Choose display names for targets (domains and advertisers) in pages, reports and e-mails.

A user follows oak.example and an advertiser with an ID such as AR…123456. An e-mail should call
the advertiser "Oak Ltd". If another advertiser has the same name, the end of the ID is added:
"Oak Ltd (ID …123456)". Most callers want `read_titles`, which handles both kinds of target.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.names import brand_name

ID_DIGITS = 6
_MAX_BRAND_ADVERTISERS = 5
"""A domain's brand name is looked for in the names of this many of its largest advertisers."""


def short_id(advertiser_id: str) -> str:
    """Return enough of an ID to tell advertisers with equal names apart."""
    return _("ID …{}").format(advertiser_id[-ID_DIGITS:])


def id_first(name: str | None, advertiser_id: str) -> str:
    """Return "ID …123456 Oak Ltd", so that the ID survives where long labels are truncated."""
    return f"{short_id(advertiser_id)} {sanitise_text(name)}"


def read_disambiguated_names(connection: Connection, ids: Collection[str]) -> Mapping[str, str]:
    """Return display names by ID, only for the advertisers that share their name with another."""
    names = {}
    for row in _read_advertisers(connection, ids):
        if row.is_name_shared:
            names[row.advertiser_id] = _name_with_id(row.advertiser_id, row.name)
    return names


def read_advertiser_names(connection: Connection, ids: Collection[str]) -> Mapping[str, str]:
    """Return the display names of stored advertisers by ID. A hidden advertiser's is empty."""
    names = {}
    for row in _read_advertisers(connection, ids):
        if row.is_name_shared:
            names[row.advertiser_id] = _name_with_id(row.advertiser_id, row.name)
        else:
            names[row.advertiser_id] = sanitise_text(row.name)
    return names


def _read_advertisers(connection: Connection, ids: Collection[str]) -> Sequence[Row[Any]]:
    if not ids:
        return []
    query = t"""
        SELECT advertiser_id, name, (
            -- This is an equality. Written as an ordered BETWEEN, it forces an index scan;
            -- otherwise the planner may read the whole table.
            SELECT true FROM advertisers
            WHERE name_key(name) BETWEEN wanted.key AND wanted.key
            ORDER BY name_key(name)
            OFFSET 1 LIMIT 1  -- The advertiser matches itself, so look for a second match.
        ) AS is_name_shared
        FROM (
            SELECT advertiser_id, name, name_key(name) AS key FROM advertisers
            WHERE advertiser_id = ANY(CAST({list(ids)} AS text[]))
            OFFSET 0
        ) wanted
    """
    return run_sql(connection, query, plan_once=True).all()


def _name_with_id(advertiser_id: str, name: str) -> str:
    return f"{sanitise_text(name)} ({short_id(advertiser_id)})"


def read_names(connection: Connection, targets: Collection[DomainName]) -> Mapping[str, str | None]:
    """Return the stored names, unaltered, of the known advertisers among the targets, by ID."""
    ids = [target.name for target in targets if target.advertiser_id]
    if not ids:
        return {}
    query = t"SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY({ids})"
    return {row.advertiser_id: row.name for row in run_sql(connection, query)}


def read_titles(
    connection: Connection, targets: Collection[DomainName]
) -> Mapping[DomainName, str]:
    """Return each target's title: a domain in Unicode, or an advertiser's name or else its ID."""
    advertiser_ids = [target.name for target in targets if target.advertiser_id]
    names = read_advertiser_names(connection, advertiser_ids)
    return {target: names.get(target.name) or target.unicode for target in targets}


def read_brand_names(connection: Connection, domains: Collection[DomainName]) -> Mapping[str, str]:
    """Return each domain's brand name, such as Quillbase for quillbase.example.

    That is the part of an advertiser's name that spells the domain. The domain itself is used if no
    name does, or if another of these domains would get the same name.
    """
    titles = {target.name: title for target, title in read_titles(connection, domains).items()}
    domain_names = [target.name for target in domains if not target.advertiser_id]
    if not domain_names:
        return titles

    query = t"""
        SELECT wanted.domain,
            (SELECT name FROM advertisers WHERE advertiser_id = largest.advertiser_id)
        FROM unnest(CAST({domain_names} AS text[])) AS wanted (domain)
        CROSS JOIN LATERAL (
            SELECT advertiser_id, ads FROM domain_advertisers
            WHERE domain = wanted.domain
            ORDER BY ads DESC, advertiser_id
            LIMIT {_MAX_BRAND_ADVERTISERS:literal}
        ) largest
        ORDER BY largest.ads DESC, largest.advertiser_id
    """
    brands: dict[str, str] = {}
    for domain, advertiser_name in run_sql(connection, query, plan_once=True):
        brand = brand_name(advertiser_name, DomainName(domain))
        if brand:
            brands.setdefault(domain, brand)

    uses = Counter(brand.casefold() for brand in brands.values())
    for domain, brand in brands.items():
        if uses[brand.casefold()] == 1:
            titles[domain] = brand
    return titles
