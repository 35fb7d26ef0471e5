"""Read which domains a user follows and how up to date they are, for the inbox.

Users follow domains through watches, lists and brand alerts. A *check* downloads a domain's ads,
and is stored in the table `fetches`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.failing import FAILED_CHECKS_SQL, IS_FAILING_SQL
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import followed_domains_sql
from ppcfetch.infrastructure.database.sql import run_sql

MAX_FAILED_NAMES = 10
MAX_UNCHECKED_NAMES = 20
_MAX_NEXT_DUE = 100
"""The number of stalest domains from which the time of the next check is worked out."""


@dataclass(frozen=True, slots=True)
class Failure:
    """The latest failed check of a failing domain."""

    domain: DomainName
    at: datetime
    error: str | None


@dataclass(frozen=True, slots=True)
class FollowedDomains:
    """The domains that a user follows, with a summary of their checks."""

    domains: Sequence[str]
    checked: int
    """The number of domains checked after the `since` passed to `read_followed_domains`."""
    unchecked: int
    """The number of other domains that are outdated or were never checked."""
    unchecked_names: Sequence[DomainName]
    next_due: Sequence[str]
    """The domains being checked or checked longest ago. They determine when the next check is."""
    failed: int
    """The number of failing domains; see `catalogue.failing`."""
    failures: Sequence[Failure]
    """The most recent of their failed checks, up to `MAX_FAILED_NAMES`."""
    longest_unchecked: timedelta = timedelta(0)
    """The age of the stalest domain's last check; decades if a domain was never checked."""
    partly_read: Sequence[str] = ()
    """The domains whose first check stopped at its cost limit; the most running ads first."""

    @property
    def count(self) -> int:
        """The number of followed domains."""
        return len(self.domains)


def read_followed_domains(
    connection: Connection, user_id: int, since: datetime, fresh_after: datetime | None = None
) -> FollowedDomains:
    """Return the user's followed domains, and count how many were checked after `since`.

    A domain checked after `fresh_after` needs no new check, so it never counts as unchecked.
    """
    stale_before = since
    if fresh_after is not None:
        stale_before = min(since, fresh_after)
    row = _read_check_status(connection, user_id, since, stale_before)

    failures = []
    for domain, ended_at, error in row.failures:
        failures.append(Failure(DomainName(domain), datetime.fromisoformat(ended_at), error))
    return FollowedDomains(
        domains=row.domains.split(),
        checked=row.checked,
        unchecked=row.unchecked,
        unchecked_names=list(map(DomainName, row.unchecked_names)),
        next_due=row.next_due,
        failed=row.failed,
        longest_unchecked=row.longest_unchecked or timedelta(0),
        partly_read=row.partly_read or (),
        failures=failures,
    )


def read_domains(connection: Connection, user_id: int, list_id: int | None = None) -> Sequence[str]:
    """Return the domains of a list that the user may see, or by default all followed domains."""
    query = t"""
        SELECT coalesce(string_agg(domain, ' '), '')
        FROM ({followed_domains_sql(user_id, t"CAST({list_id} AS bigint)")}) followed
    """
    names: str = run_sql(connection, query, plan_once=True).scalar_one()
    return names.split()


def _read_check_status(
    connection: Connection, user_id: int, since: datetime, stale_before: datetime
) -> Row[Any]:
    """Return one row with the fields of `FollowedDomains`."""
    # One row per domain, with the time of its last complete or else partial check.
    followed = t"""
        SELECT domain, coalesce(checked_at, partly_read_at) AS checked_at, partly_read_at,
            early_count AS running_ads_so_far, {IS_FAILING_SQL} AS is_failing
        FROM ({followed_domains_sql(user_id)}) own
        LEFT JOIN domains USING (domain)
    """
    # One row that sums up all followed domains.
    totals = t"""
        SELECT coalesce(string_agg(domain, ' '), '') AS domains,
            min(coalesce(checked_at, 'epoch')) AS oldest_check,
            count(*) FILTER (WHERE checked_at > {since}) AS checked,
            array_agg(domain) FILTER (WHERE checked_at IS NULL OR checked_at <= {stale_before})
                AS stale_domains,
            array_agg(domain) FILTER (WHERE is_failing) AS failing_domains,
            array_agg(domain ORDER BY running_ads_so_far DESC NULLS LAST, domain)
                FILTER (WHERE partly_read_at IS NOT NULL) AS partly_read
        FROM followed
    """
    # The latest failed check of each failing domain.
    failed_checks = t"""
        SELECT domain, finished_at, error
        FROM (SELECT unnest(failing_domains) AS domain FROM totals) failing
        JOIN domains USING (domain)
        CROSS JOIN LATERAL ({FAILED_CHECKS_SQL} ORDER BY id DESC LIMIT 1) latest
    """
    next_due = t"""
        (SELECT domain FROM followed ORDER BY checked_at NULLS FIRST LIMIT {_MAX_NEXT_DUE:literal})
        UNION
        SELECT domain FROM followed JOIN fetches USING (domain) WHERE state = 'active'
    """
    status_query = t"""
        WITH followed AS MATERIALIZED ({followed}),
            totals AS MATERIALIZED ({totals}),
            failed_checks AS MATERIALIZED ({failed_checks})
        SELECT domains, checked, partly_read,
            now() - oldest_check AS longest_unchecked,
            ARRAY({next_due}) AS next_due,
            coalesce(cardinality(stale_domains), 0) AS unchecked,
            ARRAY(SELECT unnest(stale_domains) ORDER BY 1 LIMIT {MAX_UNCHECKED_NAMES:literal})
                AS unchecked_names,
            (SELECT count(*) FROM failed_checks) AS failed,
            ARRAY(
                SELECT jsonb_build_array(domain, finished_at, error) FROM failed_checks
                ORDER BY finished_at DESC, domain LIMIT {MAX_FAILED_NAMES:literal}
            ) AS failures
        FROM totals
    """
    return run_sql(connection, status_query, plan_once=True).one()
