"""Choose the date range that a domain list's overview and offers cover.

The ad archive counts days in Pacific time, so its "today" can differ from the user's.
"""

from collections.abc import Mapping
from datetime import date
from enum import StrEnum
from zoneinfo import ZoneInfo

from flask import request

from ppcfetch.days import archive_today, today_in
from ppcfetch.errors import InvalidFilter, NotAllowedNow
from ppcfetch.formatting import _, day
from ppcfetch.notifications.frequency import is_time_zone
from ppcfetch.reports.period import ReportPeriod
from web.http.visitor import current_user


class RollingPeriod(StrEnum):
    """A period that moves with the calendar, so that a script or a sheet can keep one URL."""

    LAST_WEEK = "last-week"
    LAST_MONTH = "last-month"


def named_periods(reader_today: date | None = None) -> Mapping[str, ReportPeriod]:
    """Return the preset periods by link text, the default first.

    Months are relative to `reader_today`, the user's local date, or else to the archive's date.
    """
    today = archive_today()
    local_today = reader_today or today
    periods = {_("Last 30 days"): ReportPeriod.until(today)}
    # Omit "This month" if the user's month has not begun in Pacific time yet.
    if local_today.replace(day=1) <= today:
        is_same_month = local_today.month == today.month
        periods[_("This month")] = ReportPeriod.month_until(today if is_same_month else local_today)
    return {**periods, _("Last month"): ReportPeriod.month_before(local_today)}


def user_local_date() -> date:
    """Return today's date in the signed-in user's time zone, or else in UTC."""
    user = current_user()
    zone = user.time_zone if user else "UTC"
    return today_in(ZoneInfo(zone if is_time_zone(zone) else "UTC"))


def is_over(period: ReportPeriod) -> bool:
    """Return whether a period has ended in the signed-in user's time zone."""
    return period.is_over(user_local_date(), archive_today())


def parse_period_in_url() -> ReportPeriod:
    """Parse the query parameters `from`, `to` and `period`. Raises: InvalidFilter."""
    query = request.args
    return parse_list_period(query.get("from"), query.get("to"), query.get("period"))


def parse_list_period(first: object, last: object, name: str | None = None) -> ReportPeriod:
    """Parse a period's first and last day, or else the `name` of a `RollingPeriod`.

    `last` defaults to today, and the length to 30 days. Raises: InvalidFilter.
    """
    today = archive_today()
    if name and (first or last):
        raise InvalidFilter(_("Give either “period”, or “from” and “to”, but not both."))
    if name == RollingPeriod.LAST_WEEK:
        return ReportPeriod.week_before(today)
    if name == RollingPeriod.LAST_MONTH:
        return ReportPeriod.month_before(today)
    if name:
        raise InvalidFilter(_("“period” must be “{}” or “{}”.").format(*RollingPeriod))
    try:
        if first:
            return ReportPeriod.parse(str(first), str(last or date.max), today)
        return ReportPeriod.parse_end(str(last or today), today)
    except NotAllowedNow as error:
        raise InvalidFilter(str(error)) from None


def describe_early_end(requested: str | None, period: ReportPeriod) -> str:
    """Explain why a period ends before the valid date that was `requested`; otherwise return ""."""
    if not requested or date.fromisoformat(requested) <= period.last:
        return ""
    sentence = _("The period ends on {}, which is still today in the archive’s Pacific time.")
    return sentence.format(day(period.last))
