"""What counts as a use of a brand word."""

from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.brand_alerts.matching import domain_has_word, has_brand_word, parse_words
from ppcfetch.brand_alerts.suspects import searches_for
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow

USES = {
    "Bluebird": "BLUEBIRD sale/Bluébírd/Bluebird’s/Bluebirdʼs/Bluebird™/[Bluebird]/Bluebird-Jacken"
    "/Вluеbіrd/ВLUЕBІRD/BIuebird/B1ueb1rd/Blueblrd/𝐁𝐥𝐮𝐞𝐛𝐢𝐫𝐝/Ｂｌｕｅｂｉｒｄ/ʙʟᴜᴇʙɪʀᴅ/Blue\u200bbi\xadrd"
    "/Buy\u200bBluebird/新作Bluebirdの靴/Bluebird를/Bluebird²",
    "Copper Kettle": "copper\nkettle/Copper - Kettle/CopperKettle/C0pper Kettle",
    "Lumina": "Lurnina",
    "Ikea": "lKEA/İKEA/ıkea",
    "Aldi": "AIdi",
    "Levi's": "Levis/LEVI’S",
    "Levis": "Levi’s",
    "H&M": "H & M",
    "Größe": "GROSSE",
    "Ørsted": "orsted",
    "雲の森": "新しい雲の森ホテル",
    "ガスト": "ｶﾞｽﾄで",
    "삼성": "삼성전자",
    "สิงห์": "เบียร์สิงห์เย็น",
    "Сбер": "СБЕР/Cбep",
    "Ερμής": "ΕΡΜΗΣ/ερμης",
    "टाटा": "नई टाटा कार",
}
OTHER_WORDS = {
    "Bluebird": "Bluebirds/a blue bird/Truebluebird/Bluebeard/Bluebird24",
    "Copper Kettle": "Kettle Copper/copper tea kettle",
    "Mall": "Mail/MAIL",
    "Shell": "she’ll",
    "Loo": "100 days",
    "ガスト": "カスト",
    "राम": "रामायण",
    "a.*b": "a or b",
}


@pytest.mark.parametrize("word", USES)
def test_a_word_is_found_in_any_spelling(word):
    assert [text for text in USES[word].split("/") if not has_brand_word(text, word)] == []


@pytest.mark.parametrize("word", OTHER_WORDS)
def test_other_words_are_not_the_brand(word):
    assert [text for text in OTHER_WORDS[word].split("/") if has_brand_word(text, word)] == []


@pytest.mark.parametrize(
    ("word", "named", "others"),
    [
        ("Bluebird", "mybluebirdshop blue-bird b1uebird bluеbird", "bluebeard"),
        ("Copper Kettle", "copperkettle-sale copper-kettle", "copper"),
        ("Apple", "applestore my-apple", "pineapple"),
        ("UPS", "ups-parcel", "upscale groups"),
        ("Example", "example", "shop"),
        ("Pike & Perch", "pikeandperch pike-und-perch mypikeperch", "pike-or-perch"),
        ("Möwenhof", "moewenhof mowenhof-shop möwenhof", "mewenhof"),
        ("T&O", "t-and-o", "trip-to-rome tando"),
    ],
)
def test_longer_words_may_be_run_together_in_a_domain(word, named, others):
    labels = f"{named} {others}".split()
    found = [one for one in labels if domain_has_word(DomainName.parse(f"{one}.example"), word)]
    assert found == named.split()


def test_the_archive_is_asked_as_domains_spell_a_word():
    assert {"pikeandperch", "pikeperch", "moewenhof"} < {
        *searches_for(["Pike & Perch", "Möwenhof"])
    }


def test_each_word_is_kept_once():
    assert parse_words(' Bluebird, BLUEBÍRD;\n"Sky  Tent",') == ["Bluebird", "Sky Tent"]


@given(st.text(max_size=12))
def test_any_word_is_refused_or_found_as_it_was_saved(typed):
    with suppress(NotAllowedNow):
        for word in parse_words(typed):
            assert has_brand_word(f"Buy {word} now", word)
