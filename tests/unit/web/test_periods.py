"""The preset periods follow the reader's own date, whatever the archive's date is."""

from datetime import date, timedelta

import pytest

from ppcfetch.days import archive_today
from ppcfetch.reports.period import ReportPeriod
from web.lists.periods import named_periods


@pytest.mark.parametrize(
    ("today", "name", "days"),
    [
        ("2027-01-31", "Last week", "2027-01-18/2027-01-24"),
        ("2027-02-01", "Last week", "2027-01-25/2027-01-31"),
        ("2027-01-04", "Last week", "2026-12-28/2027-01-03"),
        ("2027-01-31", "Last month", "2026-12-01/2026-12-31"),
        ("2028-03-01", "Last month", "2028-02-01/2028-02-29"),
        ("2026-02-01", "This month", "2026-02-01/2026-02-01"),
        ("2027-02-01", "Last 30 days", "2027-01-03/2027-02-01"),
    ],
)
def test_the_days_of_a_preset_period(today, name, days):
    period = named_periods(date.fromisoformat(today))[name]

    assert f"{period.first}/{period.last}" == days


def test_this_month_is_not_offered_before_it_has_begun_in_the_archive():
    next_month = (archive_today().replace(day=1) + timedelta(days=31)).replace(day=1)

    assert "This month" in named_periods(next_month - timedelta(days=1))
    assert "This month" not in named_periods(next_month)


def test_a_period_is_over_on_the_readers_next_day():
    december = ReportPeriod(date(2030, 12, 1), date(2030, 12, 31))

    assert not december.is_over(date(2030, 12, 31))
    assert december.is_over(date(2031, 1, 1))
