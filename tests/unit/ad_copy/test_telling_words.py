"""Which words of a phrase are its own, and which are noise."""

import pytest

from ppcfetch.ad_copy.keys import (
    content_words,
    has_stop_word,
    is_message,
    shape_of,
    without_amounts,
)
from ppcfetch.ad_copy.splitting import split_ad
from ppcfetch.text.languages import language_of
from ppcfetch.text.prices.terms import read_terms


def own_words(text):
    return content_words(without_amounts(text, read_terms(text)), language_of(text))


@pytest.mark.proof
@pytest.mark.parametrize(
    "text",
    [
        *("£71", "Now only $49/mo", "Book now from £49 per person", "Get 50% Off"),
        *("단돈 9,900원", "월 9,900원부터", "1,980円から", "只要99元", "Nur 49 € im Monat"),
        *("À partir de 49 €", "Desde 49 €", "Vanaf € 49", "Już od 49 zł", "Всего от 990 ₽"),
    ],
)
def test_a_phrase_that_names_no_thing_has_no_own_words(text):
    assert not own_words(text)


def test_a_name_has_the_same_keys_with_and_without_a_price():
    assert content_words("Oak Side Table", "en") == own_words("Oak Side Table £71") != frozenset()


@pytest.mark.parametrize(
    "text",
    ["Book Online Today", "Official Site", "Learn More", "In Stock", "지금 구매하기", "今すぐ購入"],
)
def test_a_call_to_action_names_no_thing(text):
    assert has_stop_word(text, language_of(text))
    assert not content_words(text)


def test_a_message_speaks_to_the_reader_and_a_name_does_not():
    assert all(map(is_message, ["We Repair Any Brand", "Paying Too Much?", "No Hidden Fees"]))
    assert not any(map(is_message, ["Bunk Beds for Kids", "Flights to New York", "Oak Park"]))


@pytest.mark.parametrize("frame", ["Ancora {} giorni di saldi", "세일 {}일 남음", "セールあと{}日"])
def test_a_countdown_is_no_part_of_a_phrase(frame):
    assert shape_of(frame.format(3), None) == shape_of(frame.format(2), None)


@pytest.mark.parametrize(
    ("description", "phrases"),
    [
        ("Ends in {COUNTDOWN(2030-01-31 23:59:59,5)}. Hurry.", ["Ends in […]", "Hurry"]),
        ("Gratis ab mind. 50 €. Jetzt kaufen.", ["Gratis ab mind. 50 €", "Jetzt kaufen"]),
        ("От 990 руб. в месяц. От 5 руб. Звоните.", ["От 990 руб. в месяц", "От 5 руб", "Звоните"]),
    ],
)
def test_tags_and_abbreviations_do_not_break_a_sentence(description, phrases):
    assert [one.text for one in split_ad(None, description, (), is_exact=True)] == phrases
