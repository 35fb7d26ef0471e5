"""Read the numbers of running ads that the rows of a list have for a period.

An analyst's weekly table says that Oak went from 45 running ads to 21. Both numbers are those of
Oak's chart, and the end of one week is the start of the next.
"""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.ad_volume.activity import Activity, rounded
from ppcfetch.ad_volume.comparison import baseline_period
from ppcfetch.ad_volume.comparison_sentences import explain_high_count
from ppcfetch.ad_volume.minimums import is_count_minimum
from ppcfetch.ad_volume.store import read_each_activity
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reports.period import ReportPeriod


class PeriodCounts(NamedTuple):
    """A domain's running ads in a period, under the keys of a list's row. None means unknown."""

    average_running_ads: int | None = None
    average_running_ads_before: int | None = None
    running_ads_at_start: int | None = None
    is_start_minimum: bool | None = None
    running_ads_at_end: int | None = None
    is_end_minimum: bool | None = None
    running_ads_remark: str | None = None
    """Why the last count, or else the first, is unusually high: "22 replaced on 3 May"."""


def read_period_counts(
    connection: Connection, domains: Sequence[DomainName], period: ReportPeriod, *, is_over: bool
) -> Mapping[str, PeriodCounts]:
    """Return the counts of each domain whose ads have been counted, by name."""
    earlier = baseline_period(period.first, period.last, is_over=is_over)
    today = archive_today()
    counts = {}
    for domain, activity in read_each_activity(connection, domains):
        end = min(period.last, activity.known_until or period.last)
        at_start, is_start_minimum = _count_on(activity, period.day_before)
        at_end, is_end_minimum = _count_on(activity, end)
        remark = ""
        if at_end:
            remark = explain_high_count(activity, end, today)
        if at_start and not remark:
            remark = explain_high_count(activity, period.day_before, today)
        average_before = None
        if activity.completeness.covers(*earlier):
            average_before = _average(activity, *earlier)
        counts[domain] = PeriodCounts(
            average_running_ads=_average(activity, period.first, period.last),
            average_running_ads_before=average_before,
            running_ads_at_start=at_start,
            is_start_minimum=is_start_minimum,
            running_ads_at_end=at_end,
            is_end_minimum=is_end_minimum,
            running_ads_remark=remark or None,
        )
    return counts


def _count_on(activity: Activity, day: date) -> tuple[int | None, bool | None]:
    """Return the chart's number for a day and whether it is a minimum, or twice None."""
    if day > activity.checked_on or not activity.completeness.knows(day, day):
        return None, None
    ads = activity.running_on(day)
    if ads is None:
        return None, None
    return ads, is_count_minimum(activity, day)


def _average(activity: Activity, first: date, last: date) -> int | None:
    """Return a rounded average. If it lacks many rare ads, return None: no column warns of that."""
    if activity.is_undercounted(first, last):
        return None
    ads = activity.average(first, last)
    if ads is None:
        return None
    return rounded(ads)
