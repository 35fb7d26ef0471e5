"""What checks will cost at a provider, in searches."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import timedelta

from sqlalchemy import Connection, text

from ppcfetch.domain_name import DomainName
from ppcfetch.following.share import refresh_cost_sql

_COST = text(f"""
SELECT count(*) FILTER (WHERE checked_at IS NULL) AS unknown,
    CAST(coalesce(sum({refresh_cost_sql("asked.domain")}), 0) AS bigint) AS searches
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
LEFT JOIN domains ON domains.domain = asked.domain
WHERE (checked_at > now() - CAST(:window AS interval)) IS NOT true
""")


@dataclass(frozen=True, slots=True)
class Cost:
    """The searches for one check of each of some domains."""

    searches: int
    """With one for each unknown domain, which is the least."""
    unknown: int
    """Domains that were never checked to their end, so that their size is not known."""


def read_cost(
    connection: Connection, domains: Collection[DomainName], window: timedelta | None = None
) -> Cost:
    """Return what the next checks of the domains are expected to cost, but not of fresh ones.

    `window` is the age at which a domain is outdated; without it, all count.
    """
    names = [domain.name for domain in domains]
    row = connection.execute(_COST, {"domains": names, "window": window}).one()
    return Cost(row.searches, row.unknown)
