"""The rules of a provider's hourly limit, as tables of examples."""

from datetime import timedelta

import pytest

from ppcfetch.checks.permits.hourly_limit import WINDOW, HourlyUsage
from ppcfetch.checks.permits.rule import Urgency

MINUTE, NOW = timedelta(minutes=1), timedelta(0)
FIRST, LOOK_UP, BACKGROUND = Urgency


@pytest.mark.parametrize(
    ("limit", "background", "look_ups"),
    [(1, 1, 1), (4, 4, 4), (5, 4, 4), (20, 16, 18), (50, 40, 45), (200, 160, 195), (205, 165, 200)],
)
def test_less_urgent_work_stops_earlier(limit, background, look_ups):
    hour = HourlyUsage(limit)

    assert [hour.limit_for(urgency) for urgency in Urgency] == [limit, look_ups, background]


@pytest.mark.parametrize(
    ("searches", "urgency", "wait"),
    [
        (8, FIRST, NOW),
        (9, FIRST, 10 * MINUTE),
        (3, LOOK_UP, NOW),
        (4, LOOK_UP, 10 * MINUTE),
        (1, BACKGROUND, 10 * MINUTE),
        (10, BACKGROUND, 10 * MINUTE),
        (11, BACKGROUND, 50 * MINUTE),
        (40, BACKGROUND, 50 * MINUTE),
        (41, BACKGROUND, 10 * MINUTE + WINDOW),
    ],
)
def test_a_search_waits_until_enough_earlier_ones_are_an_hour_old(searches, urgency, wait):
    hour = HourlyUsage(50, [(10 * MINUTE, 12), (50 * MINUTE, 30)])

    assert hour.wait_for(searches, urgency) == wait
