"""Which domains a person follows, in which lists, and which of them could not be checked."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.scope import followed_by
from ppcfetch.tracking.watches.news import MAY_BE_FAILING

FAILURES = 10
"""Domains that are named as not working."""
UNCHECKED = 20
"""Domains that are named as not checked."""
_OLDEST = 100

_SCOPE = planned_once(f"""
WITH followed AS MATERIALIZED (
    SELECT domain, coalesce(checked_at, partly_read_at) AS checked_at, partly_read_at, early_count,
        {MAY_BE_FAILING} AS may_be_failing
    FROM ({followed_by(":viewer")}) own LEFT JOIN domains USING (domain)
), whole AS MATERIALIZED (
    SELECT coalesce(string_agg(domain, ' '), '') AS domains,
        min(coalesce(checked_at, 'epoch')) AS oldest,
        count(*) FILTER (WHERE checked_at > :since) AS checked,
        array_agg(domain) FILTER (WHERE checked_at IS NULL OR checked_at <= :outdated) AS unchecked,
        array_agg(domain) FILTER (WHERE may_be_failing) AS doubted,
        array_agg(domain ORDER BY early_count DESC NULLS LAST, domain)
            FILTER (WHERE partly_read_at IS NOT NULL) AS partly_read
    FROM followed
), failed AS MATERIALIZED (
    SELECT domains.domain, id, finished_at, error
    FROM (SELECT unnest(doubted) AS domain FROM whole) domains CROSS JOIN LATERAL (
        SELECT * FROM incomplete_checks
        WHERE domain = domains.domain AND id > (
            SELECT coalesce(max(id), 0) FROM complete_checks WHERE domain = domains.domain
        )
        ORDER BY id DESC LIMIT 1
    ) latest
)
SELECT domains, checked, partly_read, now() - oldest AS longest_unchecked,
    ARRAY(
        (SELECT domain FROM followed ORDER BY checked_at NULLS FIRST LIMIT {_OLDEST})
        UNION SELECT domain FROM followed JOIN fetches USING (domain) WHERE state = 'active'
    ) AS soonest,
    coalesce(cardinality(unchecked), 0) AS unchecked,
    ARRAY(SELECT unnest(unchecked) ORDER BY 1 LIMIT {UNCHECKED}) AS unchecked_names,
    (SELECT count(*) FROM failed) AS failed,
    ARRAY(
        SELECT jsonb_build_array(domain, id, finished_at, error) FROM failed
        ORDER BY finished_at DESC, domain LIMIT {FAILURES}
    ) AS failures
FROM whole
""")

_DOMAINS = planned_once(f"""
SELECT coalesce(string_agg(domain, ' '), '')
FROM ({followed_by(":viewer", "CAST(:list AS bigint)")}) followed
""")


@dataclass(frozen=True, slots=True)
class Failure:
    """The latest check of a domain, which did not reach the end."""

    domain: DomainName
    fetch_id: int
    at: datetime
    error: str | None


@dataclass(frozen=True, slots=True)
class Scope:
    """The domains whose news is in a person's inbox."""

    domains: Sequence[str]
    checked: int
    """How many were checked since the moment."""
    unchecked: int
    """How many were not, and are outdated."""
    unchecked_names: Sequence[DomainName]
    soonest: Sequence[str]
    """Those that are being checked or were checked longest ago, which tell when the next one is."""
    failed: int
    failures: Sequence[Failure]
    longest_unchecked: timedelta = timedelta(0)
    """Since the oldest of their last checks; decades if one was never checked."""
    partly_read: Sequence[str] = ()
    """The domains whose first check has stopped at its ceiling, the most running ads first."""

    @property
    def count(self) -> int:
        """How many domains the person follows."""
        return len(self.domains)


def read_scope(
    connection: Connection, user_id: int, since: datetime, outdated: datetime | None = None
) -> Scope:
    """Return what a person follows. Checks until `outdated` may be repeated."""
    values = {"viewer": user_id, "since": since, "outdated": min(since, outdated or since)}
    found = connection.execute(_SCOPE, values).one()
    return Scope(
        domains=found.domains.split(),
        checked=found.checked,
        unchecked=found.unchecked,
        unchecked_names=list(map(DomainName, found.unchecked_names)),
        soonest=found.soonest,
        failed=found.failed,
        longest_unchecked=found.longest_unchecked or timedelta(0),
        partly_read=found.partly_read or (),
        failures=[
            Failure(DomainName(domain), fetch_id, datetime.fromisoformat(at), error)
            for domain, fetch_id, at, error in found.failures
        ],
    )


def read_domains(connection: Connection, user_id: int, list_id: int | None = None) -> Sequence[str]:
    """Return the domains of a list that a person sees, or without one all that they follow."""
    names: str = connection.execute(_DOMAINS, {"viewer": user_id, "list": list_id}).scalar_one()
    return names.split()
