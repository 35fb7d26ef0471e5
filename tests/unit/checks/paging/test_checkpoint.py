"""Where a check ends, whether the archive kept its order, and laps: laws over invented pages."""

import json
from datetime import datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.archive.order import MIN_ROWS
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.passes import MAX_EXTRA_PASSES, checkpoint_after, keeps_order
from tests.support.builders import NOON, a_page, an_ad

HOUR = timedelta(hours=1)
type Hours = list[int | None]

hours = st.lists(st.none() | st.integers(0, 60), max_size=MIN_ROWS - 1)
"""Pages too short for stray rows; test_order.py has longer ones."""
ages = st.integers(0, 60)
laps = st.integers(0, 1)


def at(hours_ago: int) -> datetime:
    """Return the time that many hours before noon."""
    return NOON - hours_ago * HOUR


def page(hours_ago: Hours, *, more: bool = True) -> ArchivePage:
    """Return a page of ads that were last shown that many hours ago, or at an unknown time."""
    ads = [
        an_ad(number, last_shown=None if age is None else at(age))
        for number, age in enumerate(hours_ago)
    ]
    return a_page(*ads, next_cursor="more" if more else None)


def down_to(until: int, lap: int = 0) -> Checkpoint:
    """Return the start of a lap that may stop at ads shown more than that many hours ago."""
    return Checkpoint(until=at(until), lap=lap)


def after(*pages: ArchivePage, start: Checkpoint | None = None) -> Checkpoint:
    """Return the checkpoint after some pages."""
    checkpoint = start or Checkpoint()
    for each in pages:
        checkpoint = checkpoint_after(checkpoint, each)
    return checkpoint


def in_order(hours_ago: Hours) -> Hours:
    """Sort the known times newest first and leave the unknown ones where they are."""
    known = iter(sorted(age for age in hours_ago if age is not None))
    return [None if age is None else next(known) for age in hours_ago]


@given(hours)
def test_a_check_without_a_mark_ends_where_the_archive_ends(ages: Hours) -> None:
    assert not after(page(ages)).ended
    assert after(page(ages, more=False)).ended


@given(hours, ages, laps)
def test_a_check_in_order_ends_at_the_first_ad_strictly_older_than_its_mark(
    shown: Hours, until: int, lap: int
) -> None:
    checkpoint = after(page(in_order(shown)), start=down_to(until, lap))

    assert not checkpoint.dirty
    assert checkpoint.until == at(until)
    assert checkpoint.ended == any(age is not None and age > until for age in shown)


@given(hours, ages, laps)
def test_a_page_out_of_order_takes_the_mark_away(shown: Hours, until: int, lap: int) -> None:
    oldest_first = in_order(shown)[::-1]
    disordered = len({age for age in shown if age is not None}) > 1

    checkpoint = after(page(oldest_first), start=down_to(until, lap))

    assert checkpoint.dirty is disordered
    if disordered:
        assert (checkpoint.until, checkpoint.ended) == (None, False)


@given(hours, ages)
def test_a_page_newer_than_the_one_before_is_out_of_order(shown: Hours, oldest: int) -> None:
    newest = min((age for age in shown if age is not None), default=None)
    before = Checkpoint(until=at(90), oldest=at(oldest), lap_pages=1)

    checkpoint = after(page(in_order(shown)), start=before)

    assert checkpoint.dirty is not (newest is None or newest >= oldest)


@given(hours, ages)
def test_an_end_before_the_mark_means_that_everything_was_read(shown: Hours, until: int) -> None:
    ordered = page(in_order(shown), more=False)
    arrived = any(age is not None and age > until for age in shown)

    first = after(ordered, start=down_to(until))
    later = after(ordered, start=down_to(until, lap=1))

    assert first.ended
    assert first.whole is not arrived
    assert (later.whole, later.until) == (False, at(until))


@given(st.lists(hours, min_size=1, max_size=5))
def test_newest_is_of_the_first_page_and_oldest_of_the_last_one_with_times(
    pages: list[Hours],
) -> None:
    checkpoint = after(*map(page, pages))

    first = [age for age in pages[0] if age is not None]
    known = [[age for age in shown if age is not None] for shown in pages]
    last = [shown for shown in known if shown]
    assert checkpoint.newest == (at(min(first)) if first else None)
    assert checkpoint.oldest == (at(max(last[-1])) if last else None)


@pytest.mark.parametrize(
    ("before", "shown", "kept"),
    [
        (None, [], True),
        (5, [], True),
        (None, [1, 1, 2], True),  # ties are in order
        (2, [2, 3], True),
        (3, [2, 4], False),  # newer than the page before
        (None, [2, 1], False),
    ],
)
def test_order_is_newest_first_across_pages(
    before: int | None, shown: Hours, *, kept: bool
) -> None:
    oldest = None if before is None else at(before)

    assert keeps_order(Checkpoint(oldest=oldest), page(shown)) is kept


# Laps


def test_a_check_of_one_page_has_no_further_lap() -> None:
    assert after(page([1, 2], more=False)).ended
    assert after(page([1, 2], more=False)).saw_all


def test_a_longer_check_starts_again_from_the_top_down_to_where_it_began() -> None:
    checkpoint = after(page([1, 2]), page([3], more=False))

    assert checkpoint == Checkpoint(until=at(1), lap=1, whole=True, reading=checkpoint.reading)


def test_laps_follow_until_one_fits_on_a_page() -> None:
    walked = after(page([10, 20]), page([30], more=False))
    second = after(page([5, 6]), page([9, 11]), start=walked)
    third = after(page([4, 5, 6]), start=second)

    assert (second.lap, second.until, second.ended) == (2, at(5), False)
    assert (third.lap, third.ended, third.saw_all) == (2, True, True)


def test_a_refresh_has_laps_and_never_saw_all() -> None:
    walked = after(page([10, 20]), page([30, 50]), start=down_to(40))
    ended = after(page([10, 20]), start=walked)

    assert walked == Checkpoint(until=at(10), lap=1, reading=walked.reading)
    assert (ended.ended, ended.saw_all) == (True, False)


def test_after_a_page_out_of_order_there_is_no_further_lap() -> None:
    checkpoint = after(page([2, 1]), page([3], more=False))

    assert (checkpoint.lap, checkpoint.ended, checkpoint.saw_all) == (0, True, False)


def test_disorder_in_a_later_lap_makes_it_read_to_the_end_and_is_not_forgotten() -> None:
    walked = after(page([10, 20]), page([30], more=False))
    disordered = after(page([5, 4]), start=walked)
    ended = after(page([6, 40], more=False), start=disordered)

    assert (disordered.until, disordered.ended) == (None, False)
    assert (ended.ended, ended.dirty, ended.saw_all) == (True, True, False)


def test_ads_without_any_date_allow_no_further_lap() -> None:
    checkpoint = after(page([None]), page([None], more=False))

    assert (checkpoint.ended, checkpoint.saw_all) == (True, False)


def test_a_lap_of_several_pages_is_the_last_when_nothing_newer_was_shown() -> None:
    """An archive that dates thousands of ads alike is not read from the top twenty times."""
    walked = after(page([10, 10]), page([10, 30], more=False))
    ended = after(page([10, 10]), page([10, 30]), start=walked)

    assert walked.lap == 1
    assert (ended.lap, ended.ended, ended.saw_all) == (1, True, False)


def test_an_archive_that_never_rests_is_left_to_the_next_check() -> None:
    checkpoint, age = after(page([1000]), page([1001], more=False)), 1000
    while not checkpoint.ended:
        age -= 1
        checkpoint = after(page([age]), page([2000]), start=checkpoint)

    assert checkpoint.lap == MAX_EXTRA_PASSES
    assert not checkpoint.saw_all


# Circles


@pytest.mark.parametrize(("length", "before"), [(1, 0), (2, 5), (7, 40), (64, 100)])
def test_a_check_that_goes_in_circles_is_noticed(length: int, before: int) -> None:
    """Any circle meets the mark within two rounds after the next power of two."""
    checkpoint = Checkpoint()
    limit = 4 * (before + length) + 4

    for number in range(1, limit):
        is_straight = number <= before
        cursor = f"straight {number}" if is_straight else f"circle {(number - before) % length}"
        if checkpoint.is_cycle(cursor):
            break
        checkpoint = checkpoint_after(checkpoint, a_page(next_cursor=cursor))
    else:
        pytest.fail("the circle was never noticed")

    assert number > before


def test_a_straight_check_is_never_called_a_circle() -> None:
    checkpoint = Checkpoint()

    for number in range(1, 500):
        assert not checkpoint.is_cycle(f"cursor {number}")
        checkpoint = checkpoint_after(checkpoint, a_page(next_cursor=f"cursor {number}"))

    assert not checkpoint.is_cycle(None)


def test_a_later_lap_may_get_the_cursors_of_the_one_before() -> None:
    walked = after(page([1, 2]), page([3], more=False))

    assert not walked.is_cycle("more")


# JSON


@given(st.lists(hours, max_size=4), st.none() | ages)
def test_a_checkpoint_survives_being_stored(pages: list[Hours], until: int | None) -> None:
    start = Checkpoint() if until is None else down_to(until)
    checkpoint = after(*map(page, pages), start=start)

    assert Checkpoint.from_json(json.loads(json.dumps(checkpoint.to_json()))) == checkpoint


def test_a_check_that_has_not_begun_is_stored_as_nothing() -> None:
    assert Checkpoint().to_json() == {}
    assert Checkpoint.from_json({}) == Checkpoint()


def test_a_top_without_dates_is_read_twice_and_not_in_every_lap():
    lap = page([None, None]), page([1, 9])

    first = after(*lap, start=down_to(5))
    second = after(*lap, start=first)

    assert (first.lap, first.ended) == (1, False)
    assert (second.lap, second.ended, second.saw_all) == (1, True, False)
