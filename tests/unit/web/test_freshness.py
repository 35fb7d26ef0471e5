"""The freshness bar: what each state says, and its button."""

from datetime import timedelta
from typing import Any

import pytest

from ppcfetch.accounts.users import User
from ppcfetch.archive.ad import TotalRange
from ppcfetch.catalogue.extent import Extent, PartialReason
from ppcfetch.catalogue.views import DomainPage, PreviewProgress, WaitStatus
from ppcfetch.checks.lifecycle.check import Check, CheckKind, CheckState, Freshness
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause
from tests.support.site import ADA, DOMAIN, NOW, OPERATOR, a_fetch
from web.domain_page.bar import BarAction, FreshnessBar
from web.domain_page.freshness import bar_for

HOUR = timedelta(hours=1)
DAY = timedelta(days=1)
MOMENT = timedelta(seconds=6)
ACTIVE = CheckState.ACTIVE
TOTAL = TotalRange(2_000, 3_000)


def done(age: timedelta, **changes: Any) -> Check:
    return a_fetch(asked_at=NOW - age - timedelta(seconds=48), finished_at=NOW - age, **changes)


def bar(
    *checks: Check,
    user: User | None = None,
    requested: bool = False,
    tried: timedelta | None = None,
    **page: Any,
) -> FreshnessBar:
    """Return the bar of a domain with these checks, newest first."""
    complete = next((check for check in checks if check.state is CheckState.DONE), None)
    checked = complete.finished_at if complete else None
    facts: dict[str, Any] = {
        "ads": 231 if complete else 0,
        "freshness": Freshness(checked, NOW - tried if tried is not None else checked),
    }
    shown = DomainPage(DOMAIN, NOW, checks=checks, last_complete=complete, **(facts | page))
    return bar_for(shown, DAY, user, requested=requested)


@pytest.mark.parametrize(
    ("checks", "page", "sentence"),
    [
        ([], {}, "Not checked yet."),
        (
            [done(2 * HOUR)],
            {"total": TotalRange(200, 300)},
            "Checked 2 hours ago. This page can be checked again in 22 hours.",
        ),
        (
            [done(12 * DAY)],
            {"total": TOTAL, "extent": Extent(PartialReason.SHORT_LIST)},
            "Checked 12 days ago. Only 231 of 2,000–3,000 ads were found.",
        ),
        (
            [done(12 * DAY)],
            {"extent": Extent(PartialReason.DELAYED)},
            "Checked 12 days ago. Some ads may be missing.",
        ),
        ([done(12 * DAY)], {}, "Checked 12 days ago."),
        (
            [done(HOUR)],
            {"ads": 0},
            (
                "Google’s archive lists no ads for this domain. Checked 60 minutes ago."
                " This page can be checked again in 23 hours."
            ),
        ),
        (
            [done(HOUR, shrunk=True)],
            {},
            (
                "Checked 60 minutes ago. Almost none of the known ads were returned. This is more"
                " likely an archive fault than a real change, so we kept what we had. The next"
                " check reads everything again. This page can be checked again in 23 hours."
            ),
        ),
    ],
)
def test_a_page_says_how_old_and_how_complete_it_is(
    checks: list[Check], page: dict[str, Any], sentence: str
) -> None:
    shown = bar(*checks, **page)

    assert f"{shown.spoken} {shown.note.striptags()}".strip() == sentence
    assert "checked again" not in shown.spoken
    assert not shown.is_live


@pytest.mark.parametrize(
    ("state", "found", "earlier", "sentence"),
    [
        (
            CheckState.FAILED,
            0,
            0,
            "The check failed. Reason: the answer was cut. Reference 42.",
        ),
        (
            CheckState.FAILED,
            200,
            0,
            (
                "200 of 2,000–3,000 ads were found. Then the check failed."
                " The most recently shown ads come first. Reference 42."
            ),
        ),
        (
            CheckState.CANCELLED,
            200,
            0,
            "Stopped. 200 of 2,000–3,000 ads were found, the most recently shown first.",
        ),
        (
            CheckState.CANCELLED,
            0,
            0,
            "Not checked yet. The check was stopped before anything was found.",
        ),
        (
            CheckState.FAILED,
            0,
            2_345,
            ("Checked 12 days ago. The check of 30 Nov 2026, 10:59 UTC failed. Reference 42."),
        ),
        (
            CheckState.PARTIAL,
            100,
            2_345,
            ("Checked 12 days ago. The check of 30 Nov 2026, 10:59 UTC ended early. Reference 42."),
        ),
        (
            CheckState.CANCELLED,
            100,
            2_345,
            ("Checked 12 days ago. The check of 30 Nov 2026, 10:59 UTC was stopped."),
        ),
    ],
)
def test_a_check_that_did_not_end_well_hides_nothing_that_is_known(
    state: CheckState, found: int, earlier: int, sentence: str
) -> None:
    latest = a_fetch(
        state, id=42, found=found, error="the answer was cut", finished_at=NOW - 2 * HOUR
    )
    before = [done(12 * DAY)] if earlier else []

    shown = bar(latest, *before, ads=earlier or found, total=TOTAL if found or earlier else None)

    assert shown.spoken == sentence


@pytest.mark.parametrize(
    ("user", "age", "action", "label"),
    [
        (None, HOUR, BarAction.NOTHING, ""),
        (ADA, HOUR, BarAction.NOTHING, ""),
        (OPERATOR, HOUR, BarAction.CHECK, "Check now"),
        (None, 2 * DAY, BarAction.SIGN_IN, "Sign in to check"),
        (ADA, 2 * DAY, BarAction.CHECK, "Check now"),
    ],
)
def test_a_stale_domain_can_be_checked(
    user: User | None, age: timedelta, action: BarAction, label: str
) -> None:
    shown = bar(done(age), user=user)

    assert (shown.action, shown.label) == (action, label)
    assert shown.auto_submits is (user is ADA and action is BarAction.CHECK)


@pytest.mark.parametrize(("tried", "submits"), [(2 * HOUR, False), (2 * DAY, True)])
def test_a_page_does_not_request_again_what_was_tried_recently(
    tried: timedelta, *, submits: bool
) -> None:
    shown = bar(a_fetch(CheckState.CANCELLED, finished_at=NOW - tried), user=ADA, tried=tried)

    assert (shown.label, shown.auto_submits) == ("Check again from the top", submits)


def test_a_check_that_was_cancelled_lately_can_be_continued() -> None:
    cancelled = a_fetch(CheckState.CANCELLED, total=TOTAL, finished_at=NOW - MOMENT)

    shown = bar(cancelled, user=ADA, tried=MOMENT, ads=231, total=TOTAL)

    assert (shown.label, shown.continues_check, shown.auto_submits) == ("Read all", True, False)
    assert shown.spoken.endswith("The rest takes about 17 pages.")


@pytest.mark.parametrize(
    ("user", "requested", "action", "label"),
    [
        (None, False, BarAction.NOTHING, ""),
        (ADA, False, BarAction.CHECK, "Keep it running"),
        (ADA, True, BarAction.STOP, "Stop and keep results"),
        (OPERATOR, True, BarAction.STOP, "Stop and keep results"),
        (OPERATOR, False, BarAction.END, "Stop for everyone"),
    ],
)
def test_an_active_check_can_be_requested_as_well_or_stopped(
    user: User | None, action: BarAction, label: str, *, requested: bool
) -> None:
    shown = bar(a_fetch(ACTIVE), done(HOUR), user=user, requested=requested)

    assert (shown.action, shown.label, shown.auto_submits) == (action, label, False)


def queued(ahead: int, workers: int, *, for_seconds: float = 0) -> WaitStatus:
    since = NOW - timedelta(seconds=for_seconds)
    return WaitStatus(due_since=since, ahead=ahead, workers=workers, typical_duration=MOMENT)


PAUSE = Pause(Pool.INTERACTIVE, NOW - HOUR, "root@host", "maintenance until 7")


@pytest.mark.parametrize(
    ("waiting", "sentence"),
    [
        (WaitStatus(), "Asking the archive. The first ads appear in a moment."),
        (queued(0, 1), "Next in the queue."),
        (
            queued(0, 1, for_seconds=100),
            "Next in the queue. All workers are busy. This check should start within 100 seconds.",
        ),
        (
            queued(0, 1, for_seconds=9),
            "Next in the queue. All workers are busy. This check should start within 15 seconds.",
        ),
        (
            queued(2, 1),
            (
                "Number 3 in the queue. All workers are busy."
                " This check should start within 25 seconds."
            ),
        ),
        (queued(0, 0), "Next in the queue. No worker is available, so this check has to wait."),
        (
            WaitStatus(pause=PAUSE, due_since=NOW, ahead=0, workers=1),
            ("Checks are paused. Reason: maintenance until 7. This check continues afterwards."),
        ),
        (
            WaitStatus(resumes_at=NOW + timedelta(minutes=4), error="the archive is busy"),
            "Waiting for the archive. Trying again in 4 minutes. Reason: the archive is busy.",
        ),
    ],
)
def test_a_waiting_check_says_what_it_waits_for(waiting: WaitStatus, sentence: str) -> None:
    shown = bar(a_fetch(ACTIVE, pages=0, found=0), waiting=waiting)

    assert (shown.spoken, shown.is_live) == (sentence, True)


def test_only_operators_read_who_has_paused_checks() -> None:
    pages = [
        bar(a_fetch(ACTIVE), user=user, waiting=WaitStatus(pause=PAUSE)).spoken
        for user in (None, ADA, OPERATOR)
    ]

    assert ["By root@host, since 30 Nov 2026, 11:00 UTC." in page for page in pages] == [
        False,
        False,
        True,
    ]


@pytest.mark.parametrize(
    ("pages", "total", "words", "progress"),
    [
        (13, TotalRange(20_000, 30_000), " of about 20,000–30,000 ads", (13, 200)),
        (19, TOTAL, " of about 2,000–3,000 ads", (19, 20)),
        (20, TOTAL, " of about 2,000–3,000 ads", (20, 21)),
        (31, TOTAL, " of about 2,000–3,000 ads", (31, 32)),
        (1, TotalRange(142, 142), "", (1, 2)),
        (1, None, "", None),
    ],
)
def test_a_first_check_names_the_archives_total_unless_it_has_found_more(
    pages: int, total: TotalRange | None, words: str, progress: tuple[int, int] | None
) -> None:
    shown = bar(a_fetch(ACTIVE, pages=pages, total=total))

    assert (shown.headline, shown.progress) == (f"First check{words}.", progress)
    assert shown.spoken.endswith("Almost done.") is (pages == 31)


@pytest.mark.parametrize(
    ("ads", "words"),
    [
        (2_000, "231 ads so far, the most recently shown first. Almost done."),
        (20_000, "Done within 7 minutes."),
        (200_000, "Done within 97 minutes."),
        (2_000_000, "Done within 17 hours."),
    ],
)
def test_estimates_are_rounded_up(ads: int, words: str) -> None:
    begun = NOW - timedelta(seconds=2 * 100)
    check = a_fetch(ACTIVE, started_at=begun, pages=100, total=TotalRange(ads, ads * 3 // 2))

    assert bar(check).spoken.endswith(words)


def test_a_refresh_is_not_estimated_by_the_total() -> None:
    check = a_fetch(ACTIVE, kind=CheckKind.SHORT, until=NOW - DAY, pages=2, total=TOTAL)

    shown = bar(check, done(2 * DAY))

    assert shown.spoken == "Checking again. 14 new ads so far."
    assert shown.progress is None


def test_ads_that_fill_a_gap_are_not_called_new() -> None:
    check = a_fetch(ACTIVE, pages=9, found=900, new=600)

    shown = bar(check, done(HOUR), extent=Extent(PartialReason.SHORT_LIST))

    assert shown.spoken.startswith("Checking again. 900 ads so far, ")


def test_the_bar_stays_live_while_previews_are_read() -> None:
    shown = bar(done(2 * DAY), previews=PreviewProgress(40, Pool.BULK))

    assert shown.is_live
    assert shown.preview_notice == "Texts and pictures of the newest ads are still being read."


def test_a_large_domain_waits_until_somebody_wants_the_rest() -> None:
    """The pace is that of the pages so far, without the time that it has waited since."""
    check = a_fetch(
        ACTIVE, pages=200, found=20_000, started_at=NOW - DAY, total=TotalRange(900_000, 10**6)
    )
    waiting = WaitStatus(for_agreement=True, last_page_at=NOW - DAY + timedelta(minutes=4))

    visitor, ada = (bar(check, user=user, ads=20_000, waiting=waiting) for user in (None, ADA))

    assert ada.spoken == (
        "The newest 20,000 ads have been found. The check has stopped."
        " The rest takes about 8,800 pages, 3 hours at the current rate."
    )
    assert (ada.action, ada.label, ada.is_live) == (BarAction.CHECK, "Read all", False)
    assert visitor.action is BarAction.SIGN_IN


def test_a_refresh_promises_no_first_ads_above_those_that_are_there() -> None:
    shown = bar(a_fetch(ACTIVE, id=42, pages=0, found=0), done(2 * DAY))

    assert shown.spoken == "Asking the archive. Any new ads will be added to those below."
