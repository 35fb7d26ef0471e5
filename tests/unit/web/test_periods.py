"""Months follow the reader's own date, which east of the archive is often a day ahead."""

from datetime import date

import pytest

from ppcfetch.days import archive_today
from ppcfetch.reports.period import ReportPeriod
from web.lists.periods import named_periods

DECEMBER = ReportPeriod(date(2030, 12, 1), date(2030, 12, 31))
MIDDLE = date(2030, 12, 14)


@pytest.mark.parametrize(
    ("period", "reader", "archive", "is_over"),
    [
        (DECEMBER, date(2030, 12, 31), date(2030, 12, 31), False),
        (DECEMBER, date(2031, 1, 1), date(2030, 12, 31), True),
        (DECEMBER, date(2030, 12, 31), date(2031, 1, 1), False),
        (ReportPeriod.until(MIDDLE), date(2030, 12, 15), MIDDLE, False),
        (ReportPeriod.month_until(MIDDLE), date(2030, 12, 15), MIDDLE, False),
        (ReportPeriod.until(MIDDLE), date(2030, 12, 15), date(2030, 12, 15), True),
        (ReportPeriod(date(2030, 12, 8), MIDDLE), date(2030, 12, 15), MIDDLE, True),
    ],
)
def test_when_a_period_is_over(period, reader, archive, is_over):
    assert period.is_over(reader, archive) is is_over


def test_a_reader_whose_month_has_begun_gets_the_archives_month_as_last_month():
    this_month = archive_today().replace(day=1)
    first_of_next = date.fromordinal(this_month.toordinal() + 31).replace(day=1)

    periods = named_periods(first_of_next)

    assert list(periods) == ["Last 30 days", "Last month"]
    assert (periods["Last month"].first, periods["Last month"].after) == (this_month, first_of_next)


def test_a_reader_on_the_archives_date_gets_this_month_too():
    today = archive_today()

    periods = named_periods(today)

    assert periods["This month"] == ReportPeriod(today.replace(day=1), today)
    assert periods["Last month"].after == today.replace(day=1)
