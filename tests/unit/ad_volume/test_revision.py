"""Ads that are listed late change a fall, and deny it only if there was none.

A batch is its ads, their first and last day, and the day on which the archive lists them.
"""

from itertools import accumulate, count
from random import Random

import pytest

from ppcfetch.ad_volume.counts import TODAY_INDEX, Series
from ppcfetch.ad_volume.revision import revise_volume_changes
from ppcfetch.ad_volume.thresholds import LAG_DAYS, LOOKBACK_DAYS
from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.archive.ad import AdFormat

OLD, STILL = -500, 500
STOP, CUTBACK, RETURN = "ads_stopped", "ads_cut_back", "ads_resumed"


def listed_on(today, batches):
    starts, changes, counted = ([0] * 2000 for _ in range(3))
    for ads, first, last, listed in batches:
        if listed <= today:
            start, end = max(first - today + TODAY_INDEX, 0), last - today + TODAY_INDEX + 1
            starts[start] += ads * bool(start)
            for series, grace in ((changes, 0), (counted, LAG_DAYS)):
                series[start] += ads
                series[end + grace] -= ads
    levels, running = (list(accumulate(series[: TODAY_INDEX + 1])) for series in (changes, counted))
    starts = starts[: TODAY_INDEX + 1]
    return {
        AdFormat.TEXT: Series(starts, levels, levels, levels, levels, running, all_starts=starts)
    }


def follow(batches, checks):
    """Return the volume changes that hold after some checks, and the kinds of withdrawn ones."""
    acts, denied, ids, previous = {}, [], count(), 0
    for today in checks:
        known = {key: act._replace(day=act.day - today + TODAY_INDEX) for key, act in acts.items()}
        since = TODAY_INDEX - (today - previous) - LOOKBACK_DAYS
        kept, withdrawn, new = revise_volume_changes(listed_on(today, batches), known, since)
        denied += sorted(known[key].kind for key in withdrawn)
        holding = {**kept, **{next(ids): act for act in new}}
        acts = {
            key: act._replace(day=act.day + today - TODAY_INDEX) for key, act in holding.items()
        }
        previous = today
    return list(acts.values()), denied


def history_with_a_fall(random):
    """Most or all ads end on day 0, but some successors run for up to two weeks more."""
    ads = random.randint(12, 60)
    lasting = [(random.randint(1, 4), random.choice([OLD, 0, 1, 3]), STILL)] * random.randint(0, 1)
    successors = [
        (random.choice([1, 2, ads]), first, random.randint(max(first, 1), 14))
        for first in random.choices(range(-2, 7), k=random.randint(1, 2))
    ]
    return [
        (size, first, last, first + random.choice([14, random.randint(0, 14)]))
        for size, first, last in [(ads, OLD, 0), *lasting, *successors]
    ]


@pytest.mark.quick_cases("range(0, 15)")
@pytest.mark.parametrize("seeds", [range(15), range(15, 150)], ids=str)
def test_the_fall_of_a_first_check_is_neither_missing_nor_denied_after_delays(seeds):
    for seed in seeds:
        random = Random(seed)
        batches = history_with_a_fall(random)
        at_once = {act.kind for act in follow(batches, [40])[0]} & FALL_KINDS

        acts, denied = follow(batches, [*range(14, 24, random.choice([1, 3, 7])), 40])

        kinds = [act.kind for act in acts]
        assert at_once, seed
        assert all(kinds.count(kind) == 1 for kind in at_once), (seed, batches, kinds)
        assert at_once.isdisjoint(denied), (seed, batches)
        assert kinds.count(RETURN) == denied.count(STOP), (seed, batches)


@pytest.mark.parametrize(
    ("others", "checks", "holding", "denied"),
    [
        ([(20, 1, 21, 30)], [30], [(STOP, 21)], []),
        ([(20, 1, 22, 30)], [30, 36], [(RETURN, 1), (STOP, 22)], [STOP]),
        ([(3, OLD, STILL, OLD), (20, 1, 10, 15)], [15, 30], [(CUTBACK, 10)], []),
        ([(1, 10, STILL, 15)], [19], [(STOP, 0)], []),
        ([(1, 10, STILL, 15)], [19, 20], [(RETURN, 10), (CUTBACK, 0)], [STOP]),
        ([(1, 1, 9, 15), (20, 16, STILL, 16)], [15, 16], [(RETURN, 16)], [STOP]),
        ([(9, 20, STILL, 20), (20, 1, STILL, 25)], [20, 25], [(RETURN, 1)], [RETURN, STOP]),
    ],
    ids=["moved", "too far", "moved cutback", "waits", "has waited", "moved, then false", "no gap"],
)
def test_what_late_ads_make_of_a_fall(others, checks, holding, denied):
    acts, withdrawn = follow([(20, OLD, 0, OLD), *others], [14, *checks])

    assert ([(act.kind, act.day) for act in acts], withdrawn) == (holding, denied)


def test_a_moved_stop_shortens_the_pause_and_keeps_the_day_that_established_it():
    batches = [(20, OLD, 0, OLD), (4, 20, STILL, 20), (1, 1, 2, 25)]

    (stop, back), _denied = follow(batches, [14, 20, 25])

    assert (stop.day, stop.change.established_after, back.change.absent_days) == (2, 12, 17)
