"""What people type into the search field, and how its words are found in a text."""

import unicodedata

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.search.reference import ArchiveReference
from ppcfetch.text.folding import edit_distance, fold_text, folded_words


@pytest.mark.parametrize(
    ("typed", "expression"),
    [
        ("rain jackets", "'rain' & 'jackets':*"),
        ("Größe x", "'grosse' & 'x'"),
        ('"free returns" boots', "'free' <-> 'returns' & 'boots':*"),
        ("„free returns“", "'free' <-> 'returns'"),
        ("boots -used", "'boots' & !('used')"),
        ('boots -"last sizes"', "'boots' & !(('last' & 'sizes' | 'lastsizes':*))"),
        ("東京 広告", "'東' <-> '京' & '広' <-> '告'"),
        ("it's 50 off", "'it' <-> 's' & '50' & 'off':*"),
        ("' | & ! \\ :*", ""),
        ("-used", "!('used')"),
    ],
)
def test_a_search_is_written_for_the_database(typed: str, expression: str) -> None:
    assert SearchWords.parse(typed).certain_tsquery == expression


def test_filters_are_kept_apart_from_words() -> None:
    found = SearchWords.parse(
        'advertiser:"Summit & Sons" Domain:shop.example country:GB ski size:9'
    )

    assert (found.advertiser, found.domain, found.country) == (
        "Summit & Sons",
        "shop.example",
        "GB",
    )
    assert found.phrases == [("ski",), ("size", "9")]
    assert not SearchWords.parse("-used country:GB").is_specific


@given(st.text())
def test_whatever_is_typed_becomes_a_search_without_strange_signs(typed: str) -> None:
    words = SearchWords.parse(typed)

    for query in (words.certain_tsquery, words.possible_tsquery, words.excluded_tsquery):
        rest = query.replace("<->", "").translate(dict.fromkeys(map(ord, "'&|!():* ")))
        assert all(letter.isalnum() or not letter.isascii() for letter in rest)


@pytest.mark.parametrize(
    ("typed", "text", "marked"),
    [
        ("grosse ski", "Größe L: Skier & GROSSE", ["Größe", "Skier", "GROSSE"]),
        ('"free returns"', "Free-Returns, free and returns", ["Free-Returns"]),
        ("広告", "東京の広告と広場", ["広告"]),
        ("-free returns", "free returns", ["returns"]),
        ("½", "1/2 price", ["1/2"]),
        ("moewenhof", "Der Mo\u0308wenhof™ lädt ein", ["Mo\u0308wenhof"]),
        ("copper kettle", "Buy CopperKettle", ["CopperKettle"]),
        ("ガスト", "ｶﾞｽﾄで", ["ｶﾞｽﾄ"]),
    ],
)
def test_found_words_are_marked(typed: str, text: str, marked: list[str]) -> None:
    parts = list(SearchWords.parse(typed).find_in(text))

    assert [part for part, is_found in parts if is_found] == marked
    assert "".join(part for part, _is_found in parts) == text


@given(st.text())
def test_folded_words_are_found_where_they_stand(text: str) -> None:
    text = unicodedata.normalize("NFC", text)

    found = list(folded_words(text))

    assert [word for word, _begin, _end in found] == fold_text(text).split()
    assert all(word in fold_text(text[begin:end]).split() for word, begin, end in found)


@pytest.mark.parametrize(
    ("typed", "found"),
    [
        ("AR01234567890123456001", ("AR01234567890123456001", None, None)),
        ("cr00000000000000000001", (None, "CR00000000000000000001", None)),
        (
            "https://adstransparency.google.com/advertiser/AR012345678/creative/CR98765432?region=DE",
            ("AR012345678", "CR98765432", None),
        ),
        (
            "https://adstransparency.google.com/?region=anywhere&domain=shop.example",
            (None, None, "shop.example"),
        ),
        ("(CR98765432).", (None, "CR98765432", None)),
        (
            "See <adstransparency.google.com/?domain=ar20240001.example",
            (None, None, "ar20240001.example"),
        ),
        (
            "google.com/url?q=https%3A%2F%2Fadstransparency.google.com%2Fadvertiser%2FAR012345678",
            ("AR012345678", None, None),
        ),
    ],
)
def test_ids_and_addresses_of_the_archive_are_recognized(
    typed: str, found: tuple[str | None, str | None, str | None]
) -> None:
    assert ArchiveReference.parse(typed) == ArchiveReference(*found)


@pytest.mark.parametrize(
    "typed",
    [
        "ar15 rifle",
        "shop.example",
        "CARS",
        "google.com/?domain=x.example",
        "tent AR20240001",
        "ar20240001.example",
        "oak.example/?from=adstransparency.google.com/?domain=x.example",
    ],
)
def test_other_texts_are_no_references(typed: str) -> None:
    assert ArchiveReference.parse(typed) is None


@pytest.mark.parametrize(
    ("one", "other", "wrong"),
    [
        ("nike", "nike", 0),
        ("nkie", "nike", 1),
        ("nke", "nike", 1),
        ("bluebrid-outdor", "bluebird-outdoor", 2),
        ("", "abc", 3),
    ],
)
def test_the_distance_counts_wrong_letters(one: str, other: str, wrong: int) -> None:
    assert edit_distance(one, other) == edit_distance(other, one) == wrong
