"""Every language has all its words, and a text is in one only if something shows it."""

import pytest

from ppcfetch.text.languages import language_of, vocab_checksum
from ppcfetch.text.languages.loader import (
    ENGLISH,
    OTHER_LANGUAGES,
    lower_unaccented,
    vocab_pattern,
    vocabularies,
)
from ppcfetch.text.prices.terms import OfferKind, read_terms

KNOWN = [code for code in vocabularies() if code != OTHER_LANGUAGES]
OPTIONAL = {"hints", "bare_price", "large_sums", "models", "abbreviations"}
OPTIONAL |= {"earned_fee", "by_the", "units", "amenities", "jobs", "jobs_and_prizes", "journeys"}
NO_PATTERNS = {"has_alphabet", "letters", "own_words", "hints", "symbols", "examples"}
NO_PATTERNS |= {"numerals", "multiples", "currencies", "large"}
EXAMPLES = [
    (code, *one) for code, parts in vocabularies().items() for one in parts["examples"].items()
]


def reading_of(text, **options):
    """Return the terms of a phrase in the way that the examples in the files of words give them."""
    terms = read_terms(text, **options)
    if terms is None:
        return ""
    amounts = [f"{one.role} {one.amount.value.normalize():f}" for one in terms.amounts]
    return " ".join([*(amounts or [terms.kind]), terms.detail]).strip()


def test_twelve_languages_are_known():
    assert {"en", "ko", "ja", "de", "fr", "es", "pt", "it", "nl", "pl", "ru", "zh"} <= {*KNOWN}


@pytest.mark.parametrize("code", KNOWN)
def test_a_language_has_every_part(code):
    english, parts = vocabularies()[ENGLISH], vocabularies()[code]

    assert {*parts} - OPTIONAL == {*english} - OPTIONAL
    assert all(value or value is False for value in parts.values())
    for table in ("perks", "periods", "payment", "free_payment"):
        assert {name for name, words in parts[table].items() if words} == {*english[table]}


@pytest.mark.parametrize("code", KNOWN)
def test_a_language_has_an_example_of_every_role_and_kind(code):
    shown = {word for one in vocabularies()[code]["examples"].values() for word in one.split(" ")}

    assert {"price", "discount", "threshold", "", *OfferKind} - {OfferKind.AMOUNT} <= shown


@pytest.mark.parametrize("code", vocabularies())
def test_every_part_compiles_and_needs_words_to_match(code):
    for part in {*vocabularies()[code]} - NO_PATTERNS:
        assert not vocab_pattern(code, part).search(""), part


@pytest.mark.parametrize(("code", "text", "reading"), EXAMPLES)
def test_the_examples_of_a_language_are_read_as_they_say(code, text, reading):
    assert reading_of(text) == reading
    assert language_of(text) in {code, ""}


@pytest.mark.parametrize(
    "text",
    [
        "Doprava zdarma od 999 Kč",
        "Brezplačna dostava od 50 €",
        "Безкоштовна доставка від 500 грн",
        "Безплатна доставка от 50 лв",
        "Ilmainen toimitus yli 50 €",
        "Gratis ongkir min. Rp50.000",
        "Enviament gratuït a partir de 50 €",
        "Cludiant am ddim dros £50",
        "Kunsinna bla ħlas minn €50",
        "Seachadadh saor in aisce os cionn €50",
        "Senpaga livero ekde $50",
        "Vi betaler portoen fra 500 kr",
        "Δωρεάν μεταφορικά από 50 €",
    ],
)
@pytest.mark.parametrize("context", ["", "Shop the best tents with your family today"])
def test_a_threshold_in_an_unknown_language_is_never_a_price(text, context):
    assert reading_of(text, context=context).split()[0] in {"threshold", "unknown"}


@pytest.mark.parametrize(
    ("text", "options", "role"),
    [
        ("Chairs £381", {}, "price"),
        ("Parkas: CHF 121", {}, "unknown"),
        ("Parkas: CHF 121", {"context": "Made for the mountains"}, "price"),
        ("Sofas 799 kr", {"context": "Find your new sofa"}, "price"),
        ("Zapatillas 59 €", {"context": "Descubre nuestra tienda"}, "price"),
        (
            "Senpaga Livero Ekde $50",
            {"context": "Senpaga Livero Ekde $50. Belaj Tendoj Kaj Varmaj Dormosakoj"},
            "unknown",
        ),
        (
            "Theo Side Table £71",
            {"context": "Theo Side Table £71. Made by hand in our own workshop"},
            "price",
        ),
        ("Flights to Kraków From £49", {}, "price"),
        ("£71", {}, "price"),
        ("£71", {"is_named": False}, "unknown"),
        ("From £71", {"is_named": False}, "price"),
        ("$49/mo", {"is_named": False}, "price"),
        ("Free Tote Once Your Bag Hits $80", {}, "unknown"),
        ("Free Delivery: From $50", {}, "threshold"),
    ],
)
def test_a_price_needs_evidence(text, options, role):
    assert reading_of(text, **options).split()[0] == role


@pytest.mark.parametrize(
    ("text", "says_was"),
    [
        ("Tents: Was $80, Now $60", True),
        ("Zelte nur 60 €, vorher 80 €", True),
        ("Tents $60 (RRP $80)", False),
        ("Zelte nur 60 €, UVP 80 €", False),
    ],
)
def test_a_list_price_is_not_the_shops_own_earlier_price(text, says_was):
    terms = read_terms(text)

    assert (terms.former.value, terms.says_was) == (80, says_was)


def test_a_countrys_dollar_keeps_its_letters_when_glued_to_a_word():
    assert read_terms("Rain Jacket, BlueNZ$89").amounts[0].amount.unit == "NZ$"


def test_one_shared_word_does_not_give_a_long_ad_its_language():
    ad = "Senpaga Livero Ekde $50. Belaj Tendoj Kaj Dormosakoj Por Via Tuta Familio. Venu Al Ni"

    assert reading_of("Senpaga Livero Ekde $50", context=ad) == "unknown 50"


def test_a_plain_text_keeps_each_character_in_its_place():
    assert lower_unaccented("İndirim ÉTÉ ５０％ 할인 バッグ") == "indirim ete 50% 할인 バッグ"


def test_the_fingerprint_fits_32_bits():
    assert 0 < vocab_checksum() < 2**32
