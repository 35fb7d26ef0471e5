"""The rules of a provider's hourly limit, as tables of examples."""

from datetime import timedelta

import pytest

from ppcfetch.checks.permits.hourly_limit import WINDOW, HourlyUsage
from ppcfetch.checks.permits.rule import PermitRequest, Urgency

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


@pytest.mark.parametrize(
    ("used", "requesters", "urgency", "allowed_jobs"),
    [
        (0, "aaaaa", BACKGROUND, [0, 1, 2, 3]),
        (20, "aaaaa", BACKGROUND, [0, 1]),
        (21, "aaaaa", BACKGROUND, [0]),
        (39, "aaaaa", BACKGROUND, [0]),
        (40, "aaaaa", BACKGROUND, []),
        (0, "aaabb", BACKGROUND, [0, 1, 3, 4]),
        (39, "aaabb", BACKGROUND, [0, 3]),
        (44, "aa", LOOK_UP, [0]),
        (49, "aa", FIRST, [0, 1]),
        (50, "aa", FIRST, []),
    ],
)
def test_jobs_run_side_by_side_only_if_all_can_finish(used, requesters, urgency, allowed_jobs):
    hour = HourlyUsage(50, [(MINUTE, used)])
    requests = [PermitRequest(job, "7", name, urgency, job) for job, name in enumerate(requesters)]

    allowed = hour.allowed_requests(requests, max_searches=dict.fromkeys(range(5), 10))

    assert [request.job for request in allowed] == allowed_jobs
