"""The evidence for a claim is found in the stored history, check by check."""

import pytest

from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.sentences.descriptions import describe
from tests.contract.events.test_edits import NEWS, edit, read, sentences, told
from tests.contract.events.test_new_rules import SENT, after_new_rules
from tests.contract.pages_rig import rows

pytestmark = pytest.mark.proof


@pytest.mark.quick
def test_a_claim_rises_a_level_in_its_own_event_among_many_ads_with_both_prices(shop):
    def check(day, *ads):
        shop.check(day, *ads, *(shop.ad(number, -90, day) for number in range(10, 150)))

    check(-20, shop.ad(1, -90, -20))
    shop.says("Tents | From $80", 1)
    shop.says("Boots | From $80", *range(10, 80))
    shop.says("Stoves | From $60", *range(80, 150))
    check(-15, shop.ad(1, -90, -15), shop.ad(2, -16, -15))
    shop.says("Tents | From $60", 2)
    [row] = sentences(shop)
    assert row.startswith(
        f"Shoes now also advertises “Tents - From $60” (since {shop.at(-16).day} "
    )
    assert f"beside “Tents - From $80” (since {shop.at(-90).day} " in row
    sent = rows(shop.engine, SENT)

    check(0, shop.ad(1, -90, -10), shop.ad(2, -16, 0))

    assert sentences(shop) == ["Shoes cut a price from $80 to $60 (−25%): “Tents - From $60”"]
    assert rows(shop.engine, SENT) == sent


@pytest.mark.soak
def test_an_offer_whose_ad_has_paused_before_takes_longer_to_end(shop):
    shop.check(-30, shop.ad(1, -90, -30))
    shop.says("20% Off Tents", 1)
    for day, last in ((-24, -30), (-20, -20), (-12, -20), (-9, -20)):
        shop.check(day, shop.ad(1, -90, last))
        assert told(shop) == []

    shop.check(-8, shop.ad(1, -90, -20))

    assert told(shop) == ["No longer advertises: 20% Off Tents"]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("words", "label"), [("Tents", "No longer advertises"), ("", "No longer seen")]
)
def test_no_offer_ends_while_a_newer_ad_has_no_words(shop, words, label):
    shop.check(-20, shop.ad(1, -90, -20))
    shop.says("20% Off Tents", 1)
    shop.sweep()
    shop.check(0, shop.ad(1, -90, -10), shop.ad(2, -9, 0))
    shop.says(words, 2)

    assert f"{label}: 20% Off Tents" in told(shop)


@pytest.mark.soak
@pytest.mark.parametrize(("before", "added", "is_told"), [(20, 40, True), (30, 20, False)])
def test_a_share_is_counted_beyond_the_sample_of_an_offer(shop, before, added, is_told):
    shop.check(-5, *(shop.ad(number, -90, -5) for number in range(100)))
    shop.says("20% Off Tents", *range(before))
    shop.says("Boots", *range(before, 100))
    shop.sweep()
    shop.check(0, *(shop.ad(one, -90 if one < 100 else -1, 0) for one in range(100 + added)))
    shop.says("20% Off Boots", *range(100, 100 + added))

    assert told(shop) == ["In more ads: 20% Off Boots"] * is_told


def test_a_stored_direction_that_the_ads_do_not_prove_is_taken_back_in_place(shop):
    shop.check(-20, shop.ad(1, -90, -20))
    shop.says("Parking From £4 - Cardiff", 1)
    shop.check(0, shop.ad(1, -90, -10), shop.ad(2, -9, 0))
    shop.says("Parking From £11 - Gatwick", 2)
    shop.sweep()
    shop.run(
        """UPDATE events SET move = move || '{"kind": "price_rise"}' WHERE is_offer AND is_news"""
    )

    assert after_new_rules(shop) == [
        ("offer_changed", "Parking From £11 - Gatwick", "Parking From £4 - Cardiff")
    ]
    assert rows(shop.engine, "SELECT FROM events WHERE is_withdrawn AND is_offer") == []


def test_a_row_says_which_of_a_headlines_offers_is_new(shop):
    shop.check(-5, shop.ad(1, -90, -5))
    shop.says("20% Off Tents", 1)
    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, -1, 0))
    shop.says("20% Off Tents | Free Delivery", 2)

    assert sentences(shop) == [
        "Shoes now advertises: “Free Delivery” (the ad also says “20% Off Tents”)"
    ]


@pytest.mark.ci_cases("Free Tasting Box | Try Our Best Teas for Free!")
@pytest.mark.parametrize(
    "headline",
    [
        "Free Tasting Box | Try Our Best Teas for Free!",
        "20% Off Tents | Free Delivery | Boots From $60 | 3 for 2 on Socks | 30-Day Free Trial",
    ],
)
def test_a_row_about_several_offers_of_one_headline_quotes_each_once(shop, headline):
    shop.check(-5, shop.ad(1, -90, -5))
    shop.says("Hello", 1)
    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, -1, 0))
    shop.says(headline, 2)

    [row] = read(shop, NEWS, folds_changes=True)

    assert row.count == len(headline.split(" | "))
    assert describe(row).sentence == f"Shoes now advertises: “{headline.replace('|', '-')}”"
    assert not describe(row).folded


@pytest.mark.ci_cases("-20--12")
@pytest.mark.parametrize(("oldest", "later"), [(-20, -12), (-20, -2), (-5, -2)])
def test_an_offer_in_the_earliest_known_ads_is_not_called_launched(shop, oldest, later):
    shop.check(0, shop.ad(1, oldest, 0), shop.ad(2, later, 0))
    shop.says("20% Off Tents", 1)
    shop.says("Boots From $60", 2)

    assert sorted(sentences(shop, EventFilter())) == [
        "Shoes now advertises: “Boots From $60”",
        "Shoes was first seen advertising: “20% Off Tents”",
    ]


@pytest.mark.soak
def test_small_changes_in_recombined_ads_share_a_row(shop):
    shop.check(-5, *(shop.ad(number, -90, -5) for number in range(3)))
    for number, thing in enumerate(things := ("Tents", "Boots", "Stoves")):
        shop.says(f"{thing} ${200 + 50 * number} | Oakly", number)
    shop.sweep()
    shop.check(0, *(shop.ad(number, -90, 0) for number in range(3)))
    for number, thing in enumerate(things):
        edit(shop, number, f"{thing} ${198 + 50 * number}")

    assert sentences(shop) == ["Shoes made 3 price changes, each small or in few of its ads"]


def test_a_bare_price_is_compared_although_only_its_old_ad_had_a_slogan(shop):
    shop.check(-20, shop.ad(1, -90, -20), shop.ad(2, -90, -20))
    shop.says("Expert Advice | From $80 | Tents", 1)
    shop.says("Expert Advice | From $30 | Stoves", 2)
    shop.sweep()
    shop.check(-15, shop.ad(1, -90, -17), shop.ad(2, -90, -15), shop.ad(3, -16, -15))
    shop.says("From $60 | Tents", 3)

    [row] = sentences(shop)

    assert row.startswith("Shoes now says “From $60 - Tents”")
    assert "earlier said “Expert Advice - From $80 - Tents”" in row


@pytest.mark.ci_cases("$289-$150-True", "$289-$239-False")
@pytest.mark.parametrize(
    ("first", "read", "is_told"),
    [("$289", "$239", False), ("$289", "$150", True), ("$175", "$239", True)],
)
def test_a_misread_old_price_does_not_repeat_a_confirmed_change(shop, first, read, is_told):
    for day, exact, pictured in (
        (-20, "Only $289 | Oakly", f"Only {first} | Oakly Tents"),
        (-10, "Only $289 | Oakly", f"Only {read} | Wide Range"),
        (0, "Only $499 | Oakly", "Only $499 | Wide Range"),
    ):
        shop.check(day, shop.ad(1, -90, day), shop.ad(2, -90, day))
        shop.run("DELETE FROM ad_content")
        shop.says(exact, 1)
        shop.says(pictured, 2, in_picture=pictured)
        shop.sweep()

    said = " ".join(told(shop))

    assert "Price rise: Only $499 - Oakly (was: Only $289 - Oakly)" in said
    assert (f"(was: Only {read}" in said) is is_told
