"""A sentence names a thing and a rival only where the words leave no doubt, and else quotes."""

from datetime import UTC, date, datetime

import pytest

from ppcfetch.domain_name import DomainName
from ppcfetch.events.event import Event
from ppcfetch.events.words import describe
from ppcfetch.news_kinds import Kind
from ppcfetch.phrases.changes import name_change
from ppcfetch.phrases.moves import SETTLED, Move
from ppcfetch.phrases.phrase import Phrase
from ppcfetch.phrases.splitting import Place
from ppcfetch.phrases.things import name_thing
from ppcfetch.prices.terms import read_terms
from ppcfetch.verdicts.names import brand_name


def phrase(text):
    """Return an offer. Words before " - " are the name beside it."""
    name, _, own = text.rpartition(" - ")
    beside = Phrase(2, 2, "AR1", name, Place.HEADLINE, is_exact=True) if name else None
    return Phrase(
        1, 1, "AR1", own, Place.HEADLINE, is_exact=True, terms=read_terms(own), name=beside
    )


def change(was, now, **more):
    old, new = phrase(was), phrase(now)
    kind, size = name_change(old.terms, new.terms)
    return Event(
        Kind.WORDING_CHANGED,
        DomainName("quillbase.example"),
        date(2027, 1, 12),
        datetime(2027, 1, 12, tzinfo=UTC),
        title="quillbase.example",
        brand="Quillbase",
        move=Move(SETTLED.get(kind, kind), 1, 1, 2, 2, size=size),
        phrase=new.quote,
        old_phrase=old.quote,
        phrases=[new, old],
        **more,
    )


@pytest.mark.parametrize(
    ("text", "thing"),
    [
        ("Helpdesk Plans Now $67/mo (Was $83/mo)", "Helpdesk Plans"),
        ("Get Our Newsletters for only $47/mo when you order online", "Newsletters"),
        ("Take 35% off Booking Pages, from $42/mo", "Booking Pages"),
        ("Find Flights to Rome Today - From £49", "Flights to Rome"),
        ("New York Hotels From $99", "New York Hotels"),
        ("All Terrain Tyres $120", "All Terrain Tyres"),
        ("2.5 Inch Drives $49", "2.5 Inch Drives"),
        ("Winterjacken jetzt nur 89 €", "Winterjacken"),
        ("캠핑 텐트 단 99,000원", "캠핑 텐트"),
        ("札幌のホテルが¥3,300から", "札幌のホテル"),
        ("Rucksacks, Now CHF 315-Tested on Real Mountains", ""),
        ("Upgrade Your Kitchen for $999", ""),
        ("Rome - Hotels From £49", ""),
        ("Now Only $49", ""),
        ("20% Off Everything", ""),
        ("Soft Warm Light Merino Hiking Summer Socks $9", ""),
    ],
)
def test_a_thing_is_named_in_the_ads_own_words_or_not_at_all(text, thing):
    assert name_thing(phrase(text)) == thing


@pytest.mark.parametrize(
    ("was", "now", "sentence"),
    [
        (
            "Helpdesk Plans Only $83/mo",
            "Helpdesk Plans Now $67/mo (Was $83/mo)",
            "cut Helpdesk Plans from $83 to $67 a month (−19%)",
        ),
        ("Only $40", "Only $50", "raised a price from $40 to $50 (+25%): “Only $50”"),
        (
            "Up to 30% Off Tents",
            "Save 45% on Tents",
            "raised its discount on Tents from up to 30% to 45%",
        ),
        (
            "Free Shipping Over $50",
            "Free Shipping Over $30",
            "changed “Free Shipping Over $50” to “Free Shipping Over $30”",
        ),
        ("Gifts Under $50", "Gifts Under $25", "changed “Gifts Under $50” to “Gifts Under $25”"),
        ("선물 5만원 이하", "선물 3만원 이하", "changed “선물 5만원 이하” to “선물 3만원 이하”"),
        ("Plans $10/mo or $100/yr", "Plans $8/mo or $100/yr", "cut Plans from $10 to $8 (−20%)"),
        ("{who} {0} $80", "{who} {0} $60", "cut {who} {0} from $80 to $60 (−25%)"),
    ],
)
def test_a_move_is_a_sentence_with_the_rival_first(was, now, sentence):
    assert str(describe(change(was, now))) == f"Quillbase {sentence}"


def test_a_reseller_is_named_in_place_of_the_rival():
    event = change("Tents $80", "Tents $60", is_owners=False, advertiser="Voucher Fox")

    assert str(describe(event)).startswith("Voucher Fox, which advertises Quillbase, cut Tents")


def test_words_from_right_to_left_cannot_swap_the_amounts():
    event = change("Tents $80", "Tents $60", is_owners=False, advertiser="شركة النور")

    assert str(describe(event)).count("\u2068") == str(describe(event)).count("\u2069") > 0


@pytest.mark.parametrize(
    ("name", "domain", "brand"),
    [
        ("Quillbase, Inc.", "quillbase.example", "Quillbase"),
        ("Tarn & Tor Ltd", "tarn-and-tor.example", "Tarn & Tor"),
        ("NORTHING GEAR AG", "northinggear.example", "Northing Gear"),
        ("ORLO GmbH", "orlo.example", "ORLO"),
        ("Müller Möbel GmbH", "mueller-moebel.example", "Müller Möbel"),
        ("Lodging.com B.V.", "lodging.com", "Lodging.com"),
        ("Jane Doe", "quillbase.example", ""),
        ("Cheap Quillbase Coupons", "quillbase.example", ""),
        (None, "quillbase.example", ""),
    ],
)
def test_a_brand_is_the_part_of_a_name_that_spells_the_domain(name, domain, brand):
    assert brand_name(name, DomainName(domain)) == brand
