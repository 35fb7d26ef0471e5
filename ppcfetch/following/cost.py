"""What checks will cost at a provider, in searches."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import timedelta
from math import ceil

from sqlalchemy import Connection, text

from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.domain_name import DomainName
from ppcfetch.following.share import refresh_cost_sql
from ppcfetch.refresh.fetch import Fetch
from ppcfetch.words import _, plural

_COST = text(f"""
SELECT count(*) FILTER (WHERE checked_at IS NULL) AS unknown,
    CAST(coalesce(sum({refresh_cost_sql("asked.domain")}), 0) AS bigint) AS searches
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
LEFT JOIN domains ON domains.domain = asked.domain
WHERE (checked_at > now() - CAST(:window AS interval)) IS NOT true
    AND (CAST(:window AS interval) IS NULL OR NOT EXISTS (
        SELECT FROM fetches WHERE fetches.domain = asked.domain AND state = 'active'
    ))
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

    `window` is the age at which a domain is outdated. With it, domains that have an active check
    cost nothing more; without it, all count.
    """
    names = [domain.name for domain in domains]
    row = connection.execute(_COST, {"domains": names, "window": window}).one()
    return Cost(row.searches, row.unknown)


def searches_for_rest(fetch: Fetch) -> int | None:
    """Return about how many searches a first check still needs; None if its size is unknown."""
    if fetch.total is None or not fetch.total.upper:
        return None
    return max(1, ceil((fetch.total.lower + fetch.total.upper) / 2 / PAGE_SIZE) - fetch.pages)


def describe_rest(fetch: Fetch) -> str:
    """Return the same as a sentence."""
    if searches := searches_for_rest(fetch):
        return _("The rest costs about {}.").format(plural(searches, "{} search", "{} searches"))
    return _("The rest costs one search for every 100 ads; their number is unknown.")
