"""Read until when a period's ads and their words are known, for everything that shows offers.

Oak was checked on 18 January, and then not until 1 February. Its offers for the week in between are
those "as of 18 January", whenever somebody asks. `ad_volume.known_until` has the rule.
"""

from collections.abc import Collection, Mapping
from datetime import date
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.ad_volume.known_until import (
    earliest_covering_day,
    last_check_day_sql,
    period_known_until_sql,
    predates_archive_sql,
)
from ppcfetch.catalogue.extent import IS_LOWER_BOUND_SQL
from ppcfetch.days import archive_day
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.period import ReportPeriod


class PeriodKnowledge(NamedTuple):
    """How far one domain is known in a period. A day after the period means all of it."""

    checked_on: date
    """The day of the last complete check that speaks for the period, trusted or not."""
    ads_until: date | None
    """The same for trusted checks; None if there is none."""
    offers_until: date | None
    """The same, but no later than the day on which the words of all ads were last read."""
    has_words: bool
    """Whether the words of any of its ads are known, or it has no ads."""


@once_per_snapshot
def read_period_knowledge(
    connection: Connection, names: Collection[str], period: ReportPeriod
) -> Mapping[str, PeriodKnowledge]:
    """Return by domain name how far a period is known.

    A domain is left out if it had no complete check since the period began, or if the archive had
    already dropped the period's ads at its first check.
    """
    select_checked_domains = t"""
        SELECT domain, checked_at, ads, all_read_on,
            {last_check_day_sql(t"domains.domain", period.last)} AS last_check_day,
            {period_known_until_sql(period.first, period.last)} AS known_until,
            -- An empty list of offers can be trusted if the domain certainly has no ads,
            (ads = 0 AND NOT {IS_LOWER_BOUND_SQL})
            -- or has stored offers,
            OR EXISTS (SELECT FROM offer_runs WHERE domain = domains.domain)
            -- or has ad texts, none of which still waits to be searched for offers.
            OR (
                EXISTS (SELECT FROM ad_versions WHERE domain = domains.domain)
                AND NOT EXISTS (SELECT FROM offer_queue WHERE domain = domains.domain)
            ) AS has_words
        FROM domains
        LEFT JOIN domain_activity USING (domain)
        LEFT JOIN phrase_rules USING (domain)
        WHERE domain = ANY(CAST({names} AS text[])) AND checked_at >= {period.start}
            AND {predates_archive_sql(period.last)} IS NOT true
    """
    covering_day = earliest_covering_day(period.first, period.last)
    knowledge = {}
    for row in run_sql(connection, select_checked_domains, plan_once=True):
        checked_on = archive_day(row.checked_at)
        if row.last_check_day and row.last_check_day < covering_day:
            checked_on = row.last_check_day

        offers_until = None
        if not row.ads:
            offers_until = row.known_until
        elif row.known_until and row.all_read_on:
            offers_until = min(row.known_until, row.all_read_on)
        knowledge[row.domain] = PeriodKnowledge(
            checked_on, row.known_until, offers_until, row.has_words
        )
    return knowledge
