"""Estimate how many searches (requests that a provider bills) checking a set of domains costs.

Before Ada checks a list of 40 domains, the page says "about 130 searches, at most 900". The first
number adds up the estimates of the 40 checks. The second adds up their *ceilings*, at which they
stop. A check gets a ceiling above the default if Ada *agrees* to the price shown; see `price`.
"""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.checks.billing.domain_size import read_sizes
from ppcfetch.checks.billing.price import CheckPrice, describe_price, price_check
from ppcfetch.checks.lifecycle.check import Check, CheckDepth, recently_stopped_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, number, plural
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class Cost:
    """The total searches for checking each domain of a set once."""

    searches: int
    """The estimate. A domain of unknown size counts as the minimum, one search."""
    unknown: int
    """Domains whose size is not known."""
    ceiling: int = 0
    """The most searches that the checks may use if the user agrees."""
    unattended: int = 0
    """The ceiling if the API or a command requests the checks."""
    ordinary: int = 0
    """The part of the estimate that lies within the checks' default ceilings."""
    cautious_estimate: int = 0
    """The estimate if a command requests the checks, each of which stops at its ceiling.

    A domain of unknown size counts at its ceiling here.
    """

    def describe(self, *, is_unattended: bool = False) -> str:
        """Return the price in words, which say "at least" if a domain's size is unknown."""
        ceiling = self.ceiling
        if is_unattended:
            ceiling = self.unattended
        return describe_price(min(self.searches, ceiling), ceiling, is_minimum=self.unknown > 0)


def read_cost(
    connection: Connection,
    domains: Collection[DomainName],
    window: timedelta | None = None,
    depth: CheckDepth | None = None,
) -> Cost:
    """Return the expected cost of the domains' next checks.

    `window` is the age at which a domain is outdated. If it is given, fresh domains and domains
    with an active check cost nothing. `depth` sets how far back checks read.
    """
    names = [domain.name for domain in domains]
    if window is not None:
        names = _outdated_domains(connection, names, window)
    sizes = read_sizes(connection, names).values()
    prices = [price_check(size, depth or CheckDepth()) for size in sizes]
    cautious_estimate = 0
    for price, size in zip(prices, sizes, strict=True):
        if size.is_unknown:
            cautious_estimate += price.unattended_ceiling
        else:
            cautious_estimate += min(price.estimate, price.unattended_ceiling)
    return Cost(
        searches=sum(price.estimate for price in prices),
        unknown=sum(size.is_unknown for size in sizes),
        ceiling=sum(price.ceiling for price in prices),
        unattended=sum(price.unattended_ceiling for price in prices),
        ordinary=sum(min(price.estimate, price.default_ceiling) for price in prices),
        cautious_estimate=cautious_estimate,
    )


def _outdated_domains(connection: Connection, domains: list[str], window: timedelta) -> list[str]:
    """Return the domains with no active check, and none completed or stopped within `window`."""
    # `IS NOT true` also keeps domains that were never checked.
    query = t"""
        SELECT given.domain FROM unnest(CAST({domains} AS text[])) AS given (domain)
        LEFT JOIN domains ON domains.domain = given.domain
        WHERE (checked_at > now() - CAST({window} AS interval)) IS NOT true
            AND NOT EXISTS (
                SELECT FROM fetches WHERE fetches.domain = given.domain AND state = 'active'
            )
            AND NOT EXISTS (
                SELECT FROM ({recently_stopped_sql(window)}) stopped WHERE domain = given.domain
            )
    """
    return list(run_sql(connection, query).scalars())


def read_queued_cost(connection: Connection, depth: CheckDepth) -> Cost:
    """Return the expected cost of the checks that are queued and have not begun."""
    query = t"SELECT domain FROM fetches WHERE state = 'active' AND pages = 0"
    domains = [DomainName(name) for name in run_sql(connection, query).scalars()]
    return read_cost(connection, domains, depth=depth)


def describe_remaining_price(check: Check, price: CheckPrice) -> str:
    """Return what the remainder of a check costs, as a sentence."""
    # Without a total from the archive, only an estimate that needs agreement is shown.
    has_estimate = check.total is not None or price.needs_agreement
    if not price.is_known or not has_estimate:
        template = _("The number of ads is unknown. The next {} searches read 100 ads each.")
        return template.format(price.ceiling)
    if price.restart:
        template = _("The rest costs about {}, or {} if the check has to start again; at most {}.")
        searches = plural(price.estimate - price.restart, "{} search", "{} searches")
        return template.format(searches, number(price.estimate), number(price.ceiling))
    return _("The rest costs {}.").format(describe_price(price.estimate, price.ceiling))
