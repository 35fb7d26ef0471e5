"""Choose the date range that a list's page, files and report cover, by the reader's own date.

On Monday morning in Sydney it is still Sunday in the ad archive, which counts days in Pacific time.
A user there who asks for last week still gets the week that ended yesterday.
"""

from collections.abc import Mapping
from datetime import date

from flask import request

from ppcfetch.days import RollingPeriod, archive_today, today_in, zone_named
from ppcfetch.errors import InvalidFilter, NotAllowedNow
from ppcfetch.formatting import _, day
from ppcfetch.infrastructure.database.user_zone import read_time_zone
from ppcfetch.reports.period import ReportPeriod
from web.http.visitor import current_user, services


def user_local_date() -> date:
    """Return today's date for the signed-in user or the API key's owner, or else in UTC."""
    user = current_user()
    return today_in(zone_named(user.time_zone if user else "UTC"))


def read_local_date(user_id: int) -> date:
    """Return today's date for any user, such as the owner of a secret URL, whoever opens it."""
    return today_in(services().catalogue.read(read_time_zone, user_id))


def named_periods(today: date) -> Mapping[str, ReportPeriod]:
    """Return the preset periods by link text, the default first."""
    periods = {
        _("Last 30 days"): ReportPeriod.until(today),
        _("Last week"): ReportPeriod.week_before(today),
        _("This month"): ReportPeriod.month_until(today),
        _("Last month"): ReportPeriod.month_before(today),
    }
    if today.replace(day=1) > archive_today():  # Nothing is known yet of the reader's month.
        del periods[_("This month")]
    return periods


def is_over(period: ReportPeriod) -> bool:
    """Return whether a period has ended for the signed-in user or the API key's owner."""
    return period.is_over(user_local_date())


def latest_day(today: date) -> date:
    """Return the last day that a period may have: the reader's `today`, or the archive's."""
    return max(today, archive_today())


def parse_period_in_url(today: date) -> ReportPeriod:
    """Parse the query parameters `from`, `to` and `period`. Raises: InvalidFilter."""
    query = request.args
    return parse_list_period(query.get("from"), query.get("to"), query.get("period"), today=today)


def parse_list_period(
    first: object, last: object, name: str | None = None, *, today: date
) -> ReportPeriod:
    """Parse a period's first and last day, or else the `name` of a `RollingPeriod`.

    `today` is the reader's date. `last` defaults to today, and the length to 30 days.
    Raises: InvalidFilter.
    """
    if name and (first or last):
        raise InvalidFilter(_("Give either “period”, or “from” and “to”, but not both."))
    if name and name not in RollingPeriod:
        raise InvalidFilter(_("“period” must be “{}” or “{}”.").format(*RollingPeriod))
    if name:
        return ReportPeriod(*RollingPeriod(name).days_on(today))
    try:
        if first:
            return ReportPeriod.parse(str(first), str(last or date.max), latest_day(today))
        return ReportPeriod.parse_end(str(last or today), latest_day(today))
    except NotAllowedNow as error:
        raise InvalidFilter(str(error)) from None


def parse_report_period(first: str, last: str) -> ReportPeriod:
    """Parse the two dates of the signed-in user's report. Raises: NotAllowedNow."""
    return ReportPeriod.parse(first, last, latest_day(user_local_date()))


def describe_early_end(requested: str | None, period: ReportPeriod) -> str:
    """Explain why a period ends before the valid date that was `requested`; otherwise return ""."""
    if not requested or date.fromisoformat(requested) <= period.last:
        return ""
    return _("The period ends on {}, because later days have not begun.").format(day(period.last))
