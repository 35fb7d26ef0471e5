"""Shortened text and spans of days say nothing false."""

from datetime import date

import pytest

from ppcfetch.formatting import days_in_words, sanitise_text
from ppcfetch.notifications.subject_line import _truncate


@pytest.mark.parametrize(
    "amount",
    [
        "£185",
        "$1,299.50",
        "1 299",
        "40%",
        "$15k",
        "£5bn",
        "£1.5m",
        "$2B",
        "$5 million",
        "3 Mio",
        "500ml",
        "3万5000",
        "5천만",
    ],
)
def test_a_number_is_whole_or_absent(amount):
    text = f"From {amount} today"
    cuts = [sanitise_text(text, longest) for longest in range(7, 7 + len(amount))]
    assert cuts == ["From…"] * (len(amount) - 1) + [f"From {amount}…"]


def test_a_word_after_a_number_is_no_part_of_it():
    assert sanitise_text("Save 5 minutes", 10) == "Save 5 mi…"
    assert sanitise_text("1" + "a" * 20, 6) == "1aaaa…"


@pytest.mark.parametrize("amount", ["£5bn", "£5 million", "1 299"])
def test_the_subject_of_a_mail_has_no_part_of_a_number(amount):
    words = f"Oak says “Win {amount} today”"

    assert _truncate(words, words.index(" today") - 1) == "Oak says “Win…”"
    assert _truncate(words, len(words) - 1) == f"Oak says “Win {amount}…”"


@pytest.mark.parametrize(
    ("first", "last", "words"),
    [
        (date(2026, 12, 15), date(2026, 12, 16), "on 15 and 16 December"),
        (date(2026, 11, 30), date(2026, 12, 1), "on 30 November and 1 December"),
        (date(2026, 12, 15), date(2026, 12, 17), "between 15 and 17 December"),
    ],
)
def test_nothing_happens_between_two_days_in_a_row(first, last, words):
    assert days_in_words(first, last, last) == words
