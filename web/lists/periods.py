"""Choose the date range that a domain list's overview and offers cover.

The ad archive counts days in Pacific time, so its "today" can differ from the user's.
"""

from collections.abc import Mapping
from datetime import date
from zoneinfo import ZoneInfo

from ppcfetch.days import archive_today, today_in
from ppcfetch.errors import InvalidFilter, NotAllowedNow
from ppcfetch.formatting import _, day
from ppcfetch.notifications.frequency import is_time_zone
from ppcfetch.reports.period import ReportPeriod
from web.http.visitor import require_user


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
    """Return today's date in the signed-in user's time zone."""
    zone = require_user().time_zone
    return today_in(ZoneInfo(zone if is_time_zone(zone) else "UTC"))


def is_over(period: ReportPeriod) -> bool:
    """Return whether a period has ended in the signed-in user's time zone."""
    return period.is_over(user_local_date(), archive_today())


def parse_list_period(first: object, last: object) -> ReportPeriod:
    """Parse a period's first and last day. `last` defaults to today, and the length to 30 days.

    Raises: InvalidFilter.
    """
    today = archive_today()
    try:
        # Validate the last day on its own, by parsing it as a period of one day.
        end = ReportPeriod.parse(str(last or today), str(last or today), today).last
        if not first:
            return ReportPeriod.until(end)
        return ReportPeriod.parse(str(first), str(last or end), today)
    except NotAllowedNow as error:
        raise InvalidFilter(str(error)) from None


def describe_early_end(requested: str | None, period: ReportPeriod) -> str:
    """Explain why a period ends one day before the `requested` date; otherwise return ""."""
    sentence = _("The period ends on {}, which is still today in the archive’s Pacific time.")
    return sentence.format(day(period.last)) if requested == str(period.after) else ""
