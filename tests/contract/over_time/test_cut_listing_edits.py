"""A price that checks saw edited is news, although no check has read all running ads."""

from random import Random

import pytest

from tests.contract.over_time.billed_rig import DAY
from tests.contract.over_time.steady_shop import SHOP, SteadyShop, shop_ad
from tests.contract.over_time.test_gap_words import TODAY, moves

pytestmark = pytest.mark.proof

OLD_PRICE, NEW_PRICE = "Sofas From £249", "Sofas From £149"


def saying(headline, *numbers, **dates):
    return [shop_ad(number, headline=headline, **dates) for number in numbers]


@pytest.fixture
def cut_from_the_start(checker_of):
    """Check a shop twice, because a listing that breaks off counts only the second time."""

    def started(*ads):
        checker = checker_of(SteadyShop(10, 0, ads, withheld=550), previews=2000)
        assert [checker.check().state for _check in range(2)] == ["partial", "done"]
        return checker

    return started


def next_day(checker, *ads, withheld=550):
    checker.shop = SteadyShop(10, 0, ads, withheld=withheld)
    checker.passes(DAY)
    assert checker.check(full=not withheld).has_recent_gap == bool(withheld)


def test_an_edited_price_is_news_at_once_and_the_rest_waits_for_a_whole_check(cut_from_the_start):
    sofas = range(100, 112)
    sale = saying("20% Off Boots", 200, 201, first_day=TODAY - 20 * DAY)
    checker = cut_from_the_start(*saying(OLD_PRICE, *sofas), *sale, *saying("Oak Rugs", 300))
    edited = (*saying(NEW_PRICE, *sofas), *sale, *saying("30% Off Rugs", 300))

    next_day(checker, *edited)
    assert moves(checker) == [("price_cut", True)]
    page = " ".join(checker.site.ada.get(f"/domains/{SHOP}").text.split())
    assert "from £249 to £149" in page
    assert f"noticed on {TODAY + DAY:%-d %B}" in page

    next_day(checker, *edited, withheld=0)
    assert sorted(moves(checker)) == [
        ("new_offer", False),
        ("new_offer", True),
        ("price_cut", True),
    ]


def test_a_discount_that_replaces_a_price_is_news_after_a_whole_check(cut_from_the_start):
    checker = cut_from_the_start(*saying(OLD_PRICE, 100, 101))
    edited = saying("20% Off Sofas", 100, 101)

    next_day(checker, *edited)
    assert moves(checker) == []

    next_day(checker, *edited, withheld=0)
    assert ("new_offer", True) in moves(checker)


def test_the_edit_of_an_ad_that_a_later_check_has_found_is_news_too(cut_from_the_start):
    checker = cut_from_the_start()
    next_day(checker, *saying(OLD_PRICE, 100, 101))
    next_day(checker, *saying(NEW_PRICE, 100, 101))
    assert moves(checker) == [("price_cut", True)]

    next_day(checker, *saying(NEW_PRICE, 100, 101), withheld=0)
    assert moves(checker) == [("price_cut", True)]


@pytest.mark.soak
def test_so_it_is_if_the_listing_was_whole_at_first(checker_of):
    checker = checker_of(SteadyShop(10, 0), previews=2000)
    checker.check()
    checker.shop = SteadyShop(10, 0, withheld=550)
    checker.passes(DAY)
    checker.check()

    for headline in (OLD_PRICE, NEW_PRICE):
        next_day(checker, *saying(headline, 100, 101, first_day=TODAY + DAY))

    assert moves(checker) == [("price_cut", True)]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("after", "expected"),
    [
        # Another ad is known to keep the old price.
        ([NEW_PRICE, OLD_PRICE], [("also_advertised", True)]),
        # Unseen ads may always have had the discount.
        (["20% Off Sofas", OLD_PRICE], []),
        ([f"{NEW_PRICE} | 20% Off Boots", NEW_PRICE], [("price_cut", True)]),
    ],
)
def test_an_edit_proves_only_the_change_of_its_own_amount(cut_from_the_start, after, expected):
    checker = cut_from_the_start(*saying(OLD_PRICE, 100, 101))

    next_day(checker, *saying(after[0], 100), *saying(after[1], 101))

    assert moves(checker) == expected


@pytest.mark.soak
def test_ads_that_slide_in_and_out_of_view_add_nothing_to_an_edit(cut_from_the_start):
    random = Random(1)
    others = [
        *saying("Tents From $80", 200, 201),
        *saying("Tents From $60", 202, first_day=TODAY - 2 * DAY),
        *saying("20% Off Boots", 203),
    ]

    def visible(price):
        return random.sample([*saying(price, *range(100, 112)), *others], 8)

    checker = cut_from_the_start(*visible(OLD_PRICE))
    for price in [OLD_PRICE] * 3:
        next_day(checker, *visible(price))
    assert moves(checker) == []

    for price in [NEW_PRICE] * 6:
        next_day(checker, *visible(price))
    [(kind, is_news)] = moves(checker)
    assert is_news
    assert kind in {"price_cut", "offer_changed", "also_advertised"}
