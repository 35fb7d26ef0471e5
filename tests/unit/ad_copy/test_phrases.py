"""Which changes of an ad's words are moves, and what they are called."""

from dataclasses import replace
from datetime import date, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.ad_copy.copy_changes import PRICE_CHANGE_KINDS, CopyChange, copy_change_impact
from ppcfetch.ad_copy.detector import CopyChangeDetector
from ppcfetch.ad_copy.event_log import CopyEventLog
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory
from ppcfetch.ad_copy.phrasebook import Phrasebook
from ppcfetch.ad_copy.splitting import split_ad
from ppcfetch.news_kinds import CopyChangeKind

START, DAY = date(2026, 1, 1), timedelta(days=1)


def moves_of(*days, is_exact=True):
    """Return the moves of the last day. Each day maps ads to their words, or lists new ads' words.

    Words are a headline, or a tuple of headline, description and further titles.
    """
    phrases, versions, findings, current = {}, [], CopyEventLog(()), {}
    for number, ads in enumerate(days):
        today, judged, book = START + number * DAY, len(versions), Phrasebook(phrases.values())
        named = (
            ads if isinstance(ads, dict) else {f"{number} {at}": one for at, one in enumerate(ads)}
        )
        for ad, words in named.items():
            texts = (words, None, ()) if isinstance(words, str) else words
            pieces = [("AR1", one) for one in split_ad(*texts, is_exact=is_exact)]
            found = book.read(pieces)
            if ad in current:
                versions[current[ad]] = replace(versions[current[ad]], is_current=False)
            ids = [phrase.id for one in pieces for phrase in found[one]]
            picture = None if is_exact else bytes([len(versions)])
            versions.append(
                AdVersion("AR1", ad, ids, today, today, is_edit=ad in current, picture=picture)
            )
            current[ad] = len(versions) - 1
        phrases |= {one.id: one for one in book.added}
        versions = [replace(one, last_day=today) if one.is_current else one for one in versions]
        history = PhraseHistory(phrases, today)
        for version in versions[:judged]:
            history.add(version)
        judge = CopyChangeDetector(history, findings, START)
        new = judge.judge(versions[judged:], is_inferred=not number)
        judge.revise()
    return [one.change for one in new]


def kinds_of(*days, **options):
    return [one.kind.value for one in moves_of(*days, **options)]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("10% Off First Order - Comfy Sofas", "Comfy Sofas | 10% Off First Order"),
        ("20% Off Beds - Ends in 7 Days", "20% Off Beds - Ends in 1 Day"),
        ("20% Off Beds, 7 Days Left", "20% Off Beds, 6 Days Left"),
        ("Sale Ends 12 December", "Sale Ends 19 December"),
        ("Rated 4.8 by 12,431 Customers", "Rated 4.7 by 12,568 Customers"),
        ("Only 12 Slots Left", "Only 4 Slots Left"),
        ("Best CRM 2026", "Best CRM 2027"),
        ("Caps From $29", "Caps From $29.00"),
        ("Same-Day Delivery - Tents From $80", "Tents From $80 - Same-Day Deli…"),
        ("Same-Day Delivery - Tents From $80", "Same-Day Delivery - Tents From $8…"),
        ("Same-Day Delivery Availa…", "Same-Day Delivery Available"),
        ("Comfy Sofas", "{KeyWord:Comfy Sofas}"),
        (("Sofas", "Get up to 70% off sofas.", ()), ("Sofas", "Get up to 70% off…", ())),
        (("Sofas", None, ["Bedroom Sets From $99"]), ("Sofas", None, ["Bedroom Sets Fr"])),
        ("Start Your 7-Day Free Trial", "Watch Free for a Week"),
        ("Socks: 3 for 2", "Buy 2 Get 1 Free on Socks"),
        ("Harvest Sale Now On", "Don't Miss the Harvest Sale"),
    ],
)
def test_noise_is_no_move(before, after):
    assert kinds_of({"a": before}, {"a": after}) == kinds_of([before], [after]) == []


@pytest.mark.parametrize(
    "misread",
    [
        *("Tents Frorn $80 | Made to Last", "Tents From S80 | Made to Last"),
        *("Tents From $8O | Made to Last", "Tents From $80 I Made to Last"),
        *("TentsFrom $80 | Made to Lost", "Tenks From $80 -Made to Last"),
    ],
)
def test_a_misread_picture_is_no_move(misread):
    assert kinds_of({"a": "Tents From $80 | Made to Last"}, {"a": misread}, is_exact=False) == []


@pytest.mark.parametrize(
    ("before", "after", "kind", "size"),
    [
        ("Tents From $80", "Tents From $60", "price_cut", 0.25),
        ("20% Off Boots From $50", "20% Off Boots From $40", "price_cut", 0.2),
        ("Montres à 20€00", "Montres à 24€50", "price_rise", 0.225),
        ("Sofas Only £800", "Sofas: Was £800 Now £600", "price_cut", 0.25),
        ("Socks From $12 - Free Returns", "Free Returns - Socks From $9", "price_cut", 0.25),
        ("Tents $1.99", "Tents $199", "offer_changed", 0),
        ("Save 20% on Beds", "Save 35% on Beds", "bigger_discount", 0.15),
        ("£20 Off Beds", "£10 Off Beds", "smaller_discount", 0.5),
        ("$10 Off Orders Over $50", "$10 Off Orders Over $75", "offer_changed", 0),
        ("Free Shipping Over $50", "Free Shipping Over $30", "offer_changed", 0),
        ("7-Day Free Trial", "14-Day Free Trial", "offer_changed", 0),
        ("55 Inch TV From $429", "43 Inch TV From $319", "new_offer", 0),
        ("7 Day Cruise From $499", "3 Day Cruise From $299", "new_offer", 0),
        ("RTX 4090 From $1,599", "RTX 4070 From $599", "new_offer", 0),
        ("Fly From Rome to Oslo £49", "Fly From Oslo to Rome £79", "new_offer", 0),
        ("Whey 2.5kg £39", "Whey 1.5kg £25", "new_offer", 0),
        ("20% Off Sitewide", "Take 30% Off Everything", "new_offer", 0.3),
        ("20% Off Boots With Code FALL", "30% Off Boots With Code SNOW", "new_offer", 0.3),
        ("Plans From $9/mo", "Plans From $90/year", "new_offer", 0),
        ("Tents From $80", "Tents From €60", "new_offer", 0),
        ("Summer Sofa Sale", "Winter Sofa Sale", "new_offer", 0.15),
        ("Sofas", ("Sofas", "Now 40% off all beds.", ()), "new_offer", 0.4),
        ("Sofas", ("Sofas", None, ["Beds From $199"]), "new_offer", 0),
        ("Training £40 per Session", "Training: Save £10, Now £30", "new_offer", 0),
        ("Membership £30 a Month", "Join Today for £22 a Month", "new_offer", 0),
        ("Finance at 9.9% APR", "Finance at 6.9% APR", "offer_changed", 0),
        ("Meet the Pixel 9", "Meet the Pixel 10", "phrase_changed", 0),
    ],
)
def test_an_edit_gets_its_name_and_size(before, after, kind, size):
    assert [(one.kind, one.size) for one in moves_of({"a": before}, {"a": after})] == [(kind, size)]


@pytest.mark.parametrize("frame", ["Sofas From £{:,}", "Sofas {} kr", "Free Delivery Over ${}+"])
def test_an_amount_in_a_picture_is_not_taken_for_a_count(frame):
    [move] = moves_of({"a": frame.format(2400)}, {"a": frame.format(1550)}, is_exact=False)

    assert move.old_phrase_id == 1


@pytest.mark.parametrize(
    ("before", "after"),
    [("7 Day Free Trial", "30 Day Free Trial"), ("Save $20 on Tents", "Save 20% on Tents")],
)
def test_other_terms_in_a_picture_are_no_misread_letter(before, after):
    [move] = moves_of({"a": before}, {"a": after}, is_exact=False)

    assert not move.is_minor


@pytest.mark.parametrize(
    "frame",
    ["{} - {}", "{1} - {0}", "{} - Shop Now - From {}", "Shop Now - {} | Only {}"],
)
def test_a_bare_price_changes_only_for_the_thing_that_its_ad_names(frame):
    theo, darcy = frame.format("Theo Side Table", "£71"), frame.format("Darcy Side Table", "£206")

    assert "new_offer" in kinds_of({"a": theo}, {"a": darcy})
    assert [one for one in moves_of({"a": theo}, {"a": darcy}) if one.old_topic] == []
    assert kinds_of({"a": theo}, {"b": darcy}, {"a": theo.replace("71", "53")}) == ["price_cut"]


def test_a_price_that_was_tried_in_one_ad_is_a_cut_when_all_ads_take_it():
    usual, low = "Tents From $80", "Tents From $60"
    days = {"a": usual, "b": usual}, {"a": low}, {"a": usual}, {}, {"a": low, "b": low}

    assert kinds_of(*days) == ["price_cut"]


def test_a_lower_price_is_no_cut_while_the_old_price_runs():
    assert kinds_of(["Tents From $80"], ["Tents From $60"]) == ["also_advertised"]


def test_a_price_between_two_running_prices_has_no_direction():
    assert kinds_of(["Tents $80", "Tents $60"], ["Tents $70"]) == ["also_advertised"]


def test_an_earlier_price_that_returns_is_a_change():
    days = ({"a": f"Tents From ${price}"} for price in (80, 60, 60, 80))

    assert kinds_of(*days) == ["price_restored"]


def test_a_digit_that_may_be_misread_is_minor_until_a_second_picture_shows_it():
    first = {"a": "Tents From $80", "b": "Tents From $80"}
    misread = {"a": "Tents From $30"}

    assert kinds_of(first, misread, is_exact=False) == ["perhaps_changed"]
    assert kinds_of(first, misread, {"a": "Tents From $80"}, is_exact=False) == []
    assert kinds_of(first, misread, {"b": "Tents From $30"}, is_exact=False) == ["price_cut"]


def test_a_misread_word_makes_no_price_of_a_known_sum():
    assert kinds_of(["$125 minimum order"], ["$125 minirnum order"], is_exact=False) == []


def test_a_minus_in_a_picture_is_no_dash_between_two_phrases():
    assert "new_offer" in kinds_of(["Up to"], ["Beds | Up to -30%"], is_exact=False)


@pytest.mark.parametrize(
    ("right", "wrong"),
    [
        ("Sofas € 59,90", "Sofas € S9,90"),
        ("Sofas 59,99 €", "Sofas S9,99 €"),
        ("Sofas -15%", "Sofas -l5%"),
    ],
)
def test_a_letter_for_the_first_digit_of_an_amount_is_no_move(right, wrong):
    assert kinds_of({"a": right}, {"a": wrong}, is_exact=False) == []
    assert [one.text for one in split_ad(wrong, None, (), is_exact=False)] == [right]


def test_a_change_is_not_told_again_when_another_ad_takes_it_with_a_misread_digit():
    first = {"a": "Lamps $420", "b": "Lamps $420"}
    days = first, {"a": "Lamps $599"}, {"b": "Lamps $589"}

    assert kinds_of(*days, is_exact=False) == ["perhaps_changed"]


def test_a_change_has_no_direction_if_two_readings_of_the_old_price_give_opposite_ones():
    after = {"a": "Lamps $70", "b": "Lamps $70"}

    for other, kind in (("Lamps $30", "offer_changed"), ("Lamps $80", "price_cut")):
        assert kinds_of({"a": "Lamps $80", "b": other}, after, is_exact=False) == [kind]


def test_a_change_has_no_direction_while_two_readings_give_opposite_ones():
    days = ["Lamps 57,90€"] * 2, ["Lamps 39,90€", "Lamps 89,90€"]

    assert sorted(kinds_of(*days, is_exact=False)) == ["also_advertised", "perhaps_changed"]


def test_a_reading_that_is_confirmed_late_is_no_change_from_a_price_beside_it():
    first = {"a": "Shop Armchairs from $355", "b": "Our Armchairs start at just $409"}
    right = {"a": "Shop Armchairs from $365"}

    assert kinds_of(first, {"b": first["b"]}, right, right, is_exact=False) == []


def test_a_change_has_no_direction_if_a_misread_digit_could_reverse_it():
    before, after = {"a": "Chairs £381"}, {"a": "Chairs £377"}

    assert kinds_of(before, after) == ["price_cut"]
    assert kinds_of(before, after, is_exact=False) == ["offer_changed"]


def test_a_new_message_is_major_but_no_label_and_nothing_in_a_domains_first_ads():
    listing = ("Corner Shop", "4.6 (2.9K) · Open", ())

    assert set(kinds_of([listing] * 3)) == {"rare_phrase"}
    assert set(kinds_of(["Corner Shop"], [listing] * 3)) == {"rare_phrase"}
    assert kinds_of(["Corner Shop"], ["We Deliver - Corner Shop"]) == ["new_phrase"]


def test_one_sale_in_many_phrases_is_one_move():
    sale = [("Beds", "Get up to 70% off sofas.", ()), ("Beds", None, ["Decor Up to 70% off"])]

    assert kinds_of(["Beds"], [*sale, "Up to 70% Off Everything"]) == ["new_offer"]


def test_a_further_town_after_the_brand_is_minor():
    moves = moves_of(["Telly - Leeds"], ["Telly - Exeter", "Telly - Milton Keynes"] * 2)

    assert [one.is_minor for one in moves] == [True, True]


def test_phrases_that_differ_in_one_slot_are_variants():
    frame = "Watch {} on Telly"
    known = [frame.format(one) for one in ("Leeds", "Derby")]

    moves = moves_of(known, [frame.format(one) for one in ("Exeter", "Milton Keynes")])

    assert [one.kind for one in moves] == [CopyChangeKind.VARIANT] * 2
    assert len({one.family for one in moves}) == 1


def test_a_move_weighs_its_size_times_its_share_and_has_a_fixed_size_without_an_amount():
    def weight(kind, size, share):
        return copy_change_impact(CopyChange(kind, 1, 1, size=size, share=share))

    assert (
        weight(CopyChangeKind.PRICE_CUT, 0.25, 0.5)
        == weight(CopyChangeKind.PRICE_RISE, 0.5, 0.25)
        == 0.125
    )
    assert weight(CopyChangeKind.NEW_OFFER, 0, 0.5) == 0.1
    assert weight(CopyChangeKind.PRICE_RESTORED, 0.5, 1) == weight(CopyChangeKind.OFFER_ENDED, 0, 1)


def test_a_perk_in_every_ad_weighs_less_than_a_tenth_off_a_price():
    [perk] = moves_of({"a": "Sofas"}, {"a": ("Sofas", "Free delivery.", ())})
    [threshold] = moves_of({"a": "Free Shipping Over $50"}, {"a": "Free Shipping Over $30"})
    least = min(
        copy_change_impact(CopyChange(kind, 1, 1, size=0.1, share=1))
        for kind in (
            *PRICE_CHANGE_KINDS - {CopyChangeKind.PRICE_RESTORED},
            CopyChangeKind.BIGGER_DISCOUNT,
            CopyChangeKind.SMALLER_DISCOUNT,
        )
    )

    for move in (perk, threshold):
        assert (move.is_minor, move.share) == (False, 1)
        assert copy_change_impact(move) < least


@given(st.lists(st.lists(st.text("Sale ab$%0138.,-|…{}:I", max_size=14), max_size=3), max_size=3))
def test_words_that_were_shown_before_are_never_a_new_phrase(days):
    every = [words for ads in days for words in ads]

    assert not {"new_phrase", "rare_phrase"} & set(kinds_of([], *days, every, is_exact=False))
