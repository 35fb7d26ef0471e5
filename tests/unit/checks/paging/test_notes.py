"""A delayed check misses no running ad only if each later pass catches up with the one before."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.notes import RequestTimes
from ppcfetch.checks.paging.passes import checkpoint_after
from tests.support.builders import NOON
from tests.unit.checks.paging.test_checkpoint import page

LATER = NOON + timedelta(minutes=30)
NEW_TOP = page([0, 1])


def full_last_page(total):
    return replace(page([2], more=False), is_full=True, total=TotalRange(total, total + 100))


@pytest.mark.parametrize(
    ("second_page", "has_caught_up"),
    [
        (page([2, 6]), True),
        (page([2], more=False), True),
        (full_last_page(200), True),
        (full_last_page(300), False),
        (page([], more=False), False),
        (page([None, None, 6]), False),
    ],
    ids=["far enough", "the end", "a full end", "a cut", "empty", "mostly undated"],
)
def test_a_later_pass_makes_up_for_a_delay_unless_it_has_a_gap(second_page, has_caught_up):
    walk = checkpoint_after(Checkpoint(), page([5, 6]), times=RequestTimes(NOON, NOON))
    walk = checkpoint_after(walk, page([7], more=False), times=RequestTimes(NOON, LATER))

    for reply in (NEW_TOP, second_page, NEW_TOP):
        if not walk.ended:
            walk = checkpoint_after(walk, reply, times=RequestTimes(LATER, LATER))

    assert walk.reading.may_lack_running_ads != has_caught_up
    assert walk.reading.top_read_at == (LATER if has_caught_up else NOON)


@pytest.mark.parametrize(("seconds", "is_delayed"), [(120, False), (121, True)])
def test_a_page_is_delayed_after_more_than_two_minutes(seconds, is_delayed):
    received_at = NOON + timedelta(seconds=seconds)

    walk = checkpoint_after(Checkpoint(), page([5, 6]), times=RequestTimes(NOON, NOON))
    walk = checkpoint_after(walk, page([7]), times=RequestTimes(NOON, received_at))

    assert (walk.reading.delayed_from is not None) == is_delayed
