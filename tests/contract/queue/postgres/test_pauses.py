"""Pauses of pools, and their entries in the audit log."""

from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.pool import Pool
from tests.contract.database_rig import MOMENT, RealRig

PAUSE = OperatorAction("ann", AuditAction.PAUSE, "archive is being moved")
RESUME = OperatorAction("bob", AuditAction.RESUME)


def test_a_pause_of_one_pool_says_who_and_why(postgres: RealRig) -> None:
    assert postgres.pauses.pause(Pool.BULK, PAUSE)

    pause = postgres.pauses.pause_of(Pool.BULK)
    assert pause is not None
    assert (pause.pool, pause.by, pause.reason) == (Pool.BULK, "ann", "archive is being moved")
    assert postgres.pauses.pause_of(Pool.INTERACTIVE) is None


def test_pausing_again_changes_nothing(postgres: RealRig) -> None:
    postgres.pauses.pause(Pool.BULK, PAUSE)
    before = postgres.pauses.pause_of(Pool.BULK)
    postgres.passes(MOMENT)

    assert not postgres.pauses.pause(Pool.BULK, OperatorAction("bob", AuditAction.PAUSE))

    after = postgres.pauses.pause_of(Pool.BULK)
    assert before is not None
    assert after is not None
    assert (after.by, after.reason) == (before.by, before.reason)
    assert len(postgres.audit.about("pool bulk")) == 1


def test_resuming_ends_a_pause_once(postgres: RealRig) -> None:
    postgres.pauses.pause(Pool.BULK, PAUSE)

    first, second = (postgres.pauses.resume(Pool.BULK, RESUME) for _ in range(2))

    assert (first, second) == (True, False)
    assert postgres.pauses.pause_of(Pool.BULK) is None


def test_the_audit_log_has_each_pause_and_resume_newest_first(postgres: RealRig) -> None:
    postgres.pauses.pause(Pool.BULK, PAUSE)
    postgres.pauses.resume(Pool.BULK, RESUME)
    postgres.pauses.pause(Pool.INTERACTIVE, OperatorAction("ann", AuditAction.PAUSE))

    kept = postgres.audit.about("pool bulk")

    assert [noted.action for noted in kept] == [RESUME, PAUSE]
    assert {noted.target for noted in kept} == {"pool bulk"}
    assert kept[0].at >= kept[1].at
