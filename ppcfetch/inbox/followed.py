"""Read which domains a user follows and how up to date they are, for the inbox.

Users follow domains through watches, lists and brand alerts. A *check* downloads a domain's ads,
and is stored in the table `fetches`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import followed_domains_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.domain_status import MAY_BE_FAILING

MAX_FAILED_NAMES = 10
"""The maximum number of failing domains that the inbox lists by name."""
MAX_UNCHECKED_NAMES = 20
"""The maximum number of outdated domains that the inbox lists by name."""
_MAX_NEXT_DUE = 100


@dataclass(frozen=True, slots=True)
class Failure:
    """A domain's latest check, which ended before all ads were read."""

    domain: DomainName
    check_id: int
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
    failures: Sequence[Failure]
    longest_unchecked: timedelta = timedelta(0)
    """The age of the stalest domain's last check; decades if a domain was never checked."""
    partly_read: Sequence[str] = ()
    """The domains whose first check stopped at its cost limit; the most running ads first."""

    @property
    def count(self) -> int:
        """The number of followed domains."""
        return len(self.domains)


def read_followed_domains(
    connection: Connection, user_id: int, since: datetime, outdated: datetime | None = None
) -> FollowedDomains:
    """Return the user's followed domains, and count how many were checked after `since`.

    A domain checked after `outdated` is too fresh to check again, so it never counts as unchecked.
    """
    row = _read_check_status(connection, user_id, since, min(since, outdated or since))
    return FollowedDomains(
        domains=row.domains.split(),
        checked=row.checked,
        unchecked=row.unchecked,
        unchecked_names=list(map(DomainName, row.unchecked_names)),
        next_due=row.next_due,
        failed=row.failed,
        longest_unchecked=row.longest_unchecked or timedelta(0),
        partly_read=row.partly_read or (),
        failures=[
            Failure(DomainName(domain), check_id, datetime.fromisoformat(at), error)
            for domain, check_id, at, error in row.failures
        ],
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
    connection: Connection, user_id: int, since: datetime, outdated: datetime
) -> Row[Any]:
    """Return one row with the fields of `FollowedDomains`."""
    query = t"""
        WITH followed AS MATERIALIZED (
            -- One row per domain, with the time of its last complete or else partial check.
            SELECT domain, coalesce(checked_at, partly_read_at) AS checked_at, partly_read_at,
                early_count, {MAY_BE_FAILING} AS may_be_failing
            FROM ({followed_domains_sql(user_id)}) own LEFT JOIN domains USING (domain)
        ), totals AS MATERIALIZED (
            SELECT coalesce(string_agg(domain, ' '), '') AS domains,
                min(coalesce(checked_at, 'epoch')) AS oldest,
                count(*) FILTER (WHERE checked_at > {since}) AS checked,
                array_agg(domain) FILTER (WHERE checked_at IS NULL OR checked_at <= {outdated})
                    AS unchecked,
                -- Narrows down `failed`.
                array_agg(domain) FILTER (WHERE may_be_failing) AS suspected,
                -- Most running ads first.
                array_agg(domain ORDER BY early_count DESC NULLS LAST, domain)
                    FILTER (WHERE partly_read_at IS NOT NULL) AS partly_read
            FROM followed
        ), failed AS MATERIALIZED (
            -- The latest incomplete check of each domain, if no complete check came after it.
            SELECT domains.domain, id, finished_at, error
            FROM (SELECT unnest(suspected) AS domain FROM totals) domains CROSS JOIN LATERAL (
                SELECT * FROM incomplete_checks
                WHERE domain = domains.domain AND id > (
                    SELECT coalesce(max(id), 0) FROM complete_checks WHERE domain = domains.domain
                )
                ORDER BY id DESC LIMIT 1
            ) latest
        )
        SELECT domains, checked, partly_read, now() - oldest AS longest_unchecked,
            ARRAY(
                (SELECT domain FROM followed ORDER BY checked_at NULLS FIRST
                    LIMIT {_MAX_NEXT_DUE:literal})
                UNION SELECT domain FROM followed JOIN fetches USING (domain) WHERE state = 'active'
            ) AS next_due,
            coalesce(cardinality(unchecked), 0) AS unchecked,
            ARRAY(SELECT unnest(unchecked) ORDER BY 1 LIMIT {MAX_UNCHECKED_NAMES:literal})
                AS unchecked_names,
            (SELECT count(*) FROM failed) AS failed,
            ARRAY(
                SELECT jsonb_build_array(domain, id, finished_at, error) FROM failed
                ORDER BY finished_at DESC, domain LIMIT {MAX_FAILED_NAMES:literal}
            ) AS failures
        FROM totals
    """
    return run_sql(connection, query, plan_once=True).one()
