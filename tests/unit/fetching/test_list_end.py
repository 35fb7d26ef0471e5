"""When a list has broken off."""

from datetime import timedelta

import pytest

from ppcfetch.fetching.refresh.list_end import ListEnd, classify_list_end


@pytest.mark.parametrize(
    ("found", "total", "had", "days", "expected"),
    [
        (674, 900, 950, 0, ListEnd.BROKEN_OFF),
        (675, 900, 950, 0, ListEnd.ORDINARY),
        (299, 900, 400, 0, ListEnd.BROKEN_OFF),
        (300, 900, 400, 0, ListEnd.ORDINARY),
        (200, 900, 950, 13.9, ListEnd.BROKEN_OFF),
        (200, 900, 950, 14, ListEnd.STAYS_SHORT),
        pytest.param(200, 200, 950, 0, ListEnd.ORDINARY, id="the total has fallen too"),
        pytest.param(5, 30, 950, 0, ListEnd.ORDINARY, id="the total shows a takedown"),
        pytest.param(200, 2000, 4450, 0, ListEnd.BROKEN_OFF, id="the total shows no takedown"),
        pytest.param(200, None, 950, 0, ListEnd.ORDINARY, id="no total"),
        pytest.param(0, 900, 950, 0, ListEnd.ORDINARY, id="an empty first page"),
        pytest.param(200, 900, 0, 0, ListEnd.ORDINARY, id="a first check"),
    ],
)
def test_a_list_breaks_off_far_below_its_total_and_its_past(found, total, had, *, days, expected):
    broken_for = timedelta(days=days)
    judged = classify_list_end(found, total, had=had, broken_for=broken_for, stayed_short=False)
    assert judged is expected


@pytest.mark.parametrize(
    ("found", "expected"),
    [(200, ListEnd.STAYS_SHORT), (5, ListEnd.BROKEN_OFF), (950, ListEnd.ORDINARY)],
)
def test_a_believed_list_can_break_off_again_or_recover(found, expected):
    judged = classify_list_end(found, 900, had=200, broken_for=timedelta(0), stayed_short=True)
    assert judged is expected
