"""Operators retry or discard dead jobs, and the audit log records it."""

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.queue.outcome import Dead
from tests.contract.database_rig import RealRig

RETRY = OperatorAction("ann", AuditAction.RETRY, "the archive is repaired")
DISCARD = OperatorAction("ann", AuditAction.DISCARD, "nobody wants it")


def dead_job(postgres: RealRig) -> int:
    """Return a dead job, whose check has failed."""
    job_id = postgres.queued()
    postgres.jobs.settle([(postgres.lease(job_id), Dead("wrong shape"))])
    return job_id


def actions(postgres: RealRig, job_id: int) -> list[OperatorAction]:
    """Return what was done to a job, newest first."""
    return [noted.action for noted in postgres.audit.about(f"job {job_id}")]


@pytest.mark.proof
def test_a_retry_is_recorded(postgres: RealRig) -> None:
    job_id = dead_job(postgres)

    postgres.dead.retry(job_id, RETRY)

    assert actions(postgres, job_id) == [RETRY]


@pytest.mark.proof
def test_a_refused_retry_is_not_recorded(postgres: RealRig) -> None:
    job_id = dead_job(postgres)
    postgres.ask(reason=CheckReason.SCHEDULE)

    with pytest.raises(NotAllowedNow):
        postgres.dead.retry(job_id, RETRY)

    assert actions(postgres, job_id) == []


def test_a_discarded_job_stays_dead_and_its_check_failed(postgres: RealRig) -> None:
    job_id = dead_job(postgres)
    before = postgres.row(job_id)

    assert postgres.dead.discard(job_id, DISCARD)

    assert postgres.row(job_id) == before
    assert postgres.checks.get(postgres.check_id(job_id)).state is CheckState.FAILED
    assert actions(postgres, job_id) == [DISCARD]


def test_discarding_again_changes_nothing(postgres: RealRig) -> None:
    job_id = dead_job(postgres)
    postgres.dead.discard(job_id, DISCARD)

    assert not postgres.dead.discard(job_id, DISCARD)

    assert actions(postgres, job_id) == [DISCARD]


def test_only_a_dead_job_can_be_discarded(postgres: RealRig) -> None:
    job_id = postgres.queued()

    for one in (job_id, 999_999):
        with pytest.raises(NotFound):
            postgres.dead.discard(one, DISCARD)

    assert actions(postgres, job_id) == []
