"""A gap in a check invents no change in the words of ads, and loses no real one."""

import pytest
from msgspec.structs import replace

from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import MORNING, SteadyShop, shop_ad, time_of_day

pytestmark = pytest.mark.proof

TODAY = MORNING.date()
NUMBERS = sorted(range(1000, 1100), key=time_of_day)
FIRST, SECOND = [number for number in NUMBERS if time_of_day(number) < 9 * HOUR][-2:]
"""At nine o'clock, these ads have just been shown, so they are at the top."""
MIDDLE, NEXT = NUMBERS[75:77]
"""These are on neither the first nor the last page of the running ads."""
LAST = NUMBERS[55]
"""This ad was last shown yesterday, before most others."""
MOVES = """
SELECT move ->> 'kind' AS kind, is_news FROM events
WHERE move IS NOT NULL AND NOT is_superseded AND day > :since ORDER BY day, id
"""
NO_CURSOR = {"fault": "list_without_cursor"}


@pytest.fixture
def checker_with(checker_of):
    def started(*ads):
        return checker_of(SteadyShop(250, 1, ads), previews=2000)

    return started


def moves(checker):
    return checker.site.postgres.run(MOVES, since=TODAY - 100 * DAY)


def change(checker, *ads):
    checker.shop = SteadyShop(250, 1, ads)
    checker.passes(DAY)


def test_ads_that_a_first_check_has_missed_end_no_offer_and_cut_no_price(checker_with):
    checker = checker_with(
        shop_ad(901, last_day=TODAY - 20 * DAY, headline="20% Off Boots"),
        shop_ad(902, last_day=TODAY - 20 * DAY, headline="Tents From $80"),
        shop_ad(FIRST, TODAY - 19 * DAY, headline="Tents From $60"),
        shop_ad(MIDDLE, headline="20% Off Boots"),
        shop_ad(NEXT, headline="Tents From $80"),
    )

    checker.check(pause=(1, DAY))
    assert (checker.count.is_minimum, moves(checker)) == (True, [])
    assert len(checker.site.postgres.run("SELECT FROM offer_runs")) == 3

    checker.passes(DAY)
    checker.check()
    assert moves(checker) == [("also_advertised", False)]


def test_an_offer_is_not_new_if_its_earlier_ads_may_be_behind_the_gap(checker_of):
    fillers = [shop_ad(500 + number, last_day=TODAY - 6 * DAY) for number in range(300)]
    earlier = shop_ad(901, last_day=TODAY - 7 * DAY, headline="20% Off Boots")
    later = shop_ad(FIRST, TODAY - 6 * DAY, headline="20% Off Boots")
    checker = checker_of(SteadyShop(20, 0, (*fillers, earlier, later)), previews=2000)

    assert [checker.check(**NO_CURSOR).state for _check in range(2)] == ["partial", "done"]

    assert moves(checker) == []


@pytest.mark.soak
@pytest.mark.parametrize("gap", [{"pause": (1, 10 * DAY)}, NO_CURSOR], ids=["delay", "cut"])
def test_a_later_check_with_a_gap_reports_an_edit_and_leaves_new_ads_to_the_next(checker_with, gap):
    edited = shop_ad(FIRST, headline="Tents From $80")
    missed = shop_ad(LAST, headline="20% Off Boots")
    checker = checker_with(edited, missed)
    checker.check()
    new = shop_ad(SECOND, TODAY + DAY, headline="30% Off Stoves")
    change(checker, replace(edited, headline="Tents From $60"), missed, new)

    for _check in range(3):
        assert checker.check(**gap).has_recent_gap
        checker.passes(5 * DAY)
    assert moves(checker) == [("price_cut", True)]

    checker.check()
    assert sorted(moves(checker)) == [("new_offer", True), ("price_cut", True)]


@pytest.mark.soak
def test_a_second_price_is_no_cut_while_the_ad_with_the_first_may_have_been_missed(checker_with):
    old = shop_ad(MIDDLE, headline="Tents From $80")
    checker = checker_with(old)
    checker.check()
    checker.passes(6 * DAY)
    change(checker, old, shop_ad(FIRST, TODAY + 2 * DAY, headline="Tents From $60"))

    checker.check(pause=(1, DAY))
    assert moves(checker) == []

    checker.check()
    assert moves(checker) == [("also_advertised", True)]
