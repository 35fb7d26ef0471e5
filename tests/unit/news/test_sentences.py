"""A sentence names the rival, and quotes the ad."""

from datetime import UTC, date, datetime

import pytest

from ppcfetch.ad_copy.changes import classify_change
from ppcfetch.ad_copy.copy_changes import CONFIRMED_KINDS, CopyChange
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.splitting import Place
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.sentences.copy_changes import describe_copy_change
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.news_kinds import Kind
from ppcfetch.text.prices.terms import read_terms
from ppcfetch.verdicts.names import brand_name


def phrase(text):
    return Phrase(1, 1, "AR1", text, Place.HEADLINE, is_exact=True, terms=read_terms(text))


def change(was, now, **more):
    old, new = phrase(was), phrase(now)
    kind, size = classify_change(old.terms, new.terms)
    return DetailedRow(
        Kind.WORDING_CHANGED,
        DomainName("quillbase.example"),
        date(2027, 1, 12),
        datetime(2027, 1, 12, tzinfo=UTC),
        title="quillbase.example",
        brand="Quillbase",
        copy_change=CopyChange(CONFIRMED_KINDS.get(kind, kind), 1, 1, 2, 2, size=size),
        phrase=new.quote,
        old_phrase=old.quote,
        phrases=[new, old],
        **more,
    )


@pytest.mark.parametrize(
    ("was", "now", "sentence"),
    [
        (
            "Helpdesk Plans Only $83/mo",
            "Helpdesk Plans Now $67/mo (Was $83/mo)",
            "cut a price from $83 to $67 a month (−19%): “Helpdesk Plans Now $67/mo (Was $83/mo)”",
        ),
        ("Only $40", "Only $50", "raised a price from $40 to $50 (+25%): “Only $50”"),
        (
            "Up to 30% Off Tents",
            "Save 45% on Tents",
            "raised a discount from up to 30% to 45%: “Save 45% on Tents”",
        ),
        (
            "Free Over $50",
            "Free Over $30",
            "now says “Free Over $30” (since 12 January), and earlier said “Free Over $50”",
        ),
        (
            "Gifts Under $50",
            "Gifts Under $25",
            "now says “Gifts Under $25” (since 12 January), and earlier said “Gifts Under $50”",
        ),
        (
            "선물 5만원 이하",
            "선물 3만원 이하",
            "now says “선물 3만원 이하” (since 12 January), and earlier said “선물 5만원 이하”",
        ),
        (
            "Plans $10/mo or $100/yr",
            "Plans $8/mo or $100/yr",
            "cut a price from $10 to $8 (−20%): “Plans $8/mo or $100/yr”",
        ),
        ("{who} {0} $80", "{who} {0} $60", "cut a price from $80 to $60 (−25%): “{who} {0} $60”"),
    ],
)
def test_a_move_is_a_sentence_with_the_rival_first(was, now, sentence):
    assert str(describe_copy_change(change(was, now), date(2027, 1, 20))) == f"Quillbase {sentence}"


def test_a_reseller_is_named_in_place_of_the_rival():
    event = change("Tents $80", "Tents $60", is_by_owner=False, advertiser="Voucher Fox")

    assert str(describe(event)).startswith("Voucher Fox, which advertises Quillbase, cut a price")


def test_words_from_right_to_left_cannot_swap_the_amounts():
    event = change("Tents $80", "Tents $60", is_by_owner=False, advertiser="شركة النور")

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
