"""Pure decisions about jobs and checks."""

from datetime import timedelta

import pytest

from ppcfetch.checks.lifecycle.check import CheckState, Freshness, outcome_of
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import RunBudget
from tests.support.builders import NOON, a_job

DAY = timedelta(days=1)


def test_progress_forgives_starts_and_attempts() -> None:
    """Poison means starts without progress."""
    job = a_job(starts=4, attempts=7, pages=2)

    advanced = job.advanced({"cursor": "next"})

    assert (advanced.starts, advanced.attempts, advanced.pages) == (0, 0, 3)


@pytest.mark.parametrize(
    ("job", "pages", "state"),
    [
        (JobState.DONE, 0, CheckState.DONE),
        (JobState.DEAD, 0, CheckState.FAILED),
        (JobState.DEAD, 2, CheckState.PARTIAL),
        (JobState.CANCELLED, 2, CheckState.CANCELLED),
    ],
)
def test_the_job_decides_how_its_check_ends(job: JobState, pages: int, state: CheckState) -> None:
    assert outcome_of(job, pages) is state


@pytest.mark.parametrize(
    ("checked", "attempted", "stale", "asks"),
    [
        (None, None, True, True),
        (NOON - DAY, NOON - DAY, True, True),
        (NOON - DAY / 2, NOON - DAY / 2, False, False),
        # it failed an hour ago: the page must not ask again on its own
        (None, NOON - DAY / 24, True, False),
        (NOON - 2 * DAY, NOON - DAY / 24, True, False),
        (NOON - 2 * DAY, NOON - DAY, True, True),
    ],
)
def test_a_page_requests_a_check_once_a_window(
    checked: object, attempted: object, *, stale: bool, asks: bool
) -> None:
    """Stale is not enough: nobody may have tried within the window."""
    freshness = Freshness(checked, attempted)  # type: ignore[arg-type]  # from the table above

    assert freshness.is_stale(NOON, DAY) is stale
    assert freshness.is_checked_on_visit(NOON, DAY) is asks


@pytest.mark.parametrize(
    ("pages", "seconds", "used_up"), [(19, 19.9, False), (20, 0, True), (0, 20, True)]
)
def test_a_budget_is_used_up_by_pages_or_time(pages: int, seconds: float, *, used_up: bool) -> None:
    """Whichever comes first."""
    budget = RunBudget(pages=20, time=timedelta(seconds=20))

    assert budget.is_exhausted(pages=pages, spent=timedelta(seconds=seconds)) is used_up
