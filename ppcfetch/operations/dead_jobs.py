"""Retry or discard dead (permanently failed) jobs, for the CLI and the web console.

The job's row in PostgreSQL is authoritative. Its dead letter, the message kept in Redis, only adds
details.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import structlog

from ppcfetch.errors import NotAllowedNow, NotFound, StreamUnavailable
from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.ports import DeadJobs, Publisher
from ppcfetch.queue.redis.dead_letters import RedisDeadLetters


@dataclass(frozen=True, slots=True)
class JobActionResult:
    """The outcome of an operator's attempt to retry, discard or cancel one job."""

    job: int
    refused: str | None = None
    """Why the job was not changed; None on success."""
    pool: Pool | None = None
    """Where a retried job is queued."""


def retry_dead(
    job_ids: Sequence[int],
    action: OperatorAction,
    *,
    from_start: bool = False,
    dead_jobs: DeadJobs,
    letters: RedisDeadLetters,
    publisher: Publisher,
) -> list[JobActionResult]:
    """Queue dead jobs again, from their last saved step or from the start; return each result.

    While Redis is unavailable, the jobs are still queued, and a worker publishes them later.
    Raises: DatabaseUnavailable: some may already be queued; it is safe to try again.
    """
    results = []
    to_publish: dict[int, Pool] = {}
    for job_id in dict.fromkeys(job_ids):
        try:
            queued = dead_jobs.retry(job_id, action, from_start=from_start)
        except (NotFound, NotAllowedNow) as refusal:
            results.append(JobActionResult(job_id, refused=str(refusal)))
        else:
            results.append(JobActionResult(job_id, pool=queued.pool))
            to_publish |= dict(queued.jobs)
    # Delete first, so that a job that immediately fails again keeps its new dead letter.
    if _delete_dead_letters(letters, results):
        publish_committed(publisher, sorted(to_publish.items()))
    return results


def discard_dead(
    job_ids: Sequence[int],
    action: OperatorAction,
    *,
    dead_jobs: DeadJobs,
    letters: RedisDeadLetters,
) -> list[JobActionResult]:
    """Hide dead jobs from lists; return the result of each.

    The jobs stay dead, and the checks that they belong to keep their outcome.
    Raises: DatabaseUnavailable: some may already be discarded; it is safe to try again.
    """
    results = []
    for job_id in dict.fromkeys(job_ids):
        try:
            dead_jobs.discard(job_id, action)
            results.append(JobActionResult(job_id))
        except NotFound as refusal:
            results.append(JobActionResult(job_id, refused=str(refusal)))
    _delete_dead_letters(letters, results)
    return results


def _delete_dead_letters(letters: RedisDeadLetters, results: Sequence[JobActionResult]) -> bool:
    """Delete the changed jobs' dead letters; return False if no job changed or Redis is down."""
    changed_ids = {result.job for result in results if result.refused is None}
    if not changed_ids:
        return False
    try:
        letters.forget(changed_ids)
    except StreamUnavailable as unavailable:
        structlog.get_logger().warning("letters.kept", error=str(unavailable))
        return False
    return True
