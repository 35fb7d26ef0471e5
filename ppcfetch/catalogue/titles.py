"""Choose display names for targets (domains and advertisers) in pages, reports and e-mails.

A user follows oak.example and an advertiser with an ID such as AR…123456. An e-mail should call
the advertiser "Oak Ltd". If another advertiser has the same name, the end of the ID is added:
"Oak Ltd (ID …123456)". Most callers want `read_titles`, which handles both kinds of target.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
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
    advertisers = _read_advertisers(connection, ids)
    return {key: _display_name(row) for key, row in advertisers.items() if row.is_name_shared}


def read_advertiser_names(connection: Connection, ids: Collection[str]) -> Mapping[str, str]:
    """Return the display names of stored advertisers by ID. A hidden advertiser's is empty."""
    return {key: _display_name(row) for key, row in _read_advertisers(connection, ids).items()}


@once_per_snapshot
def _read_advertisers(connection: Connection, ids: Collection[str]) -> Mapping[str, Row[Any]]:
    query = t"""
        SELECT advertiser_id, name, (
            -- Asking for the next name in order makes the planner use the index. With an equality,
            -- it may compute the key of every advertiser.
            SELECT name_key(name) FROM advertisers
            WHERE name_key(name) >= wanted.key
            ORDER BY name_key(name)
            OFFSET 1 LIMIT 1  -- The advertiser matches itself, so look at the second row.
        ) = wanted.key AS is_name_shared
        FROM (
            SELECT advertiser_id, name, name_key(name) AS key FROM advertisers
            WHERE advertiser_id = ANY(CAST({ids} AS text[]))
            OFFSET 0
        ) wanted
    """
    return {row.advertiser_id: row for row in run_sql(connection, query, plan_once=True).all()}


def _display_name(advertiser: Row[Any]) -> str:
    name = sanitise_text(advertiser.name)
    if advertiser.is_name_shared:
        return f"{name} ({short_id(advertiser.advertiser_id)})"
    return name


@once_per_snapshot
def read_stored_names(connection: Connection, ids: Collection[str]) -> Mapping[str, str | None]:
    """Return the names of the known advertisers by ID, unaltered. A hidden name is None."""
    query = t"""
        SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY(CAST({ids} AS text[]))
    """
    return dict(run_sql(connection, query, plan_once=True).all())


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
    brands = _read_brands(
        connection, [domain.name for domain in domains if not domain.advertiser_id]
    )
    uses = Counter(brand.casefold() for brand in brands.values())
    for domain, brand in brands.items():
        if uses[brand.casefold()] == 1:
            titles[domain] = brand
    return titles


@once_per_snapshot
def _read_brands(connection: Connection, domains: Collection[str]) -> Mapping[str, str]:
    query = t"""
        SELECT wanted.domain,
            (SELECT name FROM advertisers WHERE advertiser_id = largest.advertiser_id)
        FROM unnest(CAST({domains} AS text[])) AS wanted (domain)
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
    return brands
