"""What follows each reply of the archive, wherever a check stands."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.paging.checkpoint import MAX_RESTARTS, Checkpoint
from ppcfetch.checks.paging.next_step import (
    AskAgain,
    PagingState,
    StartFromTop,
    Store,
    decide_next_step,
)
from ppcfetch.errors import (
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
    WaitReason,
)
from ppcfetch.queue.outcome import Dead, RetryLater, outcome_for_error
from tests.support.builders import NOON, a_job, a_page, an_ad

TOP, LATER = Checkpoint(), Checkpoint(cursor="b", lap_pages=1, newest=NOON, leaves_top=True)
OLD = replace(LATER, is_old=True)
SPENT = replace(OLD, restarts=MAX_RESTARTS)
FOREIGN = replace(LATER, provider="serpapi")
FAR_ENOUGH = replace(LATER, until=NOON - timedelta(hours=50))
NOT_FAR_ENOUGH = replace(LATER, until=NOON - timedelta(hours=150))

NO_CURSOR = a_page(*map(an_ad, range(100)), total=TotalRange(200, 300), is_full=True)
PAGE, EMPTY = replace(NO_CURSOR, next_cursor="c"), a_page()
DOWN, REJECTED = ArchiveUnavailable("503"), ArchiveRejected("400")
UNREADABLE = ArchiveUnreadable("odd", field="1")
BREAKER_OPEN = ArchiveThrottled("503")
BREAKER_OPEN.__cause__ = DOWN


def at(checkpoint, failures=0, reason=None, **facts):
    job = a_job(
        pages=checkpoint.lap_pages + checkpoint.lap,
        attempts=failures,
        error="failed" if failures else None,
        wait_reason=reason and WaitReason(reason),
    )
    return PagingState(job, checkpoint, **facts)


def describe(step):
    match step:
        case Store(checkpoint=Checkpoint(is_repeat=True)):
            return "store, repeat"
        case Store(checkpoint=Checkpoint(identifies=True)):
            return "store, identify"
        case Store(checkpoint=after):
            return "store, end" if after.ended else "store"
        case AskAgain(error):
            return f"again: {error.reason}" if error.reason else "again"
        case StartFromTop(Checkpoint(cursor=None)):
            return "top"
    return type(step).__name__.lower()


@pytest.mark.parametrize(
    ("position", "reply", "step"),
    [
        (at(TOP), PAGE, "store"),
        (at(LATER), DOWN, "again"),
        (at(LATER), UNREADABLE, "fail"),
        (at(LATER), REJECTED, "top"),
        (at(TOP), REJECTED, "fail"),
        # A page without a cursor.
        (at(TOP), NO_CURSOR, "store, repeat"),
        (at(LATER, 5), NO_CURSOR, "store, repeat"),
        (at(replace(LATER, is_repeat=True)), NO_CURSOR, "store, end"),
        (at(replace(LATER, is_repeat=True)), PAGE, "store"),
        (at(LATER), replace(NO_CURSOR, is_full=False), "store, end"),
        (at(LATER), replace(NO_CURSOR, total=None), "store, end"),
        (at(LATER), replace(NO_CURSOR, total=TotalRange(100, 200)), "store, end"),
        (at(LATER), replace(NO_CURSOR, total=TotalRange(100, 201)), "store, repeat"),
        (at(FAR_ENOUGH), NO_CURSOR, "store, end"),
        (at(NOT_FAR_ENOUGH), NO_CURSOR, "store, repeat"),
        # No ads.
        (at(TOP), EMPTY, "store, end"),
        (at(TOP, is_advertiser=True), EMPTY, "store, identify"),
        (at(Checkpoint(identifies=True), had_ads=True), EMPTY, "store, end"),
        (at(TOP, had_ads=True), EMPTY, "again: empty_top"),
        (at(TOP, 1, "empty_top", had_ads=True), EMPTY, "store, end"),
        (at(Checkpoint(lap=1)), EMPTY, "again: empty_top"),
        (at(OLD.restart(), 1, "empty_page"), EMPTY, "again: empty_top"),
        (at(OLD.restart(), 2, "empty_top"), EMPTY, "store, end"),
        (at(Checkpoint(lap=1), provider="serpapi"), EMPTY, "store, end"),
        (at(LATER, 1, "empty_page"), EMPTY, "again: empty_page"),
        (at(LATER, 2, "empty_page"), EMPTY, "store, end"),
        # An old cursor gets a useless reply.
        (at(OLD), EMPTY, "again: empty_page"),
        (at(OLD, 0, "share"), EMPTY, "again: empty_page"),
        (at(OLD, 1, "empty_page"), EMPTY, "top"),
        (at(OLD, 1, "share"), EMPTY, "top"),
        (at(SPENT, 1, "empty_page"), EMPTY, "fail"),
        (at(OLD), UNREADABLE, "again: unreadable"),
        (at(OLD, 1, "unreadable"), UNREADABLE, "top"),
        (at(OLD, 1, "unreadable"), PAGE, "store"),
        # An old cursor gets no reply.
        (at(OLD), DOWN, "again"),
        (at(OLD, 1), DOWN, "again: cursor_fails"),
        (at(OLD, 1), BREAKER_OPEN, "again: cursor_fails"),
        (at(OLD, 1), ArchiveThrottled("429"), "again"),
        (at(OLD, 2, "cursor_fails"), DOWN, "again"),
        (at(OLD, 2, "cursor_fails"), PAGE, "again: top_answers"),
        (at(OLD, 2, "top_answers"), DOWN, "top"),
        (at(OLD, 2, "top_answers"), PAGE, "store"),
        # The cursor of another source.
        (at(FOREIGN), PAGE, "store"),
        (at(FOREIGN), EMPTY, "top"),
        (at(FOREIGN), DOWN, "top"),
    ],
)
def test_what_follows_a_reply(position, reply, step):
    assert describe(decide_next_step(position, reply)) == step


@pytest.mark.parametrize("checkpoint", [OLD, FOREIGN])
def test_a_cursor_that_has_brought_ads_is_not_doubted_at_its_repeat(checkpoint):
    repeat = decide_next_step(at(checkpoint), NO_CURSOR).checkpoint

    assert describe(decide_next_step(at(repeat, 1), DOWN)) == "again"


def test_an_unreadable_top_gets_its_own_repeat_after_an_unreadable_cursor():
    def outcome_of(checkpoint, job):
        step = decide_next_step(PagingState(job, checkpoint), UNREADABLE)
        if isinstance(step, StartFromTop):
            return outcome_of(step.checkpoint, job)
        return outcome_for_error(step.error, job, max_attempts=5, jitter=0)

    job = at(OLD).job
    for attempts in (1, 2):
        retry = outcome_of(OLD, job)
        assert isinstance(retry, RetryLater)
        job = replace(job, attempts=attempts, error=retry.error, wait_reason=retry.reason)

    assert outcome_of(OLD, job) == Dead("odd")
