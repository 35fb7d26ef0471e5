"""Shortened text and spans of days say nothing false."""

from datetime import date

import pytest

from ppcfetch.words import days_in_words, plain


@pytest.mark.parametrize("amount", ["£185", "$1,299.50", "1 299", "40%", "$15k"])
def test_a_number_is_whole_or_absent(amount):
    text = f"From {amount} today"
    cuts = [plain(text, longest) for longest in range(7, 7 + len(amount))]
    assert cuts == ["From…"] * (len(amount) - 1) + [f"From {amount}…"]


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
