"""The words for a period's two numbers, and the one remark that follows where they would mislead.

`comparison` has the rule for the numbers. Every figure in a remark can be recounted on the chart.
"""

from collections.abc import Mapping
from datetime import date, timedelta
from typing import NamedTuple

from babel.dates import format_date
from babel.lists import format_list

from ppcfetch.activity.comparison import (
    Comparison,
    is_count_outdated,
    is_whole_month,
    rounded,
    shifted_formats,
)
from ppcfetch.activity.levels import Activity, is_big_difference
from ppcfetch.activity.thresholds import MONTH, RUNNING, SETTLED, STRAY_SHARE, WEEK
from ppcfetch.archive.ad import AdFormat
from ppcfetch.words import LOCALE, _, day_in_words, days_in_words, number
from ppcfetch.words import day as format_day

LATE_ADS_NOTE = _("Google lists new ads late, so the counts of the last 14 days may still rise.")

_DAY = timedelta(days=1)
_FORMAT_WENT = {
    AdFormat.TEXT: _("text ads went from {} to {}"),
    AdFormat.IMAGE: _("image ads went from {} to {}"),
    AdFormat.VIDEO: _("video ads went from {} to {}"),
    AdFormat.UNKNOWN: _("other ads went from {} to {}"),
}


class _Remark(NamedTuple):
    """What the two numbers do not say."""

    words: str = ""
    is_provisional: bool = False
    is_news: bool = False
    """Whether the words tell of a change within the period, which a replaced set is not."""
    began: int = 0
    """The new ads that the words have counted."""
    none_since: date | None = None
    """The day of the last showing, if the words say that no ad has run since."""

    def __str__(self) -> str:
        if not self.is_provisional:
            return self.words
        return _("{} (provisional)").format(self.words) if self.words else _("provisional")


def date_count(activity: Activity, first: date, last: date, today: date) -> str:
    """Return the words that date the count at a period's end, unless it is of the last two days."""
    counted_on = min(last, activity.checked_on)
    dated = "" if counted_on >= today - _DAY else _(" on {}").format(format_day(counted_on))
    return dated + (_(", when we last looked") if is_count_outdated(activity, first, last) else "")


def write_ads(ads: float | None) -> str:
    """Return a count or an average as a whole number, or as "under 1"."""
    if ads is None:
        return number(None)
    return _("under 1") if ads and not rounded(ads) else number(rounded(ads))


def describe_before(numbers: Comparison) -> str:
    """Return the second number of a period: "June: 20", "up from about 23" or "about 23 before"."""
    before, (start, end) = numbers.before, numbers.earlier
    if before is None:
        return ""
    if numbers.is_average:
        days = _("previous {} days").format((end - start).days + 1)
        is_month = is_whole_month(numbers.first, numbers.last)
        name = format_date(start, "MMMM", LOCALE) if is_month else days
        return f"{name}: {write_ads(before)}"
    about = _("about {}").format(write_ads(before)) if rounded(before) else write_ads(before)
    words = (_("{} before"), _("up from {}"), _("down from {}"))[numbers.direction]
    return words.format(about if before else _("none")) if before or numbers.ads else ""


def describe_count(numbers: Comparison) -> str:
    """Return the first number of a period: "22 running ads" or "At least 13 running ads"."""
    if not numbers.ads:
        return _("No running ads")
    words = _("{} running ad") if rounded(numbers.ads) <= 1 else _("{} running ads")
    count = words.format(write_ads(numbers.ads))
    return _("At least {}").format(count) if numbers.is_lower_bound else count


def describe_formats(activity: Activity, numbers: Comparison) -> str:
    """Return how the formats have shifted beneath two similar numbers, if they have."""
    shifts = [
        _FORMAT_WENT[name].format(*map(number, ads))
        for name, ads in shifted_formats(activity, numbers).items()
    ]
    return str(format_list(shifts, locale=LOCALE))


def remark_on(activity: Activity, numbers: Comparison, today: date) -> _Remark:
    """Return the one remark that a period's numbers need, which may be empty."""
    day, running = numbers.day, activity.running_on(numbers.day)
    if running is None or numbers.is_outdated:
        return _Remark()
    # Ads that ended just before a period's last day still count on that day.
    later = min(day + RUNNING * _DAY, activity.checked_on)
    if not running or (activity.running_on(later) == 0 and not activity.removals(day, later)):
        return _why_none(activity, numbers, today)
    since = numbers.earlier[0] if numbers.is_fall_by_removal else numbers.first
    removals = activity.removals(since, day)
    if numbers.is_fall_by_removal or is_big_difference(running + sum(removals.values()), running):
        return _count(_("{} left the archive {}"), removals, today)
    is_provisional = numbers.is_provisional and not numbers.is_lower_bound
    return _explain_peak(activity, numbers, today)._replace(is_provisional=is_provisional)


def _why_none(activity: Activity, numbers: Comparison, today: date) -> _Remark:
    """Return when the last ads ended, or left the archive, before the end of a period."""
    day = numbers.day
    endings = activity.ended_between(activity.first_day, day)
    shown = [ended for ended in (*endings, activity.last_shown_on) if ended and ended <= day]
    last_shown = max(shown, default=date.min)
    removals = activity.removals(last_shown, day)
    if removals and (not shown or _is_emptied(activity, last_shown, sum(removals.values()))):
        latest = max(removals)
        return _count(_("{} left the archive {}"), {latest: removals[latest]}, today)
    if not shown:
        return _Remark()
    words = _("none since {}").format(day_in_words(last_shown, today))
    is_provisional = (activity.checked_on - last_shown).days < SETTLED
    return _Remark(words, is_provisional, last_shown >= numbers.first - _DAY, none_since=last_shown)


def _is_emptied(activity: Activity, last_shown: date, removed: int) -> bool:
    """Return whether removed ads were many, or were shown after all the others had ended."""
    running = activity.running_on(last_shown) or 0
    later = activity.totals[(last_shown - activity.first_day).days + RUNNING + 1 :]
    return is_big_difference(running, running - removed) or any(later[:1])


def _explain_peak(activity: Activity, numbers: Comparison, today: date) -> _Remark:
    """Return the ads that began or were replaced, if the chart ends far above its last weeks."""
    day, running = numbers.day, activity.running_on(numbers.day) or 0
    usual = numbers.ads if numbers.is_average else activity.average(day - MONTH * _DAY, day)
    if usual is None or running < usual or not is_big_difference(rounded(usual), running):
        return _Remark()
    began = _without_strays(activity.began_between(day - (WEEK - 1) * _DAY, day))
    ended = _without_strays(activity.just_ended(day))
    new = sum(began.values())
    replaced = min(new, sum(ended.values()))
    if 2 * replaced > new and is_big_difference(running, running - replaced):
        return _Remark(_("{} replaced {}").format(number(replaced), _when(ended, today)))
    is_untold = numbers.is_average or numbers.difference > numbers.direction == 0
    if is_untold and is_big_difference(running, max(running - new, 0)):
        return _count(_("{} began {}"), began, today)._replace(began=new)
    return _Remark()


def _without_strays(ads_by_day: Mapping[date, int]) -> Mapping[date, int]:
    """Return a batch of ads without the few that came days before or after the others."""
    least = STRAY_SHARE * max(ads_by_day.values(), default=0)
    busy = [day for day, ads in ads_by_day.items() if ads >= least]
    return {day: ads for day, ads in ads_by_day.items() if min(busy) <= day <= max(busy)}


def _count(words: str, ads_by_day: Mapping[date, int], today: date) -> _Remark:
    ads = number(sum(ads_by_day.values()))
    return _Remark(words.format(ads, _when(ads_by_day, today)), is_news=True)


def _when(ads_by_day: Mapping[date, int], today: date) -> str:
    return days_in_words(min(ads_by_day), max(ads_by_day), today)
