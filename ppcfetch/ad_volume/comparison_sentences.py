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

from babel.dates import format_date
from babel.lists import format_list

from ppcfetch.ad_volume.activity import Activity, is_big_difference, rounded
from ppcfetch.ad_volume.comparison import Comparison, is_whole_month, shifted_formats
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, LAG_DAYS, MONTH, STRAY_SHARE, WEEK
from ppcfetch.archive.ad import AdFormat
from ppcfetch.formatting import LOCALE, _, day_in_words, days_in_words, number
from ppcfetch.formatting import day as format_day

LATE_ADS_NOTE = _("Google lists new ads late, so the counts of the last 14 days may still rise.")

_DAY = timedelta(days=1)
_FORMAT_CHANGE_TEMPLATES = {
    AdFormat.TEXT: _("text ads went from {} to {}"),
    AdFormat.IMAGE: _("image ads went from {} to {}"),
    AdFormat.VIDEO: _("video ads went from {} to {}"),
    AdFormat.UNKNOWN: _("other ads went from {} to {}"),
}


class _Remark(NamedTuple):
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
        return _("{} (provisional)").format(self.words) if self.words else _("provisional")


def count_date_suffix(comparison: Comparison, today: date) -> str:
    """Return the suffix " on <date>" for a period's final count.

    The date is omitted for today, and for yesterday unless it limits the claim that no ad ran. An
    outdated count adds ", when we last looked".
    """
    undated_from = today - _DAY if comparison.ads else today
    suffix = (
        "" if comparison.day >= undated_from else _(" on {}").format(format_day(comparison.day))
    )
    return suffix + (_(", when we last looked") if comparison.is_outdated else "")


def format_ad_count(ads: float | None) -> str:
    """Format a count or an average of ads as an integer, or as "under 1"."""
    if ads is None:
        return number(None)
    return _("under 1") if ads and not rounded(ads) else number(rounded(ads))


def describe_before(comparison: Comparison) -> str:
    """Describe the previous period: "June: 20", "up from about 23" or "about 23 before"."""
    before, (start, end) = comparison.before, comparison.earlier
    if before is None:
        return ""
    figure = format_ad_count(before)
    if comparison.is_before_lower_bound:
        if not rounded(before):
            return ""
        figure = _("at least {}").format(figure)
    elif rounded(before) and not (comparison.is_average or comparison.is_with_start):
        figure = _("about {}").format(figure)
    if comparison.is_average:
        days_label = _("previous {} days").format((end - start).days + 1)
        is_month = is_whole_month(comparison.first, comparison.last)
        label = format_date(start, "MMMM", LOCALE) if is_month else days_label
        return f"{label}: {figure}"
    if not (before or comparison.ads):
        return ""
    templates = {0: _("{} before"), 1: _("up from {}"), -1: _("down from {}")}
    if not before:
        figure = _("none")
    if comparison.is_with_start:
        templates[0] = "{}"
        figure = _("{} on {}").format(figure, format_day(start))
    return templates[comparison.direction].format(figure)


def describe_count(comparison: Comparison) -> str:
    """Describe the period itself: "22 running ads" or "At least 13 running ads"."""
    if not comparison.ads:
        return _("No known running ads") if comparison.is_lower_bound else _("No running ads")
    template = _("{} running ad") if rounded(comparison.ads) <= 1 else _("{} running ads")
    count = template.format(format_ad_count(comparison.ads))
    return _("At least {}").format(count) if comparison.is_lower_bound else count


def describe_formats(activity: Activity, comparison: Comparison) -> str:
    """Describe big shifts that similar totals hide, such as "video ads went from 2 to 12"."""
    shifts = [
        _FORMAT_CHANGE_TEMPLATES[ad_format].format(*map(number, counts))
        for ad_format, counts in shifted_formats(activity, comparison).items()
    ]
    return str(format_list(shifts, locale=LOCALE))


def remark_on(activity: Activity, comparison: Comparison, today: date) -> _Remark:
    """Return the remark for a comparison: why no ads run, else a big removal, else a peak."""
    day, running = comparison.day, activity.running_on(comparison.day)
    if running is None or comparison.is_outdated or not activity.completeness.covers(day, day):
        return _Remark()
    # Ads that ended just before a period's last day still count on that day.
    lag_end = min(day + LAG_DAYS * _DAY, activity.checked_on)
    if not running or (activity.running_on(lag_end) == 0 and not activity.removals(day, lag_end)):
        may_have_run = activity.is_undercounted(day, day)
        return _Remark() if may_have_run else _explain_no_ads(activity, comparison, today)
    since = comparison.earlier[0] if comparison.is_fall_by_removal else comparison.first
    removals = activity.removals(since, day)
    is_big_removal = is_big_difference(running + sum(removals.values()), running)
    if comparison.is_fall_by_removal or is_big_removal:
        return _remark_with_total(_("{} left the archive {}"), removals, today)
    is_provisional = comparison.is_provisional and not comparison.is_lower_bound
    remark = _explain_peak(activity, comparison, today)
    if not remark.words and comparison.is_with_start and comparison.before:
        remark = _Remark(explain_high_count(activity, comparison.earlier[0], today))
    return remark._replace(is_provisional=is_provisional)


def explain_high_count(activity: Activity, day: date, today: date) -> str:
    """Return "22 replaced on 3 May" if replaced ads make a day's count unusually high, else ""."""
    if not activity.completeness.covers(day, day):
        return ""
    if not _is_peak(activity, day, activity.average(day - MONTH * _DAY, day)):
        return ""
    return _describe_replaced(activity, day, today)


def _explain_no_ads(activity: Activity, comparison: Comparison, today: date) -> _Remark:
    """Return a remark on when the last ads ended or were removed, up to the period's end."""
    day = comparison.day
    endings = activity.ended_between(activity.first_day, day)
    last_showings = [
        ended for ended in (*endings, activity.last_shown_on) if ended and ended <= day
    ]
    last_shown = max(last_showings, default=date.min)
    removals = activity.removals(last_shown, day)
    if removals and (
        not last_showings or _is_emptied_by_removal(activity, last_shown, sum(removals.values()))
    ):
        latest = max(removals)
        return _remark_with_total(_("{} left the archive {}"), {latest: removals[latest]}, today)
    if not last_showings:
        return _Remark()
    words = _("none since {}").format(day_in_words(last_shown, today))
    is_provisional = (activity.checked_on - last_shown).days < CONFIRM_DAYS
    return _Remark(words, is_provisional, none_since=last_shown)


def _is_emptied_by_removal(activity: Activity, last_shown: date, removed: int) -> bool:
    """Return whether removed ads were many, or were shown after all the others had ended."""
    running = activity.running_on(last_shown) or 0
    counts_after_lag = activity.totals[(last_shown - activity.first_day).days + LAG_DAYS + 1 :]
    return is_big_difference(running, running - removed) or any(counts_after_lag[:1])


def _explain_peak(activity: Activity, comparison: Comparison, today: date) -> _Remark:
    """Attribute a final count far above the recent average to replaced or newly started ads."""
    day, running = comparison.day, activity.running_on(comparison.day) or 0
    average = comparison.ads if comparison.is_average else activity.average(day - MONTH * _DAY, day)
    if not _is_peak(activity, day, average):
        return _Remark()
    if replaced := _describe_replaced(activity, day, today):
        return _Remark(replaced)
    began = _began_in_week_until(activity, day)
    new_count = sum(began.values())
    # The rise is hidden by an average, or if a count far above the baseline lacks its "up from".
    is_unlabelled_rise = comparison.difference > 0 and comparison.direction == 0
    is_rise_hidden = comparison.is_average or is_unlabelled_rise
    if is_rise_hidden and is_big_difference(running, max(running - new_count, 0)):
        return _remark_with_total(_("{} began {}"), began, today)._replace(began=new_count)
    return _Remark()


def _is_peak(activity: Activity, day: date, average: float | None) -> bool:
    running = activity.running_on(day) or 0
    if average is None or running < average:
        return False
    return is_big_difference(rounded(average), running)


def _describe_replaced(activity: Activity, day: date, today: date) -> str:
    """Say how many ads were replaced, if they and their replacements overlap in a day's count."""
    running = activity.running_on(day) or 0
    ended = _trim_outlying_days(activity.just_ended(day))
    new_count = sum(_began_in_week_until(activity, day).values())
    replaced = min(new_count, sum(ended.values()))
    if 2 * replaced > new_count and is_big_difference(running, running - replaced):
        return _("{} replaced {}").format(number(replaced), _format_date_range(ended, today))
    return ""


def _began_in_week_until(activity: Activity, day: date) -> Mapping[date, int]:
    return _trim_outlying_days(activity.began_between(day - (WEEK - 1) * _DAY, day))


def _trim_outlying_days(ads_by_day: Mapping[date, int]) -> Mapping[date, int]:
    """Return a batch of ads without the few that came days before or after the others."""
    min_ads = STRAY_SHARE * max(ads_by_day.values(), default=0)
    busy_days = [day for day, ads in ads_by_day.items() if ads >= min_ads]
    return {day: ads for day, ads in ads_by_day.items() if min(busy_days) <= day <= max(busy_days)}


def _remark_with_total(template: str, ads_by_day: Mapping[date, int], today: date) -> _Remark:
    total = number(sum(ads_by_day.values()))
    return _Remark(template.format(total, _format_date_range(ads_by_day, today)))


def _format_date_range(ads_by_day: Mapping[date, int], today: date) -> str:
    return days_in_words(min(ads_by_day), max(ads_by_day), today)
