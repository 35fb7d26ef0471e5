"""Read the numbers of running ads that the rows of a list have for a period.

An analyst's weekly table says that Oak went from 45 running ads to 21. Both numbers are those of
Oak's chart, and the end of one week is the start of the next.
"""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.ad_volume.activity import Activity, rounded
from ppcfetch.ad_volume.comparison import baseline_period, compare_with_start
from ppcfetch.ad_volume.comparison_sentences import explain_high_count, remark_on
from ppcfetch.ad_volume.minimums import is_count_minimum
from ppcfetch.ad_volume.store import read_each_activity
from ppcfetch.days import ARCHIVE_LAG, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reports.period import ReportPeriod


class PeriodCounts(NamedTuple):
    """A domain's running ads in a period. None means unknown."""

    average_running_ads: int | None = None
    average_running_ads_before: int | None = None
    running_ads_at_start: int | None = None
    is_start_minimum: bool | None = None
    running_ads_at_end: int | None = None
    is_end_minimum: bool | None = None
    running_ads_remark: str | None = None
    """Why a count is unusually high or low: "22 replaced on 3 May", or "none since 3 May"."""
    counted_on: date | None = None
    """The day of `running_ads_at_end`."""


def read_period_counts(
    connection: Connection, domains: Sequence[DomainName], period: ReportPeriod, *, is_over: bool
) -> Mapping[str, PeriodCounts]:
    """Return the counts of each domain whose ads have been counted, by name."""
    earlier = baseline_period(period.first, period.last, is_over=is_over)
    today = archive_today()
    counts = {}
    for domain, activity in read_each_activity(connection, domains):
        # If the last days are unknown, take the last known one, but never one before the period.
        end = max(period.first, min(period.last, activity.known_until or today))
        at_start, is_start_minimum = _count_on(activity, period.day_before)
        at_end, is_end_minimum = _count_on(activity, end)
        remark = ""
        if at_end is not None and _may_have_fallen(activity, at_start, end):
            comparison = compare_with_start(activity, period.first, end)
            remark = str(remark_on(activity, comparison, today))
        if at_end and not remark:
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
            counted_on=None if at_end is None else end,
        )
    return counts


def _may_have_fallen(activity: Activity, at_start: int | None, end: date) -> bool:
    """Return whether a count may have fallen. This spares most domains the slower `remark_on`."""
    at_end = activity.running_on(end) or 0
    # Ads that have just stopped still count for three days.
    return at_end < (at_start or 0) or not at_end or not activity.running_on(end + ARCHIVE_LAG)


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
