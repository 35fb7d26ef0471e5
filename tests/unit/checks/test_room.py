"""Which checks may use a provider's remaining searches, as tables of examples."""

from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.checks.permits.hourly_limit import HourlyUsage
from ppcfetch.checks.permits.room import MAX_WAIT_FOR_HOUR, Need, Room
from ppcfetch.checks.permits.rule import PermitRequest, Urgency

NOW = datetime(2026, 11, 1, tzinfo=UTC)
FIRST, LOOK_UP, BACKGROUND = Urgency


def check(searches, requester="a", urgency=BACKGROUND, waited=timedelta(0), **facts):
    def need(job):
        request = PermitRequest(job, "7", requester, urgency, turn=job)
        return Need(request, searches, NOW - waited, **facts)

    return need


def begun(*arguments):
    return check(*arguments, has_begun=True)


def unknown(*arguments):
    return check(20, *arguments, is_known=False)


def allowed(checks, *, used=0, plan_left=250, per_hour=50):
    room = Room(NOW, HourlyUsage(per_hour, [(timedelta(minutes=1), used)]), plan_left, 250)
    return sorted(room.set_aside([need(job) for job, need in enumerate(checks)]))


@pytest.mark.parametrize("limit", ["hour", "plan"])
@pytest.mark.parametrize(
    ("free", "checks", "jobs"),
    [
        (40, [check(10)] * 5, [0, 1, 2, 3]),
        (20, [check(10)] * 5, [0, 1]),
        (19, [check(10)] * 5, [0]),
        (9, [check(10)] * 5, []),
        (12, [begun(4), check(9), check(7)], [0, 2]),
        (12, [check(9), begun(4)], [1]),
        (11, [begun(7, "a"), begun(6, "b"), check(1, "c")], [0, 1, 2]),
        (5, [begun(9), begun(8), check(1)], [1]),
        (5, [unknown(), unknown()], [0]),
        (5, [unknown("a"), unknown("a"), unknown("b")], [0, 2]),
        (25, [unknown(), unknown(), check(5)], [0, 2]),
        (5, [check(41), check(41)], [0]),
        (5, [check(40)], []),
        (40, [begun(500, "a"), check(7, "b"), check(7, "b"), check(7, "b")], [0, 1, 2]),
        (0, [begun(1), unknown("b")], []),
    ],
)
def test_a_check_starts_only_if_it_can_finish_or_waiting_cannot_help(limit, free, checks, jobs):
    if limit == "hour":
        assert allowed(checks, used=40 - free) == jobs
    else:
        assert allowed(checks, plan_left=free) == jobs


def test_a_check_that_exceeds_the_whole_plan_starts():
    assert allowed([check(250)], plan_left=100, per_hour=1000) == []
    assert allowed([check(251)], plan_left=100, per_hour=1000) == [0]


def test_first_pages_wait_only_while_there_is_no_room_at_all():
    checks = [begun(9, "a", LOOK_UP), check(9, "a", FIRST), check(9, "a", FIRST)]

    assert allowed(checks, used=48) == [1, 2]
    assert allowed(checks, used=50) == []


def test_a_small_look_up_goes_before_its_owner_s_large_one():
    assert allowed([begun(15, "a", LOOK_UP), check(2, "a", LOOK_UP)], used=40) == [1]


def test_a_wait_for_the_hour_ends_but_one_for_the_plan_does_not():
    overdue = [check(30, waited=MAX_WAIT_FOR_HOUR)]

    assert allowed([check(30, waited=MAX_WAIT_FOR_HOUR / 2)], used=20) == []
    assert allowed(overdue, used=20) == [0]
    assert allowed(overdue, plan_left=20) == []
