"""Decide which job may call Google's ad archive next, when more want to than the limit allows.

A worker calls `Gate.acquire` for a permit just before each search, so a late start never causes a
burst. If it is not the job's turn, the job frees its thread and joins the permit queue, from which
`Gate.wake_next` wakes it. That wait counts neither as an attempt nor as running time.

At a provider, running jobs keep their threads for the short gaps between searches, unless a job in
the queue goes before them. Otherwise more checks would start, and all be slow and cost more.

Jobs keep their positions while the archive blocks us. A priority class whose daily request budget
is used up is skipped, and so is a job for which a provider has no `room`. Without Redis no job can
be woken, so jobs wait in their threads.

`buckets.free()` gives the permits available to each pool, or None without Redis. The interactive
pool may use them all, while the bulk pool must leave a reserve.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from itertools import islice

from sqlalchemy import Engine

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.pace import PaceLimits
from ppcfetch.archive.rate_limit.polite import DATABASE_DOWN_DELAY
from ppcfetch.archive.rate_limit.shared import FreePermits, RedisRateLimiter
from ppcfetch.checks.permits.permit_queue import (
    PermitQueue,
    has_waiting_jobs,
    read_permit_queue,
    read_running_checks,
    record_permit,
    wake_waiting_jobs,
)
from ppcfetch.checks.permits.rule import OPERATOR, PermitRequest, Urgency
from ppcfetch.errors import DatabaseUnavailable, NoPermit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job
from ppcfetch.queue.ports import Publisher

type Acquire = Callable[[Pool], Permit | timedelta]
"""The rate limiter's `acquire` method, which also applies blocks and the daily budget."""

POLL_DELAY_AFTER_WAKE = timedelta(seconds=0.1)
"""A woken job has usually taken its permit within this time."""
_POLL_DELAY_BEHIND_CHECK = timedelta(seconds=0.25)
_MAX_GAP_IN_THREAD = timedelta(seconds=1)
MAX_POLL_DELAY = timedelta(seconds=5)
"""The queue is polled at least this often, since a cooldown can be lifted or a pool can resume."""
WAKE_BATCH_SIZE = 32
"""The most jobs woken per poll. While this many permits are free, no job has to wait."""
_MAX_PASSED_JOBS = 200
"""How far down each requester's queue to look for a check that fits a provider's room."""

_VERIFICATION = PermitRequest(0, OPERATOR, "verification", Urgency.BACKGROUND)
"""The permit request for probes of the archive, which have no job (see `archive.verify`)."""


class Gate:
    """Grants permits from the token buckets in Redis. The threads of a process can share it."""

    def __init__(self, database: Engine, buckets: RedisRateLimiter, limits: PaceLimits) -> None:
        self._database = database
        self.buckets = buckets
        self._limits = limits

    def acquire(self, job: Job, acquire: Acquire) -> Permit | timedelta:
        """Return the job's permit, or how long to wait in its thread.

        Raises: NoPermit if the job has to wait in the permit queue.
        """
        try:
            with translate_db_errors():
                # Billed searches always use the queue, which applies the provider's quota.
                uses_queue = self._limits.is_billed or has_waiting_jobs(self._database)
                if uses_queue and (free := self.buckets.free()):
                    if self._needs_long_wait(free[Pool.INTERACTIVE]):
                        raise NoPermit
                    return self._acquire_in_turn(self._read_queue([job.id]), job.id, free, acquire)
        except DatabaseUnavailable:
            return DATABASE_DOWN_DELAY
        if self._limits.is_billed:
            return DATABASE_DOWN_DELAY  # Only Redis keeps all workers' searches apart.
        # The queue is empty, or no job can be woken because Redis is unavailable.
        permit = acquire(job.pool)
        if isinstance(permit, Permit) or self.buckets.free() is None:
            return permit
        raise NoPermit

    def acquire_without_job(self, acquire: Acquire) -> Permit | timedelta:
        """Return a permit for a probe of the archive, in the operator's turn, or a retry delay."""
        free = self.buckets.free()
        if free is None:
            return acquire(Pool.BULK)
        with translate_db_errors():
            queue = self._read_queue()
        queue = replace(queue, requests=[*queue.requests, _VERIFICATION])
        try:
            return self._acquire_in_turn(queue, _VERIFICATION.job, free, acquire)
        except NoPermit:
            _first_request, bucket = next(queue.order())
            return max(free[bucket].wait, POLL_DELAY_AFTER_WAKE)

    def wake_next(self, publisher: Publisher) -> timedelta | None:
        """Wake the jobs for which permits are free, and return the delay until the next poll.

        Return None if the queue is empty. Raises: DatabaseUnavailable, StreamUnavailable.
        """
        with translate_db_errors():
            if not has_waiting_jobs(self._database):
                return None
            free = self.buckets.free()
            if free is None:
                return MAX_POLL_DELAY
            if not free[Pool.INTERACTIVE].permits:
                self.buckets.record_waiting(Pool)  # All pools.
                return min(free[Pool.INTERACTIVE].wait, MAX_POLL_DELAY)
            queue = self._read_queue()
            if _is_front_too_large(queue):
                queue = self._read_queue(depth=_MAX_PASSED_JOBS)
        waiting = [request for request in queue.requests if queue.jobs[request.job].needs_permit]
        self.buckets.record_waiting({Pool(queue.jobs[request.job].pool) for request in waiting})
        contenders = _with_room(queue)
        due_jobs = [request.job for request, _ in _grantable_now(contenders, free)]
        if not contenders.requests:
            # A running check may soon end, and leave room for the next one.
            is_any_running = waiting and queue.room and queue.room.divide(queue.needs.values())
            return _POLL_DELAY_BEHIND_CHECK if is_any_running else MAX_POLL_DELAY
        if not due_jobs:
            return min(free[Pool.BULK].wait, MAX_POLL_DELAY)
        if sleeping := [job for job in due_jobs if not queue.jobs[job].admitted]:
            with translate_db_errors(), self._database.begin() as connection:
                woken = wake_waiting_jobs(connection, sleeping)
            publisher.publish(woken)
        return POLL_DELAY_AFTER_WAKE

    def _acquire_in_turn(
        self, queue: PermitQueue, job_id: int, free: Mapping[Pool, FreePermits], acquire: Acquire
    ) -> Permit | timedelta:
        """Call `acquire` if the job is far enough ahead in the queue; else raise NoPermit."""
        contenders = _with_room(queue, job_id)
        # With plenty of free permits, ignore the jobs ahead of this one.
        if free[Pool.BULK].permits >= WAKE_BATCH_SIZE:
            own_requests = [request for request in contenders.requests if request.job == job_id]
            contenders = replace(queue, requests=own_requests)
        for request, bucket in _grantable_now(contenders, free):
            if request.job == job_id:
                return self._take_permit(queue, request, bucket, acquire)
        for request, bucket in islice(contenders.order(), 1):
            if request.job == job_id and not self._needs_long_wait(free[bucket]):
                return free[bucket].wait
        raise NoPermit

    def _take_permit(
        self, queue: PermitQueue, request: PermitRequest, bucket: Pool, acquire: Acquire
    ) -> Permit | timedelta:
        permit = acquire(bucket)
        if isinstance(permit, Permit):
            with suppress(DatabaseUnavailable), translate_db_errors():
                record_permit(self._database, queue, request)
        elif (free_now := self.buckets.free()) and self._needs_long_wait(free_now[bucket]):
            # Queue only if the bucket is empty. Otherwise the job would be woken again immediately.
            raise NoPermit
        return permit

    def _needs_long_wait(self, free: FreePermits) -> bool:
        """Return whether a bucket is empty for so long that a job should free its thread."""
        is_short_gap = self._limits.is_billed and free.wait <= _MAX_GAP_IN_THREAD
        return not (free.permits or is_short_gap)

    def _read_queue(self, extra_job_ids: Sequence[int] = (), *, depth: int = 0) -> PermitQueue:
        with self._database.connect() as connection:
            # At a provider, the running checks decide whether there is room for another.
            running_ids = read_running_checks(connection) if self._limits.is_billed else ()
            return read_permit_queue(
                connection, self._limits, [*extra_job_ids, *running_ids], depth=depth
            )


def _is_front_too_large(queue: PermitQueue) -> bool:
    """Return whether a provider has room, but too little for any job at the queue's front."""
    if queue.room is None or queue.room.divide(queue.needs.values()):
        return False
    return any(queue.room.free_for(need.urgency) for need in queue.needs.values())


def _with_room(queue: PermitQueue, job_id: int | None = None) -> PermitQueue:
    """Keep the requests of waiting jobs, and of `job_id`, for which a provider has room."""
    if queue.room is None:
        return queue
    reserved = queue.room.divide(queue.needs.values())
    requests = [
        request
        for request in queue.requests
        if request.job in reserved
        and (request.job == job_id or queue.jobs[request.job].needs_permit)
    ]
    return replace(queue, requests=requests)


def _grantable_now(
    queue: PermitQueue, free: Mapping[Pool, FreePermits]
) -> Iterator[tuple[PermitRequest, Pool]]:
    """Yield the permit requests at the queue's front, with their buckets, while permits last."""
    for ahead, (request, bucket) in enumerate(islice(queue.order(), WAKE_BATCH_SIZE)):
        if ahead >= free[bucket].permits:
            return
        yield request, bucket
        if request.urgency is Urgency.BACKGROUND and bucket is Pool.INTERACTIVE:
            return  # No job may overtake background work's guaranteed turn, even with permits free.
