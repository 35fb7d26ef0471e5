"""How many ads of a domain were active, week by week, up to the end of a period."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import AsOf
from ppcfetch.days import ACTIVE, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.news.reading.takedowns import read_removal_days, read_takedowns

_WEEK = timedelta(days=7)

_CHECKED = text("""
SELECT domain, checked_at FROM domains
WHERE domain = ANY(CAST(:domains AS text[])) AND checked_at >= :start
""")

_DAYS = text("""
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
    """Active ads on the last day that is known, and on the same weekday of the weeks before."""
    new: int
    """Ads that were first shown in the period."""
    is_taken_down: bool

    @property
    def active(self) -> int:
        """The ads that were active at the end of the period, or at the last check before that."""
        return self.weeks[-1][1]


def read_trends(
    connection: Connection, domains: Sequence[DomainName], period: Period
) -> Mapping[DomainName, Trend]:
    """Return the trends over `period.charted` of the domains checked since the period began."""
    names = [domain.name for domain in domains]
    rows = connection.execute(_CHECKED, {"domains": names, "start": period.start})
    checked = {row.domain: min(archive_day(row.checked_at), period.last) for row in rows}
    first = period.charted.first
    days = defaultdict(list)
    counted = connection.execute(_DAYS, {"domains": list(checked), "after": first - ACTIVE})
    for domain, day, started, ended in counted:
        days[domain].append((day, started, ended))
    taken_down = {one.domain.name: one.day for one in read_takedowns(connection, checked)}
    removed = read_removal_days(connection, checked)
    trends = {}
    for name, last in checked.items():
        weeks = [last - back * _WEEK for back in range((last - first) // _WEEK, -1, -1)]
        gone = removed.get(name, date.max)
        trends[DomainName(name)] = Trend(
            weeks=[(day, _active_on(day, days[name], gone)) for day in weeks],
            new=sum(
                started for day, started, _ in days[name] if period.first <= day <= period.last
            ),
            is_taken_down=taken_down.get(name, date.max) <= period.last,
        )
    return trends


def _active_on(day: date, days: Sequence[tuple[date, int, int]], taken_down: date) -> int:
    """Count like `figures.SUMS`: what was shown lately, less what began later."""
    quiet = AsOf(day, day, taken_down if taken_down <= day else None).quiet
    active = 0
    for when, started, ended in days:
        active += (ended if when > quiet else 0) - (started if when > day else 0)
    return active
