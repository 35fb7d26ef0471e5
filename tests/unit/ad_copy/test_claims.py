"""A direction needs two equal ads, and "launched" and "ended" need evidence too.

In `A → B`, ad A ran for months and stopped 13 days ago, and ad B began the next day. In `A + B`,
both still run. `//` begins the description.
"""

import re
from datetime import date, timedelta

import pytest

from ppcfetch.ad_copy.detector import CopyChangeDetector
from ppcfetch.ad_copy.event_log import CopyEventLog
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory
from ppcfetch.ad_copy.phrasebook import Phrasebook
from ppcfetch.ad_copy.splitting import split_ad
from ppcfetch.days import RECENT_PERIOD

TODAY, DAY = date(2026, 6, 30), timedelta(days=1)


def judge(*ads, is_exact=True, with_messages=False):
    """Return the major moves of offers in 60 days, each with its phrase.

    An ad is its words, its first day and its last day. Day 0 is today.
    """
    book, versions = Phrasebook(()), []
    for number, (words, first, last) in enumerate(ads):
        headline, _, description = words.partition(" // ")
        pieces = [("AR1", one) for one in split_ad(headline, description, (), is_exact=is_exact)]
        read = book.read(pieces)
        ids = [phrase.id for one in pieces for phrase in read[one]]
        days, picture = (TODAY + first * DAY, TODAY + last * DAY), str(number).encode()
        versions.append(
            AdVersion("AR1", str(number), ids, *days, picture=None if is_exact else picture)
        )
    history, found = PhraseHistory({one.id: one for one in book.added}, TODAY), CopyEventLog(())
    rules = CopyChangeDetector(history, found, TODAY - 60 * DAY)
    rules.judge(versions, is_inferred=True)
    rules.offers.find_returns()
    rules.find_endings(RECENT_PERIOD)
    rules.revise()
    moves = ((one.change, history.phrases[one.change.phrase_id]) for one in found.events)
    major = ((move, phrase) for move, phrase in moves if not move.is_minor)
    return [(move, phrase) for move, phrase in major if phrase.terms or with_messages]


def pair(ads):
    old, sign, new = re.split(" ([→+]) ", ads)
    return (old, -200, -13 if sign == "→" else 0), (new, -12, 0)


def kinds(*ads, **options):
    return [move.kind.value for move, _ in judge(*ads, **options)]


def rows(*ads):
    return len({move.family or move.topic for move, _ in judge(*ads)})


@pytest.mark.parametrize(
    ("ads", "kind"),
    [
        ("Tents From $80 → Tents From $60", "price_cut"),
        ("Tents | From $80 | Oakly → OAKLY - from $95 - Tents", "price_rise"),
        ("Tents $80 // Now just $80. → Tents $60 // Now just $60.", "price_cut"),
        ("Oakly // Save 20% on tents. → Oakly // Save 30% on tents.", "bigger_discount"),
        ("Tents Only $80 → Tents: Was $80, Now $60 // Made to last.", "price_cut"),
        ("Boots → Tents: Was $80, Now $60", "price_cut"),
        ("Boots → Tents | Was $80 | Now $60", "price_cut"),
        ("Boots → Tents // Now only $60! Was $80.", "price_cut"),
        ("Oakly | Camping | Tents $80 → Camping | Oakly | Tents $60", "price_cut"),
        ("London | Paris | From £49 → From £39 | London | Paris", "price_cut"),
        ("Pizzas $12 // Now hiring. → Pizzas $9 // Now hiring.", "price_cut"),
        ("From £89 // Oak stools. → From £69 // Oak stools.", "price_cut"),
        ("Boots $60 + Tents: Was $80, Now $60", "price_cut"),
        ("Strom ab 31,5 ct/kWh → Strom ab 27,9 ct/kWh", "price_cut"),
    ],
)
def test_equal_ads_and_an_ad_that_says_was_have_a_direction(ads, kind):
    assert kinds(*pair(ads)) == [kind]


@pytest.mark.parametrize(
    "ads",
    [
        "Parking From £4 a Day // At Cardiff station. → Parking From £11 a Day // At Gatwick.",
        "Kayaks From $500 - Paddle Further → Kayaks From $400 - Made for Rivers",
        "Ski Pass - €60 → Ski Pass - €30 - Children",
        "Sell Your Home for a 1.5% Fee → Sell Your Home for a 1% Fee",
        "Free Delivery Over £50 → Free Delivery Over £30",
        "Tents From $80 → Tents From US$60",
        "Only 10% Deposit → Only 5% Deposit",
        "Tents $80 // Ends 3 May. → Tents $60 // Ends 9 May.",
        "Phones $500 - Kite Model… → Phones $400 - Kite Model…",
        "Oakly // Only £500 for the… → Oakly // Only £400 for the…",
        "London | Paris | From £49 → Paris | London | From £79",
        "New York - Boston // Trains from $49. → Boston - New York // Trains from $29.",
        "Warehouse Jobs | £12.50 per hour → Warehouse Jobs | £13.20 per hour",
        "Now Hiring | $900 a Week → Now Hiring | $1,100 a Week",
        "Prize Draw | £500 → Prize Draw | £900",
        "Tents // Made to last. Only £89. → Tents // Light to carry. Only £69.",
        "Sofas £500 → Sofas Was £800 Now £600",
        "Sofas Was £800 Now £600 → Sofas Was £900 Now £700",
        "Dog Food From £22 + Dog Food From £18",
        "40% Off Coats + 15% Off Coats",
    ],
)
def test_the_same_words_in_other_ads_or_side_by_side_are_only_quoted(ads):
    [(move, _phrase)] = judge(*pair(ads))

    assert move.kind == ("offer_changed" if "→" in ads else "also_advertised")


@pytest.mark.parametrize("is_exact", [True, False])
@pytest.mark.parametrize(
    "ads",
    [
        "Yoga Class £14 → Online Yoga Class £6",
        "Boat Hire £90 → Boat Hire £25 Per Person",
        "Kite 5 Tablet $300 → Kite 5+ Tablet $420",
        "Lapland Trip 3 December £700 → Lapland Trip 23 December £1,100",
        "Eye Test £30 → Full Eye Test Now £19",
        "40% Off Coats + Extra 15% Off Coats",
        "Tours of Iceland £900 → Tours of Ireland £420",
        "Kite S5 - $300 → Kite 55 - $420",
        "Sofas - £399 - Beds - £199 → Sofas - £199 - Beds - £250",
        "From £49 → From £25",
        "Boots → Tents $60, RRP $80",
    ],
)
def test_no_word_sign_or_date_is_struck_out(ads, is_exact):
    levels = {move.level for move, _ in judge(*pair(ads) * 2, is_exact=is_exact)}

    assert 1 not in levels
    assert levels & {2, 3}


@pytest.mark.parametrize(("is_exact", "kind"), [(True, "new_offer"), (False, "price_cut")])
def test_only_pictures_have_noise(is_exact, kind):
    assert kinds(*pair("Cat Beds $80 → Cot Beds $60") * 2, is_exact=is_exact)[0] == kind


@pytest.mark.parametrize(
    ("ads", "level"),
    [
        ("Pottery Course | From £120 → Welding Course | From £190", 3),
        ("Pottery Course | 20% Off + Welding Course | 35% Off", 3),
        ("Pottery Course | Enrol for £120 → Welding Course | Enrol for £190", 2),
    ],
)
def test_a_name_that_mostly_stands_without_its_price_is_quoted(ads, level):
    others = [(f"{one} Course | Small Classes", -200, 0) for one in ("Pottery", "Welding") * 2]

    (move, phrase), *_ended = judge(*pair(ads), *others)

    assert (move.level, phrase.quote.partition(" - ")[0]) == (level, "Welding Course")


@pytest.mark.parametrize(
    ("old_until", "new_until", "kind"),
    [
        (-27, 0, "price_cut"),
        (-28, 0, "offer_changed"),
        (-5, 0, "price_cut"),
        (-2, 0, "also_advertised"),
        (-5, -5, "also_advertised"),
        (-5, -10, "also_advertised"),
    ],
)
def test_the_old_amount_must_have_given_way(old_until, new_until, kind):
    assert kinds(("Tents $80", -200, old_until), ("Tents $60", -20, new_until))[0] == kind


def test_an_amount_that_the_same_ad_showed_just_before_is_no_cut():
    assert kinds(*pair("Tents $80 → Tents $60"), ("Tents $60", -200, -13)) == ["offer_ended"]


@pytest.mark.parametrize("frame", ["{} ${}", "{} | From ${}", "{} | Treat Yourself for ${}"])
def test_a_cut_to_the_price_of_another_product_is_told(frame):
    ads = pair(f"{frame.format('Tents', 80)} → {frame.format('Tents', 60)}")

    assert kinds(*ads, (frame.format("Boots", 60), -200, 0)) == ["price_cut"]


def test_two_products_that_swap_their_prices_restore_none():
    boots = ("Boots $60", -200, -6), ("Boots $80", -5, 0)

    assert kinds(*pair("Tents $80 → Tents $60"), *boots) == ["price_cut", "price_rise"]


@pytest.mark.parametrize(("price", "kind"), [(80, "price_rise"), (40, "price_cut")])
def test_two_ads_that_share_a_phrase_share_no_story(price, kind):
    rome = ("Rome - Flights From £80", -200, -31), ("Rome - Flights From £60", -30, -21)
    oslo = ("Oslo - Flights From £60", -200, -21), (f"Oslo - Flights From £{price}", -20, 0)

    first, second = (move for move, _ in judge(*rome, *oslo))

    assert (first.kind, second.kind) == ("price_cut", kind)
    assert first.wording != second.wording


def test_a_cut_that_says_was_is_restored_by_the_old_words():
    ads = ("Tents $80", -200, -13), ("Tents Now $60, Was $80", -12, -6), ("Tents $80", -5, 0)

    assert kinds(*ads) == ["price_cut", "price_restored"]


@pytest.mark.parametrize(
    "ads",
    [
        (
            "Cloud Backup // Only $6/month with a free drive."
            " → Cloud Backup // Protect your photos for $6/month."
        ),
        "Free Shipping → Oakly // Delivery is free.",
        "Tents $60 → Tents: Was $80, Now $60",
        "Free Delivery Over £50 + Free Delivery",
        "Free Delivery Over £50 → Free Delivery",
        "Oakly → Oakly // We bring it to your door. And it's free!",
        "Oakly // We bring it to your door. And it's free! → Oakly",
        "Free Delivery & Returns + Free Returns",
        "Free Delivery and Returns Over £50 + Free Returns",
        "Oakly → Oakly // Solid oak. Made by hand. Oiled twice. Built to last. On sale.",
        "20% Off Boots From $50 + Save 20%",
        "Up to 50% Off Sofas → Up to 50% Off Beds",
        "Free Breakfast → Free Hot Breakfast",
        "Free Parking → Parking Is Free",
        "Free Parking and Breakfast + Free Breakfast",
        "See what $40 does for your garden this year + $40 Off Mowers",
        "Half Price Sofas → 50% Off Sofas",
        "Sale Now On → Big Sale Today",
        "20% Off Boots From $50 → 20% Off Boots",
        "Oakly → Special Offer!",
        "Oakly → What if petrol is $9 a gallon?",
        "Oakly → 러닝화 오클리 TL 3.0",
    ],
)
def test_other_words_and_other_sums_launch_and_end_nothing(ads):
    assert set(kinds(*pair(ads))) <= ({"new_amount"} if ads.startswith("Oakly") else set())


@pytest.mark.parametrize(
    ("ad", "kind", "quote"),
    [
        ("Rome | £89 Return", "new_offer", "Rome - £89 Return"),
        ("Oakly // Oak stools. Only £89.", "new_offer", "Oakly - Oak stools - Only £89"),
        ("From £89 // Oak stools.", "new_offer", "From £89 - Oak stools"),
        ("Oakly // Made to last. Stools £89.", "new_offer", "Oakly - Stools £89"),
        (
            "Oakly // Oak stools. Made by hand. Oiled twice. Built to last. A pair for only £89.",
            "new_offer",
            "Oakly - Oak stools - A pair for only £89",
        ),
        ("0% Finance for 24 Months", "new_offer", "0% Finance for 24 Months"),
        ("$0 Visit Today", "new_offer", "$0 Visit Today"),
        ("Only 5% Deposit", "new_amount", "Only 5% Deposit"),
        ("Obuoliai 3,99 €", "new_amount", "Obuoliai 3,99 €"),
    ],
)
def test_a_row_quotes_the_headline_and_the_sentence(ad, kind, quote):
    assert [(move.kind, one.quote) for move, one in judge((ad, -3, 0))] == [(kind, quote)]


@pytest.mark.parametrize(
    ("ad", "prices"),
    [
        ("Receive a $40 Gift Certificate Toward Your Next Visit", []),
        ("ソファ１９，８００円", [19800]),
    ],
)
def test_only_what_is_paid_is_a_price(ad, prices):
    [(_move, phrase)] = judge((ad, -3, 0))

    assert [one.amount.value for one in phrase.terms.amounts if one.role == "price"] == prices


def test_a_sales_name_does_not_hide_its_discount():
    ad = "Oakly - Spring Sale // Save up to 35% in our Spring Sale."

    [(move, phrase)] = judge((ad, -3, 0), ("Spring Sale", -3, 0))

    assert (move.size, phrase.headline) == (0.35, "Oakly - Spring Sale")


@pytest.mark.parametrize("frame", ["Boiler Service in {} From £{}", "{} | Boiler Service From £{}"])
def test_one_cut_in_forty_towns_is_one_row(frame):
    towns = [f"{one}{other}ton" for one in "BDGHKMPW" for other in ("ux", "ay", "ir", "ew", "ub")]
    ads = [ad for one in towns for ad in pair(f"{frame.format(one, 90)} → {frame.format(one, 70)}")]

    assert (set(kinds(*ads)), rows(*ads)) == ({"price_cut"}, 1)


def test_many_clearances_and_the_offers_of_one_ad_are_one_row_each():
    sales = {"Kettle": -9, "Toaster": -9, "Fridge": -4, "Oven": -2}

    assert rows(*((f"{one} Clearance", day, 0) for one, day in sales.items())) == 1
    assert rows(("Tents $60 // Free delivery. 10% off boots.", -3, 0)) == 1


def test_a_sale_shares_the_row_of_a_new_price_in_its_ad():
    ad = "Summer Sale // Tents from $60.", -3, 0

    assert (kinds(ad), rows(ad)) == (["new_offer"] * 2, 1)


def test_the_headline_that_an_offer_quotes_is_no_further_row():
    old, bare = ("Oakly", -200, 0), ("Find Your Next Tent", -3, 0)
    offer = "Find Your Next Tent // Get 20% off.", -3, 0

    assert kinds(old, bare, with_messages=True) == ["new_phrase"]
    assert kinds(old, bare, offer, with_messages=True) == ["new_offer"]


@pytest.mark.parametrize(("amount", "is_news"), [("2, 99", False), ("3, 99", True)])
def test_a_stray_space_makes_no_new_amount(amount, is_news):
    ads = f"Maps 50% off, only 2,99 € + Get your guides at 50% off, only {amount} €"

    assert bool(kinds(*pair(ads))) is is_news


@pytest.mark.parametrize(
    ("before", "added", "is_told"), [(2, 3, True), (2, 2, False), (1, 3, False), (5, 5, False)]
)
def test_an_offer_is_quoted_when_its_share_of_the_ads_doubles(before, added, is_told):
    old = [("Oakly", -200, 0)] * 18 + [("20% Off Tents", -200, 0)] * before

    assert kinds(*old, *[("Save 20% on Boots", -5, 0)] * added) == ["offer_spread"] * is_told


@pytest.mark.parametrize(
    ("pause", "unshown", "has_ended"), [(0, 6, False), (0, 7, True), (9, 17, False), (9, 18, True)]
)
def test_a_rarely_shown_offer_takes_longer_to_end(pause, unshown, has_ended):
    ads = ("20% Off Tents", -200, -31 - pause), ("20% Off Tents", -30, -unshown)

    assert kinds(*ads) == ["offer_ended"] * has_ended


@pytest.mark.parametrize(
    "ads", ["Free Parking → Free Breakfast", "Kostenlos parken → Frühstück kostenlos"]
)
def test_another_perk_is_another_offer(ads):
    assert kinds(*pair(ads)) == ["new_offer", "offer_ended"]


def test_an_amount_of_unknown_role_does_not_launch_the_old_discount_beside_it():
    assert kinds(*pair("Obuoliai -30 % + Saldžios kriaušės -30 %, 3,99 €")) == ["new_amount"]


def test_an_amount_that_was_launched_once_ends_once():
    ads = ("Backup for $6/month", -20, -10), ("Photo Storage Only $6", -18, -10)

    launch, end = (move for move, _ in judge(*ads))

    assert (launch.kind, end.kind, end.topic) == ("new_offer", "offer_ended", launch.topic)


@pytest.mark.parametrize(
    ("headline", "is_told"),
    [
        ("Wonderful Things!", False),
        ("Užsuk šiandien!", False),
        ("Insure Your Kite X-5", False),
        ("Insure Your 900RS", False),
        ("We Repair!", True),
        ("Paying Too Much?", True),
    ],
)
def test_two_exclaimed_words_and_a_further_model_are_no_message(headline, is_told):
    old = [(f"Insure Your {one}", -200, 0) for one in ("Van", "Boat")]

    assert kinds(*old, (headline, -3, 0), with_messages=True) == ["new_phrase"] * is_told


def test_two_readings_of_a_new_price_do_not_hide_its_change():
    old, new = pair("Canvas Family Tents From $80 → Canvas Family Tents From $45")
    misread = ("Canvas Famiy Tents From $45", *new[1:])

    [(move, _phrase)] = judge(old, new, misread, is_exact=False)

    assert move.level in {1, 2}


def test_a_job_ad_is_minor_but_an_offer_beside_it_is_not():
    def told(ad):
        return kinds(("Oakly", -200, 0), (ad, -3, 0), with_messages=True)

    assert told("We Need You in Leeds // Now hiring. £900 a week.") == []
    assert told("Pizzas From £9 // Now hiring.") == ["new_offer"]


def test_a_misread_stop_word_does_not_pair_two_products():
    ads = pair("Vols pour Rome | À portir de 149 € → Séjours pour Oslo | À partlr de 68 €")

    assert kinds(*ads * 2, is_exact=False) == ["new_offer", "offer_ended"]
