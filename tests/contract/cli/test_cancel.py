"""`ppcfetch cancel` stops any job and keeps what it has saved."""

import pytest

from ppcfetch.errors import LeaseLost
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import enqueue_jobs
from tests.contract.cli.commands_rig import NOWHERE


@pytest.mark.proof
def test_a_running_check_keeps_its_page_and_saves_no_other_even_without_redis(commands):
    rig = commands.database
    job, other = rig.queued("a.example"), rig.queued("b.example")
    lease = rig.lease(job)
    rig.write(lease)
    commands.redis_url = NOWHERE

    result = commands.run("cancel", str(job), "--reason", "too large")

    assert (result.exit_code, result.stdout) == (0, f"Job {job} was cancelled.\n")
    with pytest.raises(LeaseLost):
        rig.write(lease)
    checks = rig.run("SELECT job_id, state, pages FROM fetches ORDER BY id")
    assert checks == [(job, "cancelled", 1), (other, "active", 0)]
    audit = rig.run("SELECT action, target, reason FROM audit")
    assert audit == [("cancel", f"job {job}", "too large")]


def test_jobs_of_other_kinds_are_cancelled_once_and_each_refusal_is_named(commands):
    rig = commands.database
    with rig.engine.begin() as connection:
        jobs = [NewJob(kind, {}, "a", "ann", Pool.BULK) for kind in ("message", "previews")]
        first, second = map(str, enqueue_jobs(connection, jobs))
    commands.run("cancel", first)

    result = commands.run("cancel", first, "999", second, second)

    assert (result.exit_code, result.stdout) == (1, f"Job {second} was cancelled.\n")
    assert result.stderr.splitlines() == [
        f"Job {first} was not changed: it is already cancelled.",
        "Job 999 was not changed: there is no such job.",
    ]
    assert len(rig.run("SELECT id FROM audit")) == 2
