"""Search, with the real index, and brand alerts compare words in the same way."""

from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from sqlalchemy import create_engine, text

from ppcfetch.brand_alerts.matching import has_brand_word, parse_words
from ppcfetch.catalogue.search.ads import find_ads
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.errors import NotAllowedNow
from ppcfetch.text.comparing.index import build_tsvector
from tests.contract.pages_rig import ad, fetched

SAME = {
    "Pike & Perch": "Pike and Perch outlet/PikeAndPerch/Pike+Perch/Pike und Perch/Pike Perch",
    "Pike and Perch": "Pike & Perch outlet/Pike&Perch/pikeandperch",
    "T&O": "T & O tools/T and O/T+O",
    "Danner's": "Danners menu/DANNER’S/Danner´s",
    "Danners": "Danner's menu",
    "Loreal": "L'Oréal",
    "ZipZap": "Zip-Zap cables/Das Zip‑Zap-Kabel/Zip\xadZap",
    "Zip-Zap": "ZipZap cables/Zip Zap",
    "Big ZipZap Sale": "Big Zip-Zap sale/BigZipZap sale",
    "Möwenhof": "Moewenhof Rabatt/MOWENHOF",
    "Moewenhof": "Möwenhof Rabatt",
    "Ørsted": "Oersted/Orsted",
    "Alder Tools": "Alder™ Tools sale/Alder® Tools/AlderTools™/[Alder Tools]/<Alder Tools>",
    "ガラス": "窓ガラスの修理/ｶﾞﾗｽ",
    "ไม้": "ร้านไม้สัก",
    "เสื้อ": "ซื้อเสื้อผ้าออนไลน์",
    "दिल": "मेरा दिल है",
    "متجر": "أفضل متـــجر هنا/مَتْجَر",
    "متـجر": "متجر",
    "\u06a9\u06ccا": "فروش \u0643\u064aا",  # typed in Persian, written in Arabic
    "\u0643\u064aا": "فروش \u06a9\u06ccا",
    "شرك\u0629": "شرك\u0647/شر\u06a9\u06c3",
    "Shop 24": "Shop \u0662\u0664/Shop \u06f2\u06f4/Shop \u0968\u096a/Shop \u0e52\u0e54",
    "\u06f2\u06f4": "24 hours/\u0662\u0664",
    "Đông": "Ðông",
}
OTHER = {
    "Pike & Perch": "Pike or Perch",
    "T&O": "a trip to Rome/Tando",
    "P&A": "Panda",
    "I.T.": "Buy it now",
    "ZipZap": "Zip zap",
    "Shell": "she’ll",
    "Poet": "pot",
    "1020": "10-20 days",
    "Price": "[Price] Lamps",
    "ガラス": "カラス",
    "カラス": "ガラス",
    "東京": "関東、京都",
    "삼성": "홍삼 성분",
    "ไม้": "ไม่ใช่",
    "ไม": "ไม้",
    "เสื้อ": "เสือ",
    "दिल": "दल/दाल",
}


@pytest.fixture(scope="module")
def connection(databases):
    """A database with one ad."""
    url = databases.migrated()
    engine = create_engine(url)
    fetched(engine, ad(1), domain="shop.example")
    with engine.connect() as opened:
        opened.execute(
            text("INSERT INTO ad_content SELECT domain, advertiser_id, creative_id FROM ads")
        )
        yield opened
    engine.dispose()
    databases.drop(url)


def finds(connection, typed, headline, description=None):
    connection.execute(
        text(
            "UPDATE ad_content SET headline = :headline, description = :description,"
            " search = CAST(:search AS tsvector)"
        ),
        {
            "headline": headline,
            "description": description,
            "search": build_tsvector(headline, description),
        },
    )
    return find_ads(connection, SearchWords.parse(typed), 1).count == 1


@pytest.mark.proof
@pytest.mark.ci_cases("other")
@pytest.mark.parametrize(
    ("cases", "expected"), [(SAME, True), (OTHER, False)], ids=["same", "other"]
)
def test_alerts_searches_exclusions_and_marks_agree(connection, cases, expected):
    for word, texts in cases.items():
        for said in texts.split("/"):
            answers = {
                "alert": has_brand_word(said, word),
                "search": finds(connection, f'"{word}"', said),
                "in text": finds(connection, f'"{word}" in:text', said),
                "left out": not finds(connection, f'sale -"{word}"', said, "sale"),
                "marked": any(dict(SearchWords.parse(f'"{word}"').find_in(said)).values()),
            }
            if expected or " " not in word:
                answers["without quotes"] = finds(connection, word, said)
            assert answers == dict.fromkeys(answers, expected), (word, said)


def test_a_phrase_does_not_reach_into_the_next_text(connection):
    assert finds(connection, "copper kettle", "Real Copper", "Kettle sale")
    assert not finds(connection, '"copper kettle"', "Real Copper", "Kettle sale")


def test_and_finds_the_sign_among_other_words(connection):
    assert finds(connection, "outlet pike and perch", "Pike&Perch Outlet")


@pytest.mark.proof
def test_no_text_is_too_much_for_the_index(connection):
    chain = "-".join(f"{chr(0x430 + place % 29)}{place}x" for place in range(3_000))

    assert finds(connection, "tents", f"Tents {'я' * 5_000}", chain)


# No letter here looks like another one.
PIECES = [
    "pke",
    "Prch",
    "and",
    "und",
    "y",
    "s",
    "T",
    "ö",
    "oe",
    "ß",
    "é",
    "42",
    "ガ",
    "ラ",
    "東",
    "ไม้",
    "ไม",
    "दिल",
    "متجر",
    "ΣΔΣ",
]
JOINTS = ["", "", " ", " ", "-", "'", "&", " & ", " and ", "+", ". ", "™ ", "\u200b", "\u0640"]
OTHER_WAYS = {"ö": "oe", "oe": "ö", "ß": "ss", "é": "e", "ガ": "ｶﾞ", "pke": "p-ke", "ΣΔΣ": "σδς"}


@st.composite
def word_and_text(draw):
    """A word, and a text with its pieces in any spelling and between any signs."""
    pieces = draw(st.lists(st.sampled_from(PIECES), min_size=1, max_size=4))
    joints = [draw(st.sampled_from(JOINTS)) for _ in pieces[1:]] + [""]
    said = draw(st.sampled_from(["", "Buy ", "re-", "新", "["]))
    for piece, joint in zip(pieces, joints, strict=True):
        said += draw(st.sampled_from([piece, piece.upper(), OTHER_WAYS.get(piece, piece)]))
        said += draw(st.just(joint) | st.sampled_from(JOINTS))
    word = "".join(piece + joint for piece, joint in zip(pieces, joints, strict=True))
    return word, said + draw(st.sampled_from(["", " now", "'s", "の", "]"]))


ANY_WORD = st.text(st.characters(codec="utf-8", min_codepoint=1), max_size=8)


@pytest.mark.parametrize("phrase", ["€ ~ 20 tents", "Tents 20 ... %", "%#:00"])
def test_a_phrase_finds_itself_however_far_its_sign_is_from_its_words(connection, phrase):
    assert finds(connection, f'"{phrase}"', f"Buy {phrase.upper()} now")


@pytest.mark.proof
@settings(max_examples=150)
@given(word_and_text() | ANY_WORD.map(lambda word: (word, f"Buy {word} now")))
def test_search_finds_whatever_an_alert_matches(connection, pair):
    typed, said = pair
    with suppress(NotAllowedNow):
        for word in parse_words(typed):
            if has_brand_word(said, word) and not {*word} & {*'"“”„«»'}:
                assert finds(connection, f'"{word}"', said)
                search = SearchWords.parse(word)
                assert search.excluded or search.filters or finds(connection, word, said)
