"""How far a check reads, and what is concluded from where it ended."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.archive.ad import Ad, ArchivePage
from ppcfetch.checks.lifecycle.check import Check, CheckDepth, CheckKind, CheckReason, CheckState
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.outcome import Dead
from tests.contract.database_rig import Rig, an_ad

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
NOON = datetime.now(UTC).replace(hour=12, minute=0, second=0, microsecond=0) - 60 * DAY
"""Not fixed, since a check does not expect ads that may have aged out."""
HOUR = timedelta(hours=1)
SHOP = DomainName("shop.example")
CLOSE = CheckDepth(overlap=HOUR)
MANY = 30


def shown(number: int, hours_ago: float, **values: object) -> Ad:
    """Return an ad that was last shown this long before noon."""
    return replace(an_ad(number), last_shown=NOON - hours_ago * HOUR, **values)  # type: ignore[arg-type]


def page(*ads: Ad, more: bool = False) -> ArchivePage:
    return ArchivePage(ads, "more" if more else None, None)


def begin(
    database: Rig, *, pool: Pool = Pool.INTERACTIVE, depth: CheckDepth | None = None
) -> Lease:
    """Request the shop's domain and lease its job."""
    request = CheckRequest(
        SHOP, CheckReason.COMMAND, force=True, limits=CheckLimits(depth=depth or CheckDepth())
    )
    [(job_id, _)] = database.checks.request(request).jobs
    return database.lease(job_id, pool=pool)


def check_of(database: Rig, lease: Lease) -> Check:
    return database.checks.get(database.check_id(lease.job.id))


def read_whole(database: Rig, *ads: Ad) -> Check:
    """Read a domain of one page to its end."""
    return check_of(database, database.step(begin(database), page(*ads)))


def checkpoint_of(database: Rig, lease: Lease) -> Checkpoint:
    return Checkpoint.from_json(database.row(lease.job.id).checkpoint)


@pytest.mark.quick_cases("fake")
def test_a_complete_domain_is_read_again_down_to_its_mark_minus_an_overlap(database: Rig) -> None:
    read_whole(database, shown(1, 1), shown(2, 2))

    refresh = begin(database, depth=CheckDepth(overlap=2 * HOUR))

    asked = check_of(database, refresh)
    assert (asked.kind, asked.until) == (CheckKind.SHORT, NOON - 3 * HOUR)
    assert checkpoint_of(database, refresh) == Checkpoint(until=NOON - 3 * HOUR)


def test_a_refresh_ends_at_the_first_ad_older_than_its_mark(database: Rig) -> None:
    read_whole(database, *(shown(n, n) for n in range(1, MANY)))
    refresh = begin(database, depth=CheckDepth(overlap=2 * HOUR))

    refresh = database.step(refresh, page(shown(90, 0), shown(1, 1), shown(4, 4), more=True))

    done = check_of(database, refresh)
    assert (done.state, done.kind, done.new) == (CheckState.DONE, CheckKind.SHORT, 1)
    assert (done.unseen, done.shrunk) == (None, False)
    assert check_of(database, begin(database)).until == NOON - DAY


def test_ads_out_of_order_turn_a_short_check_into_a_full_one(database: Rig) -> None:
    read_whole(database, shown(1, 1), shown(2, 2))
    refresh = begin(database)

    refresh = database.step(refresh, page(shown(3, 40), shown(1, 1), more=True))

    walked = check_of(database, refresh)
    assert (walked.state, walked.kind, walked.in_order) == (
        CheckState.ACTIVE, CheckKind.FULL, False,
    )  # fmt: skip
    assert checkpoint_of(database, refresh).until is None
    database.step(refresh, page(shown(2, 50)))
    assert check_of(database, refresh).state is CheckState.DONE
    assert check_of(database, begin(database)).kind is CheckKind.FULL


def test_everything_is_read_again_after_a_while_and_on_request(database: Rig) -> None:
    read_whole(database, shown(1, 1))
    database.passes(10 * DAY)

    old = check_of(database, begin(database, depth=CheckDepth(full_every=10 * DAY)))
    database.checks.cancel(old.id)
    asked = check_of(database, begin(database, depth=CheckDepth(full=True)))
    database.checks.cancel(asked.id)
    young = check_of(database, begin(database, depth=CheckDepth(full_every=11 * DAY)))

    assert (old.kind, asked.kind, young.kind) == (
        CheckKind.FULL, CheckKind.FULL, CheckKind.SHORT,
    )  # fmt: skip


def refresh(database: Rig, *pages: ArchivePage) -> Check:
    """Refresh the shop's domain."""
    lease = begin(database, depth=CLOSE)
    assert check_of(database, lease).kind is CheckKind.SHORT
    for each in pages:
        lease = database.step(lease, each)
    return check_of(database, lease)


def test_a_short_check_that_reaches_the_end_counts_as_a_full_one(
    database: Rig,
) -> None:
    read_whole(database, *(shown(n, n) for n in range(1, MANY)))
    database.passes(10 * DAY)

    done = refresh(database, page(shown(1, 0), shown(2, 0.5)))

    assert (done.state, done.kind, done.unseen) == (CheckState.DONE, CheckKind.FULL, MANY - 3)
    later = begin(database, depth=CheckDepth(full_every=5 * DAY))
    assert check_of(database, later).kind is CheckKind.SHORT


def test_an_empty_answer_to_a_refresh_is_flagged_and_removes_nothing(
    postgres: Rig,
) -> None:
    read_whole(postgres, *(shown(n, n) for n in range(MANY)))

    empty = refresh(postgres, page())
    found_again = begin(postgres)

    assert (empty.state, empty.shrunk, empty.unseen) == (CheckState.DONE, True, None)
    assert check_of(postgres, found_again).kind is CheckKind.FULL
    postgres.step(found_again, page(*(shown(n, n) for n in range(MANY))))
    whole = check_of(postgres, found_again)
    assert (whole.new, whole.found, whole.unseen, whole.shrunk) == (0, MANY, 0, False)


def test_after_pages_out_of_order_the_unseen_ads_are_unknown(database: Rig) -> None:
    read_whole(database, *(shown(n, n) for n in range(1, MANY)))

    done = refresh(database, page(shown(2, 2), shown(1, 1), more=True), page(shown(3, 3)))

    assert (done.state, done.in_order, done.unseen) == (CheckState.DONE, False, None)
    assert database.due.admit() == []


def test_after_several_pages_a_refresh_reads_the_top_again(
    database: Rig,
) -> None:
    read_whole(database, *(shown(n, n) for n in range(1, MANY)))
    walk = begin(database, depth=CLOSE)
    walk = database.step(walk, page(shown(4, 0.1), shown(5, 0.2), more=True))
    walk = database.step(walk, page(shown(1, 1), shown(3, 3), more=True))
    until = checkpoint_of(database, walk).until

    database.step(walk, page(shown(6, 0), shown(4, 0.1), shown(5, 0.2), more=True))

    done = check_of(database, walk)
    assert until == NOON - 0.1 * HOUR
    assert (done.state, done.kind, done.pages, done.found) == (
        CheckState.DONE, CheckKind.SHORT, 3, 5,
    )  # fmt: skip
    assert check_of(database, begin(database, depth=CLOSE)).until == NOON - 1.1 * HOUR


def test_a_failed_check_does_not_move_the_mark(database: Rig) -> None:
    read_whole(database, *(shown(n, n) for n in range(1, MANY)))
    walk = begin(database, depth=CLOSE)
    walk = database.step(walk, page(shown(4, 0.1), more=True))

    database.jobs.settle([(walk, Dead("400"))])

    assert check_of(database, begin(database, depth=CLOSE)).until == NOON - 2 * HOUR


@pytest.mark.parametrize(
    ("before", "found", "shrunk", "unseen"),
    [
        pytest.param(MANY, 1, True, None, id="almost nothing is left"),
        pytest.param(MANY, 2, False, MANY - 2, id="a few are left"),
        pytest.param(2, 0, False, 2, id="few were there"),
    ],
)
def test_nothing_is_concluded_from_an_answer_with_almost_no_ads(
    postgres: Rig, before: int, found: int, *, shrunk: bool, unseen: int | None
) -> None:
    read_whole(postgres, *(shown(n, n) for n in range(before)))

    walk = begin(postgres, depth=CheckDepth(full=True))
    walk = postgres.step(walk, page(*(shown(n, n) for n in range(found))))

    done = check_of(postgres, walk)
    assert (done.state, done.shrunk, done.unseen) == (CheckState.DONE, shrunk, unseen)


@pytest.mark.quick_cases("two old ads stay")
@pytest.mark.parametrize("old", [2, 200], ids=["two old ads stay", "many old ads stay"])
def test_a_short_check_that_misses_the_running_ads_begins_a_takedown(postgres: Rig, old) -> None:
    staying = [shown(100 + n, 500 + n) for n in range(old)]
    read_whole(postgres, *(shown(n, 1) for n in range(50)), *staying)

    short = refresh(postgres, page(*staying[:40], more=old > 40))
    full = read_whole(postgres, *staying)
    later = read_whole(postgres, *staying)

    assert (short.kind, short.shrunk, short.lost) == (CheckKind.SHORT, True, 0)
    assert (full.kind, full.shrunk, full.lost) == (CheckKind.FULL, False, 50)
    assert (later.shrunk, later.lost) == (False, 0)


def test_one_running_ad_that_goes_costs_one_full_check_and_is_no_takedown(postgres: Rig) -> None:
    staying = [shown(2, 500), shown(3, 900)]
    read_whole(postgres, shown(1, 1), *staying)

    checks = [read_whole(postgres, *staying) for _ in range(4)]

    assert [one.kind for one in checks] == ["refresh", "full", "refresh", "refresh"]
    assert {(one.shrunk, one.lost) for one in checks} == {(False, 0)}


def test_the_ad_of_a_stranger_does_not_hide_a_takedown(postgres: Rig) -> None:
    read_whole(postgres, shown(1, 1), shown(2, 1))
    stranger = shown(3, 0, advertiser_id=f"AR{7:020}")

    assert [read_whole(postgres, stranger).lost for _ in range(3)] == [0, 2, 0]


@pytest.mark.ci_cases("short first-200")
@pytest.mark.parametrize("overlap_hours", [72, 200])
@pytest.mark.parametrize("is_full_first", [False, True], ids=["short first", "full first"])
def test_a_takedown_is_confirmed_against_the_ads_that_raised_the_doubt(
    postgres: Rig, overlap_hours, is_full_first
) -> None:
    """Fewer than 20 of the running ads were shown on the last day, and too many old ones stay."""
    staying = [shown(100 + n, 500 + n) for n in range(5)]
    apart = 2 if is_full_first else overlap_hours / 36
    read_whole(postgres, *(shown(n, n * apart) for n in range(30)), *staying)

    def check(*, full=False):
        depth = CheckDepth(full=full, overlap=overlap_hours * HOUR)
        return check_of(postgres, postgres.step(begin(postgres, depth=depth), page(*staying)))

    doubted, confirmed, later = check(full=is_full_first), check(), check(full=True)

    assert [(one.shrunk, one.lost) for one in (doubted, confirmed, later)] == [
        (True, 0), (False, 30), (False, 0),
    ]  # fmt: skip


def test_a_short_check_lifts_a_doubt_but_confirms_none(postgres: Rig) -> None:
    running, staying = [shown(n, n) for n in range(30)], [shown(100 + n, 500) for n in range(5)]
    read_whole(postgres, *running, *staying)

    def check(*ads, depth=CheckDepth().without_full_checks):  # noqa: B008 - frozen
        return check_of(postgres, postgres.step(begin(postgres, depth=depth), page(*ads)))

    checks = [check(*staying), check(*staying), check(*running, *staying)]
    checks.append(check(*running, *staying, depth=CheckDepth()))

    assert [one.shrunk for one in checks] == [True, True, False, False]
    assert {(one.kind, one.lost) for one in checks} == {(CheckKind.SHORT, 0)}
