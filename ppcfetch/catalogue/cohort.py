"""Select a cohort: the ads of a domain that started, or ended, within the same date range.

The site uses cohorts to list and export the ads behind news such as "Oak launched 25 ads". The
table `ad_days` has daily counters of started and ended ads, and `ad_pauses` the gaps in their
showing.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import date, timedelta

from sqlalchemy import Connection

from ppcfetch.catalogue.figures import ALL_ADVERTISERS, Bounds
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.read_ads import format_codes
from ppcfetch.catalogue.views import AdQuery, AdSort
from ppcfetch.days import start_of
from ppcfetch.errors import InvalidFilter
from ppcfetch.formatting import _, day
from ppcfetch.infrastructure.database.sql import run_sql

_EXCLUSIVE_FILTERS = ("started", "ended", "shown", "from", "to", "platform")
"""A cohort cannot be combined with these filters: the daily counters cannot count the result."""


@dataclass(frozen=True, slots=True)
class Cohort:
    """The ads that were first shown (if `by_start`) or last shown (otherwise) within `days`."""

    days: Period
    by_start: bool = True

    @classmethod
    def parse(cls, arguments: Mapping[str, str]) -> Cohort | None:
        """Parse `started=2026-12-15..2026-12-21`, or `ended=…`. Raises: InvalidFilter."""
        used = [name for name in _EXCLUSIVE_FILTERS if arguments.get(name)]
        if "started" not in used and "ended" not in used:
            return None
        name, *conflicting = used
        if conflicting:
            raise InvalidFilter(
                _("“{}” cannot be combined with “{}”.").format(name, conflicting[0])
            )
        first, dots, last = arguments[name].partition("..")
        if not dots:  # A single day.
            last = first
        return cls(Period.parse(first, last), by_start=name == "started")

    def __str__(self) -> str:
        template = _("first shown {}") if self.by_start else _("last shown {}")
        if self.days.first == self.days.last:
            return template.format(day(self.days.first))
        return template.format(self.days)

    @property
    def arguments(self) -> dict[str, str]:
        """The query string that `parse` reads."""
        days = f"{self.days.first or ''}..{self.days.last or ''}"
        return {"started" if self.by_start else "ended": days}

    def narrow(self, query: AdQuery) -> AdQuery:
        """Return a query that lists only the ads of the cohort."""
        after = start_of(max(self.days.first or date.min, date(1970, 1, 1))) - timedelta.resolution
        if not self.by_start:
            bounds = Bounds(last_after=after, last_until=self.days.end)
            return replace(query, sort=AdSort.LAST_SHOWN, bounds=bounds)
        until = Period(last=self.days.last)
        return replace(query, sort=AdSort.FIRST_SHOWN, bounds=Bounds(after), period=until)


def count_cohort(connection: Connection, cohort: Cohort, query: AdQuery) -> int:
    """Return how many ads of a query's domain, format and advertiser are in a cohort."""
    advertiser_id = query.advertiser_id or ALL_ADVERTISERS
    first_day, last_day = cohort.days.first or date.min, cohort.days.last or date.max
    count_ads = t"""
        SELECT CAST(
            coalesce(sum(CASE WHEN {cohort.by_start} THEN started ELSE ended END), 0) AS bigint
        )
        FROM ad_days
        WHERE domain = {query.domain.name} AND advertiser_id = {advertiser_id}
            AND day BETWEEN {first_day} AND {last_day}
            AND format = ANY(CAST({format_codes(query.format)} AS smallint[]))
    """
    count: int = run_sql(connection, count_ads).scalar_one()
    return count


def count_resumed(connection: Connection, cohort: Cohort, query: AdQuery) -> int:
    """Return how many ads have left a cohort of ended ads, because they were shown again."""
    if cohort.by_start:
        return 0
    advertiser_id = query.advertiser_id or ALL_ADVERTISERS
    first_day, last_day = cohort.days.first or date.min, cohort.days.last or date.max
    count_ads = t"""
        SELECT count(DISTINCT (advertiser_id, creative_id))
        FROM ad_pauses
        JOIN ads USING (domain, advertiser_id, creative_id)
        WHERE domain = {query.domain.name}
            -- The ad's last day before the pause is within the cohort's days.
            AND ad_pauses.first_day - 1 BETWEEN {first_day} AND {last_day}
            AND last_shown > {cohort.days.end}
            AND format = ANY(CAST({format_codes(query.format)} AS smallint[]))
            AND {advertiser_id} IN ('', advertiser_id)  -- An empty ID matches all advertisers.
    """
    count: int = run_sql(connection, count_ads).scalar_one()
    return count
