"""The period that a list's overview and its offers are about."""

from collections.abc import Mapping
from datetime import date
from zoneinfo import ZoneInfo

from ppcfetch.days import archive_today, today_in
from ppcfetch.errors import InvalidFilter, NotAllowedNow
from ppcfetch.reporting.messages.rhythm import is_time_zone
from ppcfetch.reporting.reports.period import Period
from ppcfetch.words import _, day
from web.http.visitor import require_user


def named_periods(reader_today: date | None = None) -> Mapping[str, Period]:
    """Return the periods that have a link, the default first.

    The months are those of the reader's own date; by default, of the archive's.
    """
    today = archive_today()
    own = reader_today or today
    periods = {_("Last 30 days"): Period.until(today)}
    if own.replace(day=1) <= today:
        is_same_month = own.month == today.month
        periods[_("This month")] = Period.month_until(today if is_same_month else own)
    return {**periods, _("Last month"): Period.month_before(own)}


def readers_date() -> date:
    """Return today's date in the time zone of the person who is signed in."""
    zone = require_user().time_zone
    return today_in(ZoneInfo(zone if is_time_zone(zone) else "UTC"))


def is_over(period: Period) -> bool:
    """Return whether a period is over for the person who is signed in."""
    return period.is_over(readers_date(), archive_today())


def period_of(first: object, last: object) -> Period:
    """Return the period from one day to another; by default 30 days, or those up to today.

    Raises: InvalidFilter.
    """
    today = archive_today()
    try:
        end = Period.parse(str(last or today), str(last or today), today).last
        return Period.parse(str(first), str(last or end), today) if first else Period.until(end)
    except NotAllowedNow as refusal:
        raise InvalidFilter(str(refusal)) from None


def describe_early_end(asked: str | None, period: Period) -> str:
    """Return why a period ends a day before the one that was asked for; else nothing."""
    sentence = _("The period ends on {}, which is still today in the archive’s Pacific time.")
    return sentence.format(day(period.last)) if asked == str(period.after) else ""
