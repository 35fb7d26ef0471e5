"""Decide which job may call Google's ad archive next, when more want to than the limit allows.

Say that the limit is one search every five seconds, and a user looks up a domain while a list of
500 is being checked. Just before each search, a worker asks `Gate.acquire` for a *permit*, so a
late start never causes a burst. If it is not the job's turn, the job frees its thread and joins the
permit queue. That wait counts neither as an attempt nor as running time. `Gate.wake_next` wakes the
job when its turn has come, and `rule` puts the user's look-up first.

Permits come from token buckets in Redis. Each is taken in the name of a worker pool: the
interactive pool may use all tokens, while the bulk pool must leave a reserve. Without Redis no job
can be woken, so jobs wait in their threads.

Jobs keep their positions while the archive blocks us. A priority class whose daily request budget
is used up is skipped.

A *provider* is a paid service that searches for us. Two further rules apply there:

- The searches that the provider still allows, its *room*, are set aside for as many jobs as they
  suffice for. The other jobs are skipped.
- A running job sleeps through the short gap between two searches in its thread, unless a job in the
  queue goes before it. If it freed the thread, more checks would start, and all would be slow and
  cost more.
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

type TakeToken = Callable[[Pool], Permit | timedelta]
"""The rate limiter's `acquire` method, which also applies blocks and the daily budget."""

POLL_DELAY_AFTER_WAKE = timedelta(seconds=0.1)
"""A woken job has usually taken its permit within this time."""
_POLL_DELAY_BEHIND_CHECK = timedelta(seconds=0.25)
"""The poll delay while a running check holds a provider's room, which it may soon release."""
_MAX_GAP_IN_THREAD = timedelta(seconds=1)
"""At a provider, a job keeps its thread if its next permit is due within this time."""
_REDIS_DOWN_DELAY = DATABASE_DOWN_DELAY
MAX_POLL_DELAY = timedelta(seconds=5)
"""The queue is polled at least this often, since a cooldown can be lifted or a pool can resume."""
WAKE_BATCH_SIZE = 32
"""The most jobs woken per poll. While this many permits are free, no job has to wait."""
_DEEP_READ_JOBS = 200
"""How far down each requester's queue to look for a check that fits a provider's room."""

_VERIFICATION = PermitRequest(0, OPERATOR, "verification", Urgency.BACKGROUND)
"""The permit request for probes of the archive, which have no job (see `archive.verify`)."""


class Gate:
    """Grants permits from the token buckets in Redis. The threads of a process can share it."""

    def __init__(self, database: Engine, buckets: RedisRateLimiter, limits: PaceLimits) -> None:
        self._database = database
        self.buckets = buckets
        self._limits = limits

    def acquire(self, job: Job, take_token: TakeToken) -> Permit | timedelta:
        """Return the job's permit, or how long to wait in its thread.

        The gate only decides whose turn it is. It gets the permit itself from `take_token`.
        Raises: NoPermit if the job has to wait in the permit queue.
        """
        try:
            with translate_db_errors():
                free = None  # It stays None if Redis is unavailable, too.
                # Billed searches always use the queue, which applies the provider's quota.
                if self._limits.is_billed or has_waiting_jobs(self._database):
                    free = self.buckets.free_permits()
                if free:
                    return self._acquire_through_queue(job, free, take_token)
        except DatabaseUnavailable:
            return DATABASE_DOWN_DELAY

        if self._limits.is_billed:
            return _REDIS_DOWN_DELAY  # Only Redis keeps all workers' searches apart.
        return self._acquire_directly(job, take_token)

    def _acquire_through_queue(
        self, job: Job, free: Mapping[Pool, FreePermits], take_token: TakeToken
    ) -> Permit | timedelta:
        if self._needs_long_wait(free[Pool.INTERACTIVE]):  # Even the reserve is used up.
            raise NoPermit
        queue = self._read_queue([job.id])
        return self._acquire_in_turn(queue, job.id, free, take_token)

    def _acquire_directly(self, job: Job, take_token: TakeToken) -> Permit | timedelta:
        """Ask the rate limiter at once, because no other job waits or Redis is unavailable."""
        permit_or_delay = take_token(job.pool)
        if isinstance(permit_or_delay, Permit):
            return permit_or_delay
        # Without Redis, nothing could wake the job from the queue.
        if self.buckets.free_permits() is None:
            return permit_or_delay
        raise NoPermit

    def acquire_without_job(self, take_token: TakeToken) -> Permit | timedelta:
        """Return a permit for a probe of the archive, in the operator's turn, or a retry delay."""
        free = self.buckets.free_permits()
        if free is None:
            return take_token(Pool.BULK)
        with translate_db_errors():
            queue = self._read_queue()
        queue = replace(queue, requests=[*queue.requests, _VERIFICATION])
        try:
            return self._acquire_in_turn(queue, _VERIFICATION.job, free, take_token)
        except NoPermit:
            _first_request, pool = next(queue.order())
            return max(free[pool].wait, POLL_DELAY_AFTER_WAKE)

    def wake_next(self, publisher: Publisher) -> timedelta | None:
        """Wake the jobs for which permits are free, and return the delay until the next poll.

        Return None if the queue is empty. Raises: DatabaseUnavailable, StreamUnavailable.
        """
        with translate_db_errors():
            if not has_waiting_jobs(self._database):
                return None
            free = self.buckets.free_permits()
            if free is None:  # Redis is unavailable.
                return MAX_POLL_DELAY
            if not free[Pool.INTERACTIVE].permits:  # No pool has a permit, so all of them wait.
                self.buckets.record_waiting(list(Pool))
                return min(free[Pool.INTERACTIVE].wait, MAX_POLL_DELAY)
            queue = self._read_queue()
            if _fits_no_front_job(queue):  # A smaller check further back may fit.
                queue = self._read_queue(depth=_DEEP_READ_JOBS)
        return self._wake_front(queue, free, publisher)

    def _wake_front(
        self, queue: PermitQueue, free: Mapping[Pool, FreePermits], publisher: Publisher
    ) -> timedelta:
        waiting_pools = set()
        for request in queue.requests:
            job = queue.jobs[request.job]
            if job.needs_permit:
                waiting_pools.add(Pool(job.pool))
        self.buckets.record_waiting(waiting_pools)

        contenders = _keep_jobs_that_fit(queue)
        if not contenders.requests:
            if waiting_pools and _has_searches_set_aside(queue):
                return _POLL_DELAY_BEHIND_CHECK
            return MAX_POLL_DELAY

        due_ids = [request.job for request, _pool in _grantable_now(contenders, free)]
        if not due_ids:  # The first in line is background work, which must leave the reserve.
            return min(free[Pool.BULK].wait, MAX_POLL_DELAY)

        # A job that is `admitted` has been offered to the workers already.
        sleeping_ids = [job_id for job_id in due_ids if not queue.jobs[job_id].admitted]
        if sleeping_ids:
            with translate_db_errors(), self._database.begin() as connection:
                woken = wake_waiting_jobs(connection, sleeping_ids)
            publisher.publish(woken)
        return POLL_DELAY_AFTER_WAKE

    def _acquire_in_turn(
        self,
        queue: PermitQueue,
        job_id: int,
        free: Mapping[Pool, FreePermits],
        take_token: TakeToken,
    ) -> Permit | timedelta:
        contenders = _keep_jobs_that_fit(queue, job_id)
        # With plenty of free permits, ignore the jobs ahead of this one.
        if free[Pool.BULK].permits >= WAKE_BATCH_SIZE:
            own_requests = [request for request in contenders.requests if request.job == job_id]
            contenders = replace(queue, requests=own_requests)
        for request, pool in _grantable_now(contenders, free):
            if request.job == job_id:
                return self._take_permit(queue, request, pool, take_token)

        # No permit is free for the job. Only the first in line may wait for one in its thread.
        if contenders.requests:
            first_request, pool = next(contenders.order())
            if first_request.job == job_id and not self._needs_long_wait(free[pool]):
                return free[pool].wait
        raise NoPermit

    def _take_permit(
        self, queue: PermitQueue, request: PermitRequest, pool: Pool, take_token: TakeToken
    ) -> Permit | timedelta:
        permit_or_delay = take_token(pool)
        if isinstance(permit_or_delay, Permit):
            with suppress(DatabaseUnavailable), translate_db_errors():
                record_permit(self._database, queue, request)
            return permit_or_delay

        # Queue only if the bucket is empty. Otherwise the job would be woken again immediately.
        free = self.buckets.free_permits()
        if free and self._needs_long_wait(free[pool]):
            raise NoPermit
        return permit_or_delay

    def _needs_long_wait(self, free: FreePermits) -> bool:
        """Return whether a bucket is empty for so long that a job should free its thread."""
        if free.permits:
            return False
        is_short_gap = self._limits.is_billed and free.wait <= _MAX_GAP_IN_THREAD
        return not is_short_gap

    def _read_queue(self, extra_job_ids: Sequence[int] = (), *, depth: int = 0) -> PermitQueue:
        job_ids = list(extra_job_ids)
        with self._database.connect() as connection:
            if self._limits.is_billed:  # The running checks decide if there is room for another.
                job_ids += read_running_checks(connection)
            return read_permit_queue(connection, self._limits, job_ids, depth=depth)


def _has_searches_set_aside(queue: PermitQueue) -> bool:
    if queue.room is None:
        return False
    searches_by_job = queue.room.set_aside(queue.needs.values())
    return len(searches_by_job) > 0


def _fits_no_front_job(queue: PermitQueue) -> bool:
    """Return whether a provider has room, but too little for any job at the queue's front."""
    if queue.room is None or _has_searches_set_aside(queue):
        return False
    return any(queue.room.free_for(need.urgency) for need in queue.needs.values())


def _keep_jobs_that_fit(queue: PermitQueue, job_id: int | None = None) -> PermitQueue:
    """Keep the requests of waiting jobs, and of `job_id`, for which a provider has room."""
    if queue.room is None:
        return queue
    searches_by_job = queue.room.set_aside(queue.needs.values())
    requests = []
    for request in queue.requests:
        if request.job not in searches_by_job:
            continue
        if request.job == job_id or queue.jobs[request.job].needs_permit:
            requests.append(request)
    return replace(queue, requests=requests)


def _grantable_now(
    queue: PermitQueue, free: Mapping[Pool, FreePermits]
) -> Iterator[tuple[PermitRequest, Pool]]:
    """Yield the permit requests at the queue's front, with their pools, while permits last."""
    for ahead, (request, pool) in enumerate(islice(queue.order(), WAKE_BATCH_SIZE)):
        if ahead >= free[pool].permits:
            return
        yield request, pool
        # Every tenth permit is guaranteed to background work, and may come out of the reserve. The
        # jobs behind it must wait until it is taken, or they could take its token first.
        if request.urgency is Urgency.BACKGROUND and pool is Pool.INTERACTIVE:
            return
