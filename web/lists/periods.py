"""The period that a list's overview and its offers are about."""

from collections.abc import Mapping

from ppcfetch.days import archive_today
from ppcfetch.errors import InvalidFilter, NotAllowedNow
from ppcfetch.reporting.reports.period import Period
from ppcfetch.words import _, day


def named_periods() -> Mapping[str, Period]:
    """Return the periods that have a link, the default first."""
    today = archive_today()
    return {
        _("Last 30 days"): Period.until(today),
        _("This month"): Period.month_until(today),
        _("Last month"): Period.month_before(today),
    }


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
