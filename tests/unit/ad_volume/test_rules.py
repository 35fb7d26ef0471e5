"""What counts as a volume change. Day 0 is today, and a batch is (ads, first, last)."""

import random

import pytest

from ppcfetch.ad_volume.counts import TODAY_INDEX, Series
from ppcfetch.ad_volume.rules import find_volume_changes
from ppcfetch.archive.ad import AdFormat

DAYS = range(-TODAY_INDEX, 1)


def levels(batches):
    return [sum(ads for ads, first, last in batches if first <= day <= last) for day in DAYS]


def series(batches, gone=()):
    starts = [sum(ads for ads, first, _last in batches if first == day) for day in DAYS]
    listed = levels(batches)
    return Series(starts, listed, listed, levels([*batches, *gone]), listed)


def acts(*texts, videos=(), gone=()):
    by_format = {AdFormat.TEXT: series(texts, gone), AdFormat.VIDEO: series(videos)}
    found = find_volume_changes(by_format)
    assert find_volume_changes(by_format, found) == [], "nothing is found twice"
    return [(one.kind, one.day - TODAY_INDEX, one.ads) for one in found]


def monthly(ads, until, overlap=0):
    return [(ads, last - 29, last + overlap) for last in range(until, -400, -30)]


@pytest.mark.parametrize(
    ("batches", "expected"),
    [
        ([(20, -400, 0), (10, -3, 0)], [("ads_launched", -3, 10)]),
        ([(20, -400, 0), (10, -2, 0)], []),
        ([(20, -400, 0), (9, -9, 0)], []),
        ([(2, -400, 0), (4, -9, 0)], []),
        ([(20, -400, 0), (1, -12, 0), (25, -9, 0), (1, -5, 0)], [("ads_launched", -9, 25)]),
        ([(20, -400, -8), (20, -9, 0)], []),
        ([(20, -338, 0)], []),
        ([(10, -400, 0), (10, -400, -14)], [("ads_cut_back", -14, 10)]),
        ([(10, -400, 0), (10, -400, -13)], []),
        ([(11, -400, 0), (10, -400, -20)], []),
        ([(1, -400, 0), (4, -400, -20)], []),
        ([(3, -400, -14)], [("ads_stopped", -14, 3)]),
        ([(3, -400, -13)], []),
        ([(2, -400, -20)], []),
        ([(20, -400, -30), (2, -400, -25)], [("ads_stopped", -25, 22)]),
        ([(20, -400, -30), (20, -16, 0)], []),
        ([(3, -400, -15), (1, 0, 0)], [("ads_stopped", -15, 3), ("ads_resumed", 0, 1)]),
        ([(1, -400, -40), (3, -11, 0)], [("ads_resumed", -11, 3)]),
        ([(1, -400, -39), (3, -11, 0)], []),
        ([(1, -400, -60), (3, -11, 0), (30, -8, 0)], [("ads_resumed", -11, 33)]),
        (monthly(20, until=-23), []),
        (monthly(20, until=-24), [("ads_stopped", -24, 20)]),
    ],
)
def test_each_threshold_from_both_sides(batches, expected):
    assert acts(*batches) == expected


@pytest.mark.parametrize(
    ("videos", "expected"),
    [
        ([(3, -10, 0)], [("format_new", -10, 3)]),
        ([(2, -10, 0)], []),
        ([(25, -10, 0), (1, -400, -191)], [("format_new", -10, 25)]),
        ([(25, -10, 0), (1, -400, -190)], [("ads_launched", -10, 25)]),
        ([(3, -276, 0)], []),
    ],
)
def test_a_new_format_takes_the_place_of_its_launch(videos, expected):
    assert acts((28, -400, 0), videos=videos) == expected


def test_a_few_ads_of_a_new_format_are_part_of_a_larger_launch():
    assert acts((9, -400, 0), (30, -9, 0), videos=[(3, -9, 0)]) == [("ads_launched", -9, 33)]


@pytest.mark.parametrize(
    ("listed", "gone"),
    [
        ([(20, -400, -20)], (20, -19, 0)),
        ([(20, -400, -20), (5, -19, 0)], (15, -19, 0)),
        ([(20, -19, 0)], (20, -400, -20)),
    ],
    ids=["stop", "cutback", "launch"],
)
def test_ads_that_have_left_the_archive_make_no_volume_change(listed, gone):
    assert acts(*listed)
    assert acts(*listed, gone=[gone]) == []


@pytest.mark.parametrize("seed", range(20))
def test_monthly_replacement_makes_no_volume_change_even_in_a_stall(seed):
    dice = random.Random(seed)
    batches = monthly(dice.randint(5, 60), until=dice.randint(0, 29), overlap=dice.randint(0, 5))
    lasting, held_from = (dice.choice([0, 3, 30]), -400, 0), -dice.randint(0, 21)

    assert acts(lasting, *(one for one in batches if one[1] < held_from)) == []
