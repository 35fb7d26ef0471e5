"""A check follows the ads that move to the top of the list, unless it cannot catch up with them."""

from datetime import timedelta
from math import ceil
from random import Random

import pytest

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.passes import MAX_EXTRA_PASSES, checkpoint_after
from tests.support.builders import NOON, a_page, an_ad
from tests.support.stage import Stage


class BusyArchive:
    """After every 12 pages, shows `moved` random ads again, out of the `running` ones."""

    def __init__(self, ads, *, running, moved):
        self.running, self.moved = running, moved
        self.ads = [an_ad(number) for number in range(ads)]
        self._requests, self._now, self._random = 0, NOON, Random(1)

    def page(self, _query, cursor, **_options):
        rest = [ad for ad in self.ads if not cursor or ad.last_shown.isoformat() < cursor]
        rest.sort(key=lambda ad: ad.last_shown, reverse=True)
        self._requests += 1
        if self._requests % 12 == 0:
            for number in self._random.sample(range(self.running), self.moved):
                self._now += timedelta(seconds=1)
                self.ads[number] = an_ad(number, last_shown=self._now)
        next_cursor = rest[99].last_shown.isoformat() if len(rest) > 100 else None
        return a_page(*rest[:100], next_cursor=next_cursor)


def check(stage):
    stage.pass_time(timedelta(days=2))
    check = stage.request().check
    stage.worker().work()
    return stage.database.get(check.id)


@pytest.mark.soak
def test_a_hopeless_check_ends_early_and_the_next_check_finds_what_it_missed():
    stage = Stage()
    stage.walked = BusyArchive(2_600, running=2_500, moved=2_400)

    first = check(stage)

    assert (first.state, first.unseen) == (CheckState.DONE, None)
    assert first.pages < 5 * 26
    assert first.found < 2_600

    stage.walked.moved = 0

    assert check(stage).is_short
    assert len(stage.stored()) == 2_600


@pytest.mark.soak
def test_a_hopeless_short_check_is_measured_by_the_running_ads():
    stage = Stage()
    stage.walked = BusyArchive(3_000, running=1_500, moved=1_300)
    check(stage)

    refresh = check(stage)

    assert refresh.is_short
    assert refresh.pages < 5 * 16


@pytest.mark.proof
def test_a_check_that_catches_up_finds_every_ad():
    stage = Stage()
    stage.walked = BusyArchive(5_000, running=5_000, moved=800)

    fetch = check(stage)

    assert fetch.pages > 80
    assert (fetch.found, fetch.unseen) == (5_000, 0)


def end_of_walk(ads, lap_lengths):
    """Return the checkpoint after laps of so many pages, or the earlier one that ends the check."""
    for lap, length in enumerate(lap_lengths):
        top = NOON + timedelta(days=lap)
        until = top - timedelta(days=1) if lap else None
        before = Checkpoint(lap=lap, lap_pages=length - 1, newest=top, until=until, whole=True)
        pages = sum(lap_lengths[: lap + 1])
        after = checkpoint_after(before, a_page(an_ad()), total_pages=pages, found=ads)
        if after.ended:
            break
    return after


@pytest.mark.parametrize("ads", [1_500, 10_000, 100_000, 2_000_000])
def test_every_steady_check_that_catches_up_within_the_laps_sees_all_ads(ads):
    """Each lap is a fixed share of the lap before: 42 % if 1.5 % of two million move an hour."""
    for percent in range(1, 81):
        lengths = [ceil(ads / 100 * (percent / 100) ** lap) for lap in range(MAX_EXTRA_PASSES + 1)]

        assert end_of_walk(ads, lengths).saw_all is (lengths[-1] == 1), percent


def test_a_check_of_two_million_ads_catches_up_again_after_a_long_block():
    lengths = [ceil(20_000 * 0.42**lap) for lap in range(13)]

    assert end_of_walk(2_000_000, lengths[:6] + lengths).saw_all


@pytest.mark.parametrize(
    ("ads", "lap_lengths", "gives_up"),
    [
        # Four times the pages that the ads fill.
        (1_500, [15, 15, 15, 14], False),
        (1_500, [15, 15, 15, 15], True),
        # At least 20 pages more than they fill.
        (400, [4, 4, 4, 4, 3, 4], False),
        (400, [4, 4, 4, 4, 4, 4], True),
        # A last lap of three quarters of the average.
        (10_000, [100, 90, 80, 71, 59], False),
        (10_000, [100, 90, 80, 70, 60], True),
        # Nobody has counted the ads.
        (0, [15, 15, 15, 15], False),
    ],
)
def test_the_limits_of_a_hopeless_check(ads, lap_lengths, gives_up):
    after = end_of_walk(ads, lap_lengths)

    assert (after.ended, after.saw_all) == (gives_up, False)
    assert after.lap == len(lap_lengths) - gives_up
