"""Requests for one page when there are several egresses to the archive."""

from datetime import timedelta
from typing import Any

import pytest

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.rate_limit.shared import RateRules
from ppcfetch.checks.paging.fetch_page import ArchiveAccess, fetch_page
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
    ProxyFailed,
    Retryable,
)
from tests.support.archives.emulated import LoneRun
from tests.support.builders import BLUEBIRD, a_job
from tests.support.fakes.rate_limit import FakeRateLimiter
from tests.support.stage import StageArchive, StageClock

ONE, TWO, THREE = "one:1", "two:2", "three:3"
QUERY = Query(BLUEBIRD)
AGAIN = {"attempts": 1, "error": "odd"}


class Egresses:
    """Several egresses to one archive, which gives `answers` in order."""

    def __init__(self, *names: str, max_wait: float = 60) -> None:
        self.clock = StageClock()
        self.archive = StageArchive(pages=1)
        self.rate_limiter = FakeRateLimiter(None, self.clock.monotonic, RateRules(), names)
        self.access = ArchiveAccess(
            self.archive, self.rate_limiter, self.clock, timedelta(seconds=max_wait)
        )

    def request(self, **job: Any) -> ArchivePage:
        """Return the page, or raise what ends the job."""
        steps = fetch_page(LoneRun(a_job(**job)), QUERY, None, access=self.access)
        while True:
            try:
                next(steps)
            except StopIteration as end:
                page: ArchivePage = end.value
                return page


def test_a_request_that_fails_is_repeated_over_the_next_free_egress() -> None:
    egresses = Egresses(ONE, TWO, THREE)
    egresses.archive.answers = [ProxyFailed("407"), ArchiveBlocked("captcha")]

    page = egresses.request()

    assert page.ads
    assert egresses.archive.ways == [ONE, TWO, THREE]


@pytest.mark.parametrize(
    ("max_wait", "answers", "retry_after", "tried"),
    [
        pytest.param(
            60,
            [
                ArchiveThrottled("429", retry_after=timedelta(seconds=300)),
                ArchiveThrottled("429", retry_after=timedelta(seconds=90)),
            ],
            timedelta(seconds=90),
            [ONE, TWO],
            id="until the first egress is free",
        ),
        pytest.param(-1, [ProxyFailed("refused")], timedelta(0), [ONE], id="its time has run out"),
    ],
)
def test_a_job_rests(
    max_wait: float, answers: list[Retryable], retry_after: timedelta, tried: list[str]
) -> None:
    egresses = Egresses(ONE, TWO, max_wait=max_wait)
    egresses.archive.answers = [*answers]

    with pytest.raises(ArchiveThrottled) as rested:
        egresses.request()

    assert rested.value.retry_after == retry_after
    assert egresses.archive.ways == tried


def test_an_ordinary_failure_is_not_repeated_over_another_egress() -> None:
    """The archive may be unable to answer this query; the attempt counts."""
    egresses = Egresses(ONE, TWO)
    egresses.archive.answers = [ArchiveUnavailable("503")]

    with pytest.raises(ArchiveUnavailable):
        egresses.request()

    assert egresses.archive.ways == [ONE]


@pytest.mark.parametrize(
    ("first", "second", "tried"),
    [
        pytest.param({}, AGAIN, [ONE, TWO], id="the first time: another egress"),
        pytest.param(AGAIN, {}, [ONE, ONE], id="the second time: the egress is not to blame"),
    ],
)
def test_after_an_unreadable_answer(
    first: dict[str, Any], second: dict[str, Any], tried: list[str]
) -> None:
    egresses = Egresses(ONE, TWO)
    egresses.archive.answers = [ArchiveUnreadable("odd", field="1")]

    with pytest.raises(ArchiveUnreadable):
        egresses.request(**first)
    if second:
        egresses.clock.sleep(20)  # until the sweeper has surely published the job again
    egresses.request(**second)

    assert egresses.archive.ways == tried


def test_the_only_egress_does_not_rest_after_an_unreadable_answer() -> None:
    egresses = Egresses(ONE)
    egresses.archive.answers = [ArchiveUnreadable("odd", field="1")]

    with pytest.raises(ArchiveUnreadable):
        egresses.request()
    egresses.request()

    assert egresses.clock.monotonic() == Egresses(ONE).clock.monotonic()
