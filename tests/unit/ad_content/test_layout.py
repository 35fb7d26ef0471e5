"""Which lines of a text ad are which field, and how lines are joined."""

import pytest

from ppcfetch.ad_content.layout import OcrLine, Word, parse_ad_fields

BLACK, GREY, PALE = 40, 85, 120


def line(text, top=0, *, shade=GREY, is_blue=False, **more):
    words = [Word(word, 0, 0) for word in text.split()]
    return OcrLine(words, is_blue, top, top + 27, shade, **more)


def ad(*below, headline=("Lamps",)):
    blue = [line(text, is_blue=True) for text in headline]
    return parse_ad_fields([line("www.shop.example/", shade=GREY + 9), *blue, *below])


@pytest.mark.parametrize("end", ["Shop.example", "From $49.99", "Free Ship..."])
def test_no_line_of_a_headline_is_taken_for_the_address(end):
    words = ad(headline=["Lamps For Every Room", end])

    assert (words.headline, words.display_url) == (
        f"Lamps For Every Room {end}",
        "www.shop.example/",
    )


@pytest.mark.parametrize(
    "lines",
    [
        [line("Warm light."), line("Bewertung", 50, shade=BLACK), line("", 90, has_stars=True)],
        [line("Warm light."), line("4.8 (312)", 44, has_stars=True)],
        [line("Warm light."), line("20% off", 44, shade=BLACK), line("Until May", 80)],
        [line("Warm light."), line("Open until eight", 70)],
        [line("Leeds · 14 Canal Wharf", shade=PALE), line("Warm", 44), line("light.", 88)],
    ],
    ids=["rating", "only stars", "promotion", "set apart", "place"],
)
def test_what_stands_around_a_description_is_no_part_of_it(lines):
    assert ad(*lines).description == "Warm light."


@pytest.mark.parametrize(
    ("first", "second", "joined"),
    [
        ("Wall-", "Mounted", "Wall-Mounted"),
        ("Lamps -", "Sale", "Lamps - Sale"),
        ("Tisch-", "und Stehlampen", "Tisch- und Stehlampen"),
        ("和紙の", "ランプ", "和紙のランプ"),
        ("纸艺灯具", "3折", "纸艺灯具3折"),
        ("纸艺灯具 -", "新款", "纸艺灯具 - 新款"),
        ("종이", "조명", "종이 조명"),
    ],
)
def test_lines_are_joined_as_they_were_written(first, second, joined):
    assert ad(headline=[first, second]).headline == joined


@pytest.mark.parametrize(
    ("from_the_left", "is_right_to_left", "written"),
    [
        (["ימים", "3", "תוך"], True, ["תוך", "3", "ימים"]),
        (
            ["חדש", "Nine", "&", "Ten", "-", "מנורות"],
            True,
            ["מנורות", "-", "Nine", "&", "Ten", "חדש"],
        ),
        (["Buy", "נייר", "מנורות", "now"], False, ["Buy", "מנורות", "נייר", "now"]),
    ],
)
def test_words_are_in_reading_order(from_the_left, is_right_to_left, written):
    assert line(" ".join(from_the_left), is_right_to_left=is_right_to_left).text.split() == written


def test_the_text_below_a_sitelink_does_not_hide_the_next_one():
    links = [line("Floor", is_blue=True), line("Tall ones."), line("Garden", is_blue=True)]

    assert ad(line("Warm light."), *links).sitelinks == ("Floor", "Garden")
