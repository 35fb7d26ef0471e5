"""Read a user's brand alerts, with their progress, for the site. `editing` changes them.

An alert searches for the brand words of one domain, such as "Oak" for `oak.example`. Each
advertiser or look-alike domain that uses such a word becomes a finding, which the user reviews.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.brand_alerts.ads import MAX_ADVERTISERS
from ppcfetch.brand_alerts.findings import Review, count_findings
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import user_alerts_sql
from ppcfetch.guests import may_browse_sql
from ppcfetch.infrastructure.database.sql import run_sql

# For queries of `brand_alerts`. Only findings with a brand word in an ad have `said_at`.
IS_ALERT_FULL_SQL = t"""(
    SELECT count(said_at) >= {MAX_ADVERTISERS:literal} FROM brand_findings
    WHERE alert_id = brand_alerts.id
)"""


@dataclass(frozen=True, slots=True)
class Alert:
    """A brand alert, with the progress of its search and the number of findings by review."""

    id: int
    domain: DomainName
    words: Sequence[str]
    searches: Sequence[str]
    """The spellings of the words that are sent to the ad archive's name search."""
    scanned: int | None
    """How many of the stored ads have been searched so far; None once all have."""
    is_full: bool
    """Whether it has reached `MAX_ADVERTISERS`, and ignores the ads of further advertisers."""
    counts: Mapping[Review, int]
    is_own: bool = True
    """False for a colleague's alert that is attached to a domain list which the user edits."""


def read_alerts(
    connection: Connection, user_id: int, domain: DomainName | None = None
) -> Sequence[Alert]:
    """Return a user's alerts and those attached to their lists, optionally for one domain only."""
    domain_name = domain.name if domain else None
    alerts_query = t"""
        SELECT *, {IS_ALERT_FULL_SQL} AS is_full FROM brand_alerts
        WHERE id IN ({user_alerts_sql(user_id)}) AND domain = coalesce({domain_name}, domain)
        ORDER BY domain
    """
    alerts = []
    for row in run_sql(connection, alerts_query).all():
        scanned = None
        if row.scan_after:  # Only an unfinished scan has a cursor.
            scanned = row.scanned
        alerts.append(
            Alert(
                id=row.id,
                domain=DomainName(row.domain),
                words=row.words,
                searches=row.searches,
                scanned=scanned,
                is_full=row.is_full,
                counts=count_findings(connection, row.id),
                is_own=row.user_id == user_id,
            )
        )
    return alerts


def read_full_alerts(connection: Connection, user_id: int) -> Sequence[DomainName]:
    """Return the domains of a user's alerts that have reached `MAX_ADVERTISERS`."""
    full_alerts_query = t"""
        SELECT domain FROM brand_alerts
        WHERE user_id = {user_id} AND {may_browse_sql(user_id)} AND {IS_ALERT_FULL_SQL}
        ORDER BY domain
    """
    return list(map(DomainName, run_sql(connection, full_alerts_query, plan_once=True).scalars()))
