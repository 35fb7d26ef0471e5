"""The words that follow a count of running ads: its change, or what has happened instead.

A change compares two weekly medians. Those are no counts that a reader could check, so only the
rounded result is printed. Where the medians would mislead, the words count ads instead.
"No big change" is held against the count of the day before the period, which a reader can see.
"""

from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from typing import NamedTuple

from babel.lists import format_list

from ppcfetch.activity.levels import Activity, Change, is_big_difference
from ppcfetch.activity.thresholds import RUNNING, SETTLED, WEEK
from ppcfetch.words import LOCALE, _, day_in_words, days_in_words, number
from ppcfetch.words import day as format_day

_DAY = timedelta(days=1)
_STEP, _MOST_DOWN, _MOST_UP = 10, 90, 190
"""In per cent. A larger rise is told as a multiple."""
_BEHIND = 2 * _DAY
"""An ad that still counts has ended only if other ads were shown this much later."""


class _Remark(NamedTuple):
    """What is said about a count."""

    words: str = ""
    is_change: bool = False
    """Whether the words compare the period's end with its beginning."""
    is_steady: bool = False
    is_provisional: bool = False
    began: int = 0
    """The new ads that the words have counted."""
    direction: int = 0
    """1 if the words tell of a rise, -1 if of a fall, and otherwise 0."""

    @property
    def separator(self) -> str:
        """What stands between the count and the words."""
        return ", " if self.is_change else "; "


def is_count_outdated(activity: Activity, first: date, last: date) -> bool:
    """Return whether the last check is too old to say anything about a period."""
    return activity.checked_on < first or (last - activity.checked_on).days > SETTLED


def date_count(activity: Activity, first: date, last: date, today: date) -> str:
    """Return the words that date the count at a period's end, unless it is of the last two days."""
    counted_on = min(last, activity.checked_on)
    dated = "" if counted_on >= today - _DAY else _(" on {}").format(format_day(counted_on))
    return dated + (_(", when we last looked") if is_count_outdated(activity, first, last) else "")


def remark_on_count(activity: Activity, first: date, last: date, today: date) -> _Remark:
    """Return what to say about the count at the end of a period. That count must be known."""
    day = min(last, activity.checked_on)
    running = activity.running_on(day) or 0
    if not running:
        return _why_none(activity, first, day, today)
    removals = activity.removals(first - WEEK * _DAY, day)
    if is_big_difference(running + sum(removals.values()), running):
        return _removal(removals, today)
    if (change := activity.change(first, last)) is None:
        return _Remark()
    is_far = is_big_difference(running, change.after) or (not change.after and _is_big(change))
    if _have_all_ended(activity, day):
        return _last_week(activity, day, today)
    earlier = activity.running_on(first - _DAY)
    if is_far:
        week = _last_week(activity, day, today)
        # Ads that are replaced every few days keep the count above the level all the time.
        is_usual = earlier is not None and not is_big_difference(earlier, running)
        if week.direction or _is_big(change) or not is_usual:
            return week
    elif not _is_big(change) and earlier is not None:
        direction = _direction(earlier, running)
        if direction and direction == _direction(change.before, running):
            words = _("up from {}") if direction > 0 else _("down from {}")
            return _Remark(
                words.format(number(earlier) if earlier else _("none")),
                is_change=True,
                is_provisional=direction < 0 and (activity.checked_on - day).days < SETTLED,
                direction=direction,
            )
    if not _is_big(change):
        return _Remark(_("no big change"), is_change=True, is_steady=True)
    return _Remark(
        _rounded(change),
        is_change=True,
        is_provisional=change.is_provisional,
        direction=_direction(change.before, change.after),
    )


def describe_just_ended(activity: Activity, day: date) -> str:
    """Return a sentence if many of the ads that count on a day are known to have ended by then."""
    running = activity.running_on(day) or 0
    ended = _by_day(activity, activity.ended, day - RUNNING * _DAY, _known_until(activity, day))
    ads = min(sum(ended.values()), running)
    if not is_big_difference(running, running - ads):
        return ""
    words = _("The count includes {} that had just ended: an ad counts for {} more days.")
    return words.format(number(ads), RUNNING)


def _known_until(activity: Activity, day: date) -> date:
    """Return the last day, up to `day`, for which a last showing means that the ad has ended."""
    newest = activity.last_shown_on or activity.first_day
    return min(day, max(newest - _BEHIND, activity.checked_on - (RUNNING + 1) * _DAY))


def _have_all_ended(activity: Activity, day: date) -> bool:
    """Return whether later checks show that all ads which count on a past day had ended by then."""
    later = day + (RUNNING + 1) * _DAY
    is_empty = later <= activity.checked_on and activity.running_on(later) == 0
    return is_empty and not activity.removals(day, later)


def _direction(before: int, after: int) -> int:
    return (1 if after > before else -1) if is_big_difference(before, after) else 0


def _is_big(change: Change) -> bool:
    return is_big_difference(change.before, change.after)


def _rounded(change: Change) -> str:
    if not change.before:
        return _("up from none")
    percent = _STEP * int(100 * abs(change.difference) / change.before / _STEP + 0.5)
    if change.difference < 0:
        return _("down about {}%").format(min(percent, _MOST_DOWN))
    if percent <= _MOST_UP:
        return _("up about {}%").format(percent)
    return _("about {} times as many").format(number(int(change.after / change.before + 0.5)))


def _why_none(activity: Activity, first: date, day: date, today: date) -> _Remark:
    """Return when the last ads ended, or left the archive, before a day without running ads."""
    endings = _by_day(activity, activity.ended, activity.first_day, day)
    shown = [one for one in (*endings, activity.last_shown_on) if one and one <= day]
    last_shown = max(shown, default=date.min)
    removals = activity.removals(last_shown, day)
    if removals and (not shown or _is_emptied(activity, last_shown, sum(removals.values()))):
        latest = max(removals)
        return _removal({latest: removals[latest]}, today)
    if not shown:
        return _Remark(is_steady=True)
    age = (activity.checked_on - last_shown).days
    return _Remark(
        _("none since {}").format(day_in_words(last_shown, today)),
        is_steady=last_shown < first - WEEK * _DAY,
        is_provisional=age < SETTLED,
        direction=0 if last_shown < first - WEEK * _DAY else -1,
    )


def _is_emptied(activity: Activity, last_shown: date, removed: int) -> bool:
    """Return whether removed ads were many, or were shown after all the others had ended."""
    running = activity.running_on(last_shown) or 0
    later = activity.totals[(last_shown - activity.first_day).days + RUNNING + 1 :]
    return is_big_difference(running, running - removed) or any(later[:1])


def _removal(removals: Mapping[date, int], today: date) -> _Remark:
    days = days_in_words(min(removals), max(removals), today)
    return _Remark(_("{} left the archive {}").format(number(sum(removals.values())), days))


def _last_week(activity: Activity, day: date, today: date) -> _Remark:
    """Return the ads that began, resumed and ended in the week before a day, or on the day."""
    first = day - WEEK * _DAY
    starts = list(map(sum, zip(*activity.starts.values(), strict=True)))
    began = _by_day(activity, starts, first, day)
    resumed = _by_day(activity, activity.resumed, first, day)
    ended = _by_day(activity, activity.ended, first, _known_until(activity, day))
    counted = {_("{} began"): began, _("{} resumed"): resumed, _("{} ended"): ended}
    parts = [words.format(number(sum(ads.values()))) for words, ads in counted.items() if ads]
    if not parts:
        return _Remark()
    days = [*began, *resumed, *ended]
    lost, gained = sum(ended.values()), sum(began.values()) + sum(resumed.values())
    return _Remark(
        f"{format_list(parts, locale=LOCALE)} {days_in_words(min(days), max(days), today)}",
        is_provisional=lost > gained and (activity.checked_on - max(ended)).days < SETTLED,
        began=sum(began.values()),
        direction=_direction(lost, gained),
    )


def _by_day(
    activity: Activity, series: Sequence[int] | Mapping[int, int], first: date, last: date
) -> Mapping[date, int]:
    """Return the days of a series that have any ads, within some days."""
    start, end = ((one - activity.first_day).days for one in (first, last))
    indexed = series.items() if isinstance(series, Mapping) else enumerate(series)
    return {
        activity.first_day + index * _DAY: ads
        for index, ads in indexed
        if ads and start <= index <= end
    }
