"""What earlier releases offered about the words beside a count of running ads."""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import NamedTuple

from ppcfetch.activity.change_words import (
    count_date_suffix,
    describe_before,
    describe_count,
    describe_formats,
    remark_on,
)
from ppcfetch.activity.comparison import compare
from ppcfetch.activity.levels import Activity, is_big_difference
from ppcfetch.activity.thresholds import LAG_DAYS
from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.reporting.reports.facts import Facts
from ppcfetch.words import _, isolate_bidi, plural


class _Remark(NamedTuple):
    words: str
    is_change: bool
    is_steady: bool
    is_provisional: bool
    began: int
    direction: int

    @property
    def separator(self) -> str:
        return ", " if self.is_change else "; "


def remark_on_count(activity: Activity, first: date, last: date, today: date) -> _Remark:
    """Return what to say about the count at the end of a period: a remark, or its change."""
    numbers = compare(activity, first, last)
    remark = remark_on(activity, numbers, today)
    change = "" if remark.words else describe_before(numbers)
    is_steady = numbers.is_level and not remark.is_news
    is_provisional = remark.is_provisional or (numbers.is_lower_bound and numbers.is_provisional)
    figures = is_provisional, remark.began, numbers.direction
    return _Remark(remark.words or change, bool(change), is_steady, *figures)


def describe_just_ended(activity: Activity, day: date) -> str:
    """Return a sentence if many of the ads that count on a day are known to have ended by then."""
    running = activity.running_on(day) or 0
    ads = min(sum(activity.just_ended(day).values()), running)
    words = (
        f"The count includes {ads:,} that had just ended: an ad counts for {LAG_DAYS} more days."
    )
    return words if is_big_difference(running, running - ads) else ""


def sum_up_rivals(rivals: Sequence[Facts]) -> str:
    """Return one sentence about those rivals that have figures for the period, if any has.

    Running ads are not added up: ads are often replaced as a month ends, and both sets count.
    """
    known = [rival for rival in rivals if rival.running_ads is not None and not rival.is_outdated]
    if not known:
        return ""
    days = known[0].period.first, known[0].period.last
    started = sum(sum(rival.activity.started(*days).values()) for rival in known)
    return _("{} had {} in the period.").format(
        plural(len(known), "{} rival", "Together, {} rivals"),
        plural(started, "{} new ad", "{} new ads") if started else _("no new ads"),
    )


def tell_difference(name: str, activity: Activity, last: date, today: date) -> str:
    """Return the numbers of the 30 days up to `last` as a sentence, if they differ much."""
    first = last - ACTIVE_PERIOD + timedelta(days=1)
    numbers = compare(activity, first, last)
    if formats := describe_formats(activity, numbers):
        return _("At {}, {}.").format(isolate_bidi(name), formats)
    if not numbers.difference:
        return ""
    dated, remark = (
        count_date_suffix(activity, first, last, today),
        remark_on(activity, numbers, today),
    )
    before = (", {}" if numbers.direction else " ({})").format(describe_before(numbers))
    figures = describe_count(numbers).lower() + dated + before + (str(remark) and f"; {remark}")
    return (_("{} had {}.") if dated else _("{} has {}.")).format(isolate_bidi(name), figures)
