"""An offer's steps are one row, and only a return within 30 days ends a temporary cut."""

import re

import pytest

from ppcfetch.formatting import day_in_words
from ppcfetch.news.queries.event_filter import EventFilter
from tests.contract.events.test_edits import edit, sentences, told

pytestmark = pytest.mark.proof

DATE = r"\d+(?: [A-Z]\w+(?: \d{4})?)?"


def play(shop, *steps, checks=1):
    """Let one ad say a headline from each of some days on, and check it on so many days each."""
    for place, (day, headline) in enumerate(steps):
        shop.check(day, shop.ad(1, -900, day))
        edit(shop, 1, headline) if place else shop.says(headline, 1)
        shop.sweep()
        for later in range(day + 1, day + checks):
            shop.check(later, shop.ad(1, -900, later))


def without_dates(rows):
    return [re.sub(rf"(?<=, ){DATE} to {DATE}$|(?<= on ){DATE}", "…", one) for one in rows]


def test_a_cut_and_its_end_are_one_row(shop):
    cut = "Jackets: CHF 121"
    play(shop, (-14, "Jackets: CHF 157"), (-10, cut), (-6, "Jackets: CHF 157"), checks=2)

    [row] = sentences(shop)

    assert without_dates([row]) == [
        f"Shoes cut a price from CHF 157 to CHF 121 (−23%): “{cut}” for four days, …"
    ]
    assert re.search(rf", {shop.at(-10).day} (.* )?to {shop.at(-7).day} {shop.at(-7):%B}", row)


@pytest.mark.ci_cases(
    "31-Shoes raised a price from $121 to $157 (+30%): \\u201cJackets $157\\u201d"
)
@pytest.mark.parametrize(
    ("days", "row"),
    [
        (30, "Shoes put a price back to $157, after a temporary cut to $121: “Jackets $157”"),
        (31, "Shoes raised a price from $121 to $157 (+30%): “Jackets $157”"),
    ],
)
def test_a_return_is_no_rise_within_30_days_also_if_the_cut_is_out_of_view(shop, days, row):
    play(shop, (-45, "Jackets $157"), (-days, "Jackets $121"), (0, "Jackets $157"))

    assert sentences(shop, EventFilter(first_day=shop.at(-1).date())) == [
        f"{row} (noticed on {day_in_words(shop.at(0).date(), shop.at(0).date())})"
    ]


@pytest.mark.parametrize(
    "delay", ["as_of = finished_at - interval '20 days'", "has_recent_gap = true"]
)
def test_a_check_that_was_held_up_does_not_date_the_next_edit(shop, delay):
    play(shop, (-30, "Jackets $157"))
    held_up = shop.check(-1, shop.ad(1, -900, -1))
    shop.check(0, shop.ad(1, -900, 0))
    edit(shop, 1, "Jackets $121")
    shop.sweep()
    assert "noticed on" not in sentences(shop)[0]

    shop.run(f"UPDATE fetches SET {delay} WHERE id = :id", id=held_up)  # noqa: S608

    assert "noticed on" in sentences(shop)[0]


@pytest.mark.soak
def test_no_length_is_claimed_for_a_cut_that_only_one_check_saw(shop):
    play(shop, (-40, "Jackets $157"), (-28, "Jackets $121"), (0, "Jackets $157"))

    assert without_dates(sentences(shop)) == [
        (
            "Shoes cut a price from $157 to $121 (−23%): “Jackets $121” (noticed on …),"
            " then put it back to $157 (noticed on …)"
        )
    ]


@pytest.mark.soak
def test_two_cuts_that_are_undone_one_by_one_are_not_one_temporary_cut(shop):
    prices = {-18: 157, -14: 121, -10: 100, -6: 121, -2: 157}
    play(shop, *((day, f"Jackets ${price}") for day, price in prices.items()), checks=2)

    [row] = without_dates(sentences(shop, EventFilter(first_day=shop.at(-7).date())))

    assert row.endswith(
        "after a temporary cut to $100: “Jackets $121” on …, then put it back to $157 on …"
    )


@pytest.mark.soak
def test_other_returns_are_ordinary_moves(shop):
    play(shop, (-12, "Tents $80"), (-9, "Tents $100"), (-6, "Tents $80"), (-3, "Tents $90"))

    assert without_dates(sentences(shop)) == [
        (
            "Shoes raised a price from $80 to $100 (+25%): “Tents $100” on …,"
            " then cut it to $80 on … and raised it to $90 on …"
        )
    ]
    assert sorted(one.partition(":")[0] for one in told(shop)) == ["Price cut", *["Price rise"] * 2]


def test_a_long_story_counts_its_middle_and_ends_with_the_present(shop):
    prices = (200, 170, 150, 130, 110, 90)
    play(shop, *((3 * place - 18, f"Tents ${price}") for place, price in enumerate(prices)))

    assert without_dates(sentences(shop)) == [
        (
            "Shoes cut a price from $200 to $170 (−15%): “Tents $170” on …,"
            " then changed it 3 times and cut it to $90 on …"
        )
    ]


def test_a_cut_leads_the_story_of_a_new_offer(shop):
    play(shop, (-8, "Boots"), (-5, "Tents $80"), (-2, "Tents $60"))

    assert without_dates(sentences(shop))[0] == (
        "Shoes cut a price from $80 to $60 (−25%): “Tents $60” on …; the offer began on …"
    )


def test_an_offer_that_came_and_went_is_one_row(shop):
    shop.check(-20, shop.ad(1, -900, -20))
    shop.says("Boots", 1)
    shop.check(-15, shop.ad(1, -900, -15), shop.ad(2, -16, -15))
    shop.says("40% Off Sitewide", 2)
    shop.sweep()
    shop.check(0, shop.ad(1, -900, 0), shop.ad(2, -16, -14))

    assert without_dates(sentences(shop)) == [
        "Shoes advertised “40% Off Sitewide” for three days, …"
    ]


def test_a_launch_is_taken_back_when_an_older_ad_with_its_words_is_read_late(shop):
    ads = shop.ad(1, -900, 0), shop.ad(2, -200, -81), shop.ad(3, -82, 0), shop.ad(4, -82, 0)
    shop.check(0, *ads)
    shop.says("Boots", 1)
    shop.says("View Our Catering Menu", 3, 4)
    year = EventFilter(first_day=shop.at(-100).date())
    assert sentences(shop, year) == ["Shoes was first seen using “View Our Catering Menu”"]

    shop.says("View Our Catering Menu", 2)

    assert sentences(shop, year) == []


@pytest.mark.parametrize(("headline", "is_news"), [("Depew", False), ("Vi lagar din cykel", True)])
def test_a_short_name_in_no_known_language_is_no_message(shop, headline, is_news):
    shop.check(-5, shop.ad(1, -900, -5))
    shop.says("Tält", 1)
    shop.check(0, shop.ad(1, -900, 0), shop.ad(2, -1, 0), shop.ad(3, -1, 0))
    shop.says(headline, 2, 3)

    assert (f"New message: {headline}" in told(shop)) == is_news


@pytest.mark.ci_cases("2-False")
@pytest.mark.parametrize(("pictures", "is_told"), [(2, False), (3, True)])
def test_two_of_an_ads_many_pictures_may_have_the_same_wrong_digit(shop, pictures, is_told):
    for day, percent in enumerate([15] * 4 + [16] * pictures, -10):
        shop.check(day, shop.ad(1, -900, day))
        shop.run("DELETE FROM ad_content")
        shop.says(f"{percent}% Off Bikes - Only {-day} Days Left", 1, in_picture=f"day {day}")
        shop.sweep()

    assert any("now says “16% Off" in one for one in sentences(shop)) == is_told


@pytest.mark.quick_cases(
    "20% Off Tents--45-Shoes was first seen advertising: \\u201c20% Off Tents\\u201d"
)
@pytest.mark.parametrize(
    ("headline", "replaced_on", "sentence"),
    [
        ("20% Off Tents", -45, "Shoes was first seen advertising: “20% Off Tents”"),
        ("20% Off Tents", -20, "Shoes now advertises: “20% Off Tents”"),
        ("Sleep Better Outdoors", -45, "Shoes was first seen using “Sleep Better Outdoors”"),
        ("Sleep Better Outdoors", -20, "Shoes has a new message: “Sleep Better Outdoors”"),
    ],
)
def test_words_are_new_only_if_the_ads_before_them_were_read(shop, headline, replaced_on, sentence):
    shop.check(
        0, shop.ad(1, -300, 0), shop.ad(2, -300, replaced_on - 1), shop.ad(3, replaced_on, 0)
    )
    shop.says("Boots", 1, *[2] * (replaced_on > -30))
    shop.says(headline, 3)

    assert sentence in sentences(shop, EventFilter(first_day=shop.at(-60).date()))
