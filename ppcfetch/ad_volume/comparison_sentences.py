"""Describe a domain's running ads in a period, for pages and e-mails.

A `Comparison` has two numbers: the period's ("22 running ads") and the previous period's ("up from
about 12"). Where these alone would mislead, one remark follows, such as "10 replaced on 3 May".
Readers can verify every figure of a remark on the chart of running ads.

An ad counts as running until `LAG_DAYS` days after its last showing. A *removed* ad is one that
disappeared from Google's archive while it was running.
"""

from collections.abc import Mapping
from datetime import date, timedelta
from typing import NamedTuple

from babel.lists import format_list

from ppcfetch.ad_volume.activity import Activity, is_big_difference, rounded
from ppcfetch.ad_volume.comparison import Comparison, is_whole_month, shifted_formats
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, LAG_DAYS, MONTH, STRAY_SHARE, WEEK
from ppcfetch.archive.ad import AdFormat
from ppcfetch.formatting import LOCALE, _, day_in_pattern, day_in_words, days_in_words, number
from ppcfetch.formatting import day as format_day

LATE_ADS_NOTE = _("Google lists new ads late, so the counts of the last 14 days may still rise.")

_DAY = timedelta(days=1)
_FORMAT_CHANGE_TEMPLATES = {
    AdFormat.TEXT: _("text ads went from {} to {}"),
    AdFormat.IMAGE: _("image ads went from {} to {}"),
    AdFormat.VIDEO: _("video ads went from {} to {}"),
    AdFormat.UNKNOWN: _("other ads went from {} to {}"),
}


class Remark(NamedTuple):
    """A note that keeps a comparison from misleading. Empty if none is needed."""

    words: str = ""
    is_provisional: bool = False
    """Whether ads that the archive lists late may still undo the drop."""
    began: int = 0
    """The number of new ads that the remark mentions."""
    none_since: date | None = None
    """The day of the last showing, if the remark says that no ad has run since."""

    def __str__(self) -> str:
        if not self.is_provisional:
            return self.words
        if not self.words:
            return _("provisional")
        return _("{} (provisional)").format(self.words)


def count_date_suffix(comparison: Comparison, today: date) -> str:
    """Return a suffix such as " on 3 May" for a period's final count, unless that is current."""
    # Yesterday's count passes as current. But "no running ads" needs its date even then, because
    # ads may have started today.
    current_from = today
    if comparison.ads:
        current_from = today - _DAY

    suffix = ""
    if comparison.day < current_from:
        suffix += _(" on {}").format(format_day(comparison.day))
    if comparison.is_outdated:
        suffix += _(", when we last looked")
    return suffix


def format_ad_count(ads: float | None) -> str:
    """Format a count or an average of ads as an integer, or as "under 1"."""
    if ads is None:
        return number(None)
    if ads and not rounded(ads):
        return _("under 1")
    return number(rounded(ads))


def describe_before(comparison: Comparison) -> str:
    """Describe the previous period: "June: 20", "up from about 23" or "about 23 before"."""
    before = comparison.before
    if before is None:
        return ""
    if comparison.is_baseline_lower_bound and not rounded(before):
        return ""  # "At least 0" says nothing.

    figure = format_ad_count(before)
    if comparison.is_baseline_lower_bound:
        figure = _("at least {}").format(figure)
    if comparison.is_average:
        return f"{_name_previous_period(comparison)}: {figure}"

    if not before:
        if not comparison.ads:
            return ""  # There were no ads then, and there are none now.
        figure = _("none")
    if comparison.is_baseline_one_day:
        figure = _("{} on {}").format(figure, format_day(comparison.earlier[0]))
    elif rounded(before) and not comparison.is_baseline_lower_bound:
        figure = _("about {}").format(figure)  # It is an average, and not yet qualified.

    if comparison.direction > 0:
        return _("up from {}").format(figure)
    if comparison.direction < 0:
        return _("down from {}").format(figure)
    if comparison.is_baseline_one_day:
        return figure
    return _("{} before").format(figure)


def _name_previous_period(comparison: Comparison) -> str:
    """Return a month's name, such as "June", or else "previous 30 days"."""
    first, last = comparison.earlier
    if is_whole_month(comparison.first, comparison.last):
        return day_in_pattern(first, "MMMM")
    return _("previous {} days").format((last - first).days + 1)


def describe_count(comparison: Comparison) -> str:
    """Describe the period itself: "22 running ads" or "At least 13 running ads"."""
    if not comparison.ads:
        if comparison.is_lower_bound:
            return _("No known running ads")
        return _("No running ads")

    template = _("{} running ad") if rounded(comparison.ads) <= 1 else _("{} running ads")
    count = template.format(format_ad_count(comparison.ads))
    if comparison.is_lower_bound:
        return _("At least {}").format(count)
    return count


def describe_formats(activity: Activity, comparison: Comparison) -> str:
    """Describe big shifts that similar totals hide, such as "video ads went from 2 to 12"."""
    shifts = []
    for ad_format, (before, after) in shifted_formats(activity, comparison).items():
        shifts.append(_FORMAT_CHANGE_TEMPLATES[ad_format].format(number(before), number(after)))
    return str(format_list(shifts, locale=LOCALE))


def remark_on(activity: Activity, comparison: Comparison, today: date) -> Remark:
    """Return the remark for a comparison: why no ads run, else a big removal, else a peak."""
    day = comparison.day
    running = activity.running_on(day)
    if running is None or comparison.is_outdated or not activity.completeness.covers(day, day):
        return Remark()

    if not running or _have_all_just_ended(activity, day):
        if activity.is_undercounted(day, day):
            return Remark()  # Rarely shown ads, which the count lacks, may have run.
        return _explain_no_ads(activity, comparison, today)

    earlier_first = comparison.earlier[0]
    if comparison.is_fall_by_removal:
        return _describe_removals(activity.removals(earlier_first, day), today)
    removals = activity.removals(comparison.first, day)
    if is_big_difference(running + sum(removals.values()), running):
        return _describe_removals(removals, today)

    remark = _explain_peak(activity, comparison, today)
    if not remark.words and comparison.is_baseline_one_day and comparison.before:
        # The day of the baseline may have been a peak too.
        remark = Remark(explain_high_count(activity, earlier_first, today))
    is_provisional = comparison.is_provisional and not comparison.is_lower_bound
    return remark._replace(is_provisional=is_provisional)


def _have_all_just_ended(activity: Activity, day: date) -> bool:
    """Return whether a day's count has only ads that have ended, but count for three more days."""
    lag_end = min(day + LAG_DAYS * _DAY, activity.checked_on)
    return activity.running_on(lag_end) == 0 and not activity.removals(day, lag_end)


def explain_high_count(activity: Activity, day: date, today: date) -> str:
    """Return "22 replaced on 3 May" if replaced ads make a day's count unusually high, else ""."""
    if not activity.completeness.covers(day, day):
        return ""
    if not _is_peak(activity, day, activity.average(day - MONTH * _DAY, day)):
        return ""
    return _describe_replaced(activity, day, today)


def _explain_no_ads(activity: Activity, comparison: Comparison, today: date) -> Remark:
    """Return a remark on when the last ads ended or were removed, up to the period's end."""
    day = comparison.day
    last_showings = list(activity.ended_between(activity.first_day, day))
    if activity.last_shown_on and activity.last_shown_on <= day:
        last_showings.append(activity.last_shown_on)
    last_shown = max(last_showings, default=date.min)

    removals = activity.removals(last_shown, day)
    if removals:
        removed = sum(removals.values())
        if not last_showings or _is_emptied_by_removal(activity, last_shown, removed):
            latest_day = max(removals)
            return _describe_removals({latest_day: removals[latest_day]}, today)
    if not last_showings:
        return Remark()

    words = _("none since {}").format(day_in_words(last_shown, today))
    is_provisional = (activity.checked_on - last_shown).days < CONFIRM_DAYS
    return Remark(words, is_provisional, none_since=last_shown)


def _is_emptied_by_removal(activity: Activity, last_shown: date, removed: int) -> bool:
    """Return whether removed ads were many, or were shown after all the others had ended."""
    running = activity.running_on(last_shown) or 0
    if is_big_difference(running, running - removed):
        return True
    # Ads that ended on `last_shown` leave the count four days later. Any ad that still counts
    # then must be one that ran on until it was removed.
    expired_on = last_shown + (LAG_DAYS + 1) * _DAY
    index = (expired_on - activity.first_day).days
    return index < len(activity.totals) and activity.totals[index] != 0


def _explain_peak(activity: Activity, comparison: Comparison, today: date) -> Remark:
    """Attribute a final count far above the recent average to replaced or newly started ads."""
    day = comparison.day
    average = comparison.ads
    if not comparison.is_average:
        average = activity.average(day - MONTH * _DAY, day)
    if not _is_peak(activity, day, average):
        return Remark()
    if replaced := _describe_replaced(activity, day, today):
        return Remark(replaced)

    # New ads need a remark only if the reader cannot see the rise: either the number is an average,
    # or it is far above the baseline without being described as "up from" it.
    is_unreported_rise = comparison.difference > 0 and comparison.direction == 0
    if not comparison.is_average and not is_unreported_rise:
        return Remark()

    running = activity.running_on(day) or 0
    began = _began_in_week_until(activity, day)
    new_count = sum(began.values())
    if not is_big_difference(running, max(running - new_count, 0)):
        return Remark()
    words = _("{} began {}").format(number(new_count), _format_date_range(began, today))
    return Remark(words, began=new_count)


def _is_peak(activity: Activity, day: date, average: float | None) -> bool:
    running = activity.running_on(day) or 0
    if average is None or running < average:
        return False
    return is_big_difference(rounded(average), running)


def _describe_replaced(activity: Activity, day: date, today: date) -> str:
    """Say how many ads were replaced, if they and their replacements overlap in a day's count."""
    running = activity.running_on(day) or 0
    ended = _trim_outlying_days(activity.just_ended(day))
    # The ads of a short sale are both new and ended, but have replaced nothing.
    began = sum(_began_in_week_until(activity, day).values())
    new_count = max(began - activity.came_and_went_by(day), 0)
    replaced = min(new_count, sum(ended.values()))
    are_mostly_replacements = replaced > new_count / 2
    if are_mostly_replacements and is_big_difference(running, running - replaced):
        return _("{} replaced {}").format(number(replaced), _format_date_range(ended, today))
    return ""


def _began_in_week_until(activity: Activity, day: date) -> Mapping[date, int]:
    return _trim_outlying_days(activity.started_by_day(day - (WEEK - 1) * _DAY, day))


def _trim_outlying_days(ads_by_day: Mapping[date, int]) -> Mapping[date, int]:
    """Return a batch of ads without the few that came days before or after the others."""
    if not ads_by_day:
        return {}
    min_ads = STRAY_SHARE * max(ads_by_day.values())
    busy_days = [day for day, ads in ads_by_day.items() if ads >= min_ads]
    first, last = min(busy_days), max(busy_days)
    return {day: ads for day, ads in ads_by_day.items() if first <= day <= last}


def _describe_removals(removals: Mapping[date, int], today: date) -> Remark:
    total = number(sum(removals.values()))
    return Remark(_("{} left the archive {}").format(total, _format_date_range(removals, today)))


def _format_date_range(ads_by_day: Mapping[date, int], today: date) -> str:
    return days_in_words(min(ads_by_day), max(ads_by_day), today)
