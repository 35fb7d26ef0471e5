"""Dead jobs: queue them again or discard them.

The job row decides. Dead letters, the messages of dead jobs, only add details.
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
class Result:
    """What became of a job that an operator wanted to change."""

    job: int
    refused: str | None = None
    """Why it was not changed, None if it was."""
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
) -> list[Result]:
    """Queue dead jobs again, from their last saved step or from the start; return each result.

    While Redis is unavailable, the jobs are queued all the same, and a later sweep publishes them.
    Raises: DatabaseUnavailable: some may already be queued; it is safe to try again.
    """
    results = []
    to_publish: dict[int, Pool] = {}
    for job_id in dict.fromkeys(job_ids):
        try:
            queued = dead_jobs.retry(job_id, action, from_start=from_start)
        except (NotFound, NotAllowedNow) as refusal:
            results.append(Result(job_id, refused=str(refusal)))
        else:
            results.append(Result(job_id, pool=queued.pool))
            to_publish |= dict(queued.jobs)
    # Letters first: a job that dies again at once must keep its new one.
    if _forget(letters, results):
        publish_committed(publisher, sorted(to_publish.items()))
    return results


def discard_dead(
    job_ids: Sequence[int],
    action: OperatorAction,
    *,
    dead_jobs: DeadJobs,
    letters: RedisDeadLetters,
) -> list[Result]:
    """Hide dead jobs from lists; return the result of each.

    The jobs stay dead, and their fetches stay as they ended.
    Raises: DatabaseUnavailable: some may already be discarded; it is safe to try again.
    """
    results = []
    for job_id in dict.fromkeys(job_ids):
        try:
            dead_jobs.discard(job_id, action)
            results.append(Result(job_id))
        except NotFound as refusal:
            results.append(Result(job_id, refused=str(refusal)))
    _forget(letters, results)
    return results


def _forget(letters: RedisDeadLetters, results: Sequence[Result]) -> bool:
    """Delete the letters of changed jobs; return False if there are none, or without Redis."""
    changed = {one.job for one in results if one.refused is None}
    if not changed:
        return False
    try:
        letters.forget(changed)
    except StreamUnavailable as unavailable:
        structlog.get_logger().warning("letters.kept", error=str(unavailable))
        return False
    return True
