"""Retired names of `ppcfetch.content`."""

from collections.abc import Mapping, Sequence
from typing import Any

from sqlalchemy import Connection, text

from ppcfetch.content.countries import Placements, add_placements
from ppcfetch.content.store import domain_named_in
from ppcfetch.content.window import AdKey, lock_advertisers
from ppcfetch.domains.domain_name import DomainName


def add_countries(connection: Connection, domain: str, ads: Mapping[AdKey, Sequence[str]]) -> None:
    """Add countries to those in which some ads of a domain are known to have been shown."""
    add_placements(connection, domain, {ad: Placements(codes) for ad, codes in ads.items()})


def named_domain(target: str, values: Mapping[str, Any]) -> str | None:
    """Return the domain that an ad names, if it is stored under its advertiser and so has none."""
    return domain_named_in(values) if DomainName(target).advertiser_id else None


_ALL_ADVERTISERS = text("SELECT advertiser_id FROM domain_advertisers WHERE domain = :domain")


def lock_content(connection: Connection, domain: str) -> None:
    """Lock all advertisers of a domain, as `lock_advertisers` does."""
    lock_advertisers(connection, connection.scalars(_ALL_ADVERTISERS, {"domain": domain}))


def forget_others(connection: Connection, domain: str, window: int) -> None:
    """Do nothing, for programs that call this: what was read of an ad is kept for good."""
