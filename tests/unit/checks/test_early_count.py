"""When a partly read domain's count is exact, and which of two counts is kept."""

from datetime import date, timedelta

import pytest

from ppcfetch.checks.lifecycle.early_count import EarlyCount, choose_count
from ppcfetch.days import start_of

FIRST, LATER = date(2026, 11, 10), date(2026, 11, 20)
RUNNING_FROM, SECOND = start_of(date(2026, 11, 7)), timedelta(seconds=1)
EXACT, BOUND = EarlyCount(500, FIRST, is_exact=True), EarlyCount(500, FIRST)


@pytest.mark.parametrize(
    ("stored", "found", "pages", "is_replaced"),
    [
        (EXACT, EarlyCount(50, LATER, is_exact=True), 1, True),
        (EXACT, EarlyCount(300, LATER, is_exact=True), 4, True),
        (EXACT, EarlyCount(300, LATER), 3, False),
        (EXACT, EarlyCount(900, LATER), 9, True),
        (EXACT, EarlyCount(501, FIRST), 9, False),
        (BOUND, EarlyCount(600, LATER), 1, False),
        (BOUND, EarlyCount(50, LATER, is_exact=True), 1, True),
    ],
)
def test_only_a_better_count_replaces_the_stored_one(stored, found, pages, is_replaced):
    assert choose_count(stored, found, pages) == (found if is_replaced else stored)
