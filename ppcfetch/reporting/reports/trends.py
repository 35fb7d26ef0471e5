"""Count each domain's active ads week by week, for list overviews and client reports.

An ad is active on a day if it was shown within the 30 days up to that day.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import AsOf
from ppcfetch.days import ACTIVE_PERIOD, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.period import ReportPeriod
from ppcfetch.tracking.news.reading.takedowns import read_removal_days, read_takedowns

_WEEK = timedelta(days=7)

_SELECT_CHECKED_DOMAINS = text("""
SELECT domain, checked_at FROM domains
WHERE domain = ANY(CAST(:domains AS text[])) AND checked_at >= :start
""")

_SELECT_DAILY_COUNTS = text("""
SELECT asked.domain, counted.*
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
CROSS JOIN LATERAL (
    SELECT day, CAST(sum(started) AS bigint) AS started, CAST(sum(ended) AS bigint) AS ended
    FROM ad_days WHERE domain = asked.domain AND advertiser_id = '' AND day > :after GROUP BY day
) counted
""")


@dataclass(frozen=True, slots=True)
class Trend:
    """A domain's figures for a period."""

    weeks: Sequence[tuple[date, int]]
    """(day, active ads) at weekly intervals, oldest first, ending on the last day with data."""
    new: int
    """How many ads were first shown in the period."""
    is_taken_down: bool

    @property
    def active(self) -> int:
        """The ads that were active at the end of the period, or at the last check before that."""
        return self.weeks[-1][1]


def read_trends(
    connection: Connection, domains: Sequence[DomainName], period: ReportPeriod
) -> Mapping[DomainName, Trend]:
    """Return the trends over `period.charted` of the domains checked since the period began."""
    names = [domain.name for domain in domains]
    rows = connection.execute(_SELECT_CHECKED_DOMAINS, {"domains": names, "start": period.start})
    last_days = {row.domain: min(archive_day(row.checked_at), period.last) for row in rows}
    first = period.charted.first
    days = defaultdict(list)
    daily_rows = connection.execute(
        _SELECT_DAILY_COUNTS, {"domains": list(last_days), "after": first - ACTIVE_PERIOD}
    )
    for domain, day, started, ended in daily_rows:
        days[domain].append((day, started, ended))
    taken_down = {event.domain.name: event.day for event in read_takedowns(connection, last_days)}
    removed = read_removal_days(connection, last_days)
    trends = {}
    for name, last in last_days.items():
        weeks = [last - back * _WEEK for back in range((last - first) // _WEEK, -1, -1)]
        removed_on = removed.get(name, date.max)
        trends[DomainName(name)] = Trend(
            weeks=[(day, _active_on(day, days[name], removed_on)) for day in weeks],
            new=sum(
                started for day, started, _ in days[name] if period.first <= day <= period.last
            ),
            is_taken_down=taken_down.get(name, date.max) <= period.last,
        )
    return trends


def _active_on(day: date, days: Sequence[tuple[date, int, int]], taken_down: date) -> int:
    """Count like `RECENT_COUNTS_SQL`: ads last shown after the cutoff, minus ads begun after `day`.

    Each entry of `days` is (date, ads first shown, ads last shown).
    """
    cutoff = AsOf(day, day, taken_down if taken_down <= day else None).quiet
    active = 0
    for when, started, ended in days:
        active += (ended if when > cutoff else 0) - (started if when > day else 0)
    return active
