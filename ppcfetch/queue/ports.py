"""The queue's storage interfaces, implemented in `queue.postgres` and `queue.redis`.

Job rows in PostgreSQL are the source of truth. Each pool of workers has a Redis stream whose
messages only name jobs. A worker receives a message (a *delivery*), takes a *lease* on the job and
renews it with heartbeats. Finally it *settles* the run: it writes the outcome and acknowledges the
message. A queued job gets a message only once it is *admitted*, which happens in a fair order.

Any method may raise DatabaseUnavailable or StreamUnavailable. The call may then have taken effect
or not, and is safe to retry unless its docstring says otherwise. Times are timezone-aware UTC and
come from the database clock, unless stated otherwise.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Protocol

from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import (
    Delivery,
    DeliveryToken,
    Lease,
    LeaseHolder,
    LeaseRefusal,
    PendingDelivery,
    SessionlessLease,
)
from ppcfetch.queue.outcome import Outcome

type JobToPublish = tuple[int, Pool]
"""A job's ID, and the pool whose stream should have a message for the job."""


@dataclass(frozen=True, slots=True)
class LeaseRequest:
    """A request to lease one job. `lease_id` is random, and a retry with the same ID is safe."""

    job_id: int
    lease_id: str


class Jobs(Protocol):
    """Takes, renews and ends leases on job rows."""

    def take_lease(
        self,
        lease_requests: Sequence[LeaseRequest],
        *,
        holder: LeaseHolder,
        pool: Pool,
        accepts_suspects: bool = False,
    ) -> Mapping[int, Lease | LeaseRefusal]:
        """Try to lease the jobs in `lease_requests`; return a lease or a refusal for each job ID.

        A job of this pool can be leased if it is queued, admitted and due, or running with an
        expired lease. Each lease uses up a *start*, which the job gets back unless its worker
        crashes or hangs. A job that has no starts left becomes dead.

        A job is a *suspect* if it lost its last worker before saving a step, or lost several
        lately. Leasing it needs `accepts_suspects`, so that a worker can run suspects singly.
        """
        ...

    def renew_leases(self, leases: Sequence[Lease]) -> frozenset[int]:
        """Send one heartbeat for all the leases; return the IDs of the jobs still held."""
        ...

    def refund_starts(self, leases: Sequence[Lease]) -> None:
        """Undo the start that each lease counted, once, so a shutdown is not seen as a crash."""
        ...

    def settle(self, outcomes: Sequence[tuple[Lease, Outcome]]) -> frozenset[int]:
        """Write outcomes in one transaction; return the IDs of jobs whose lease still matched.

        For each job that ends, its kind updates its own rows in the same transaction; see
        `JobKindHooks.ended`. The outcome `Leave`, which means to write nothing, must not be passed.
        """
        ...

    def actively_held(self, job_ids: Collection[int]) -> frozenset[int]:
        """Return the IDs of the jobs that are running under an unexpired lease."""
        ...


class Presence(Protocol):
    """Expires abandoned leases early, so that their jobs are recovered sooner.

    A lease always runs its full time if the job sends e-mail or webhooks, or has saved nothing
    since an earlier recovery.
    """

    def sessionless_leases(self, job_ids: Collection[int]) -> Sequence[SessionlessLease]:
        """Return these jobs' leases whose worker has no database session, ordered by job ID.

        Omit workers that lost their sessions to a database restart or failover, workers that never
        had a dedicated session, and jobs that were recovered in the last hour.
        """
        ...

    def expire(self, leases: Sequence[SessionlessLease]) -> None:
        """Expire these leases now, unless they had a heartbeat after they were observed."""
        ...

    def expire_dropped(self, holder: LeaseHolder, held: Sequence[Lease]) -> None:
        """Expire the leases that the database has for `holder`, except those in `held`."""
        ...


@dataclass(frozen=True, slots=True)
class RetryResult:
    """The pool of a retried job, and the (job ID, pool) pairs that the caller must publish."""

    pool: Pool
    jobs: tuple[JobToPublish, ...]


class DeadJobs(Protocol):
    """Operator actions on permanently failed jobs, each audited in the same transaction."""

    def retry(
        self, job_id: int, action: OperatorAction | None = None, *, from_start: bool = False
    ) -> RetryResult:
        """Requeue a dead job and reset its failure counts; `from_start` clears its checkpoint.

        The job waits to be admitted like any other, so it may not be among the jobs to publish.
        Raises: NotFound when there is no such dead job; NotAllowedNow when its kind refuses.
        """
        ...

    def discard(self, job_id: int, action: OperatorAction) -> bool:
        """Hide a dead job from the lists; return False if it was hidden before.

        Raises: NotFound when there is no such dead job.
        """
        ...


class SweepStore(Protocol):
    """The database operations of a sweep; see `ppcfetch.queue.sweep`."""

    def acquire_lock(self, holder: LeaseHolder, length: timedelta) -> bool:
        """Acquire or renew the sweep lock for `length`; return whether `holder` has it."""
        ...

    def admit(self, requeued_ids: Collection[int] = ()) -> Sequence[JobToPublish]:
        """Admit the next waiting jobs, as far as each pool's limit of ready jobs allows.

        Return the (job ID, pool) pairs to publish, ordered by ID: the newly admitted jobs, and any
        jobs in `requeued_ids` that are already admitted, due and not running.
        """
        ...

    def list_due_jobs(self, after: tuple[int, int] | None, count: int) -> Sequence[JobToPublish]:
        """Return up to `count` jobs that should have a message, as (job ID, pool) pairs.

        These are admitted jobs that are due, and running jobs whose lease has expired. The
        interactive jobs come first, and the jobs of each pool are ordered by ID.

        `after` is None for the first batch. For a later batch, it is the position of the previous
        batch's last job in that order: the rank of its pool, and then its ID.
        """
        ...

    def prune(self, length: timedelta = timedelta(0)) -> int:
        """Spend about `length` deleting rows past their retention; return the number deleted.

        At least one batch of each kind is deleted.
        """
        ...

    def replace_errors(self, errors: Mapping[str, str]) -> None:
        """Store the errors of this sweep's tasks, by task name, and clear all other errors."""
        ...

    def epoch(self) -> str:
        """Return the epoch, a stored random value whose absence from Redis reveals data loss."""
        ...


class Publisher(Protocol):
    """Adds messages to the streams. A job has at most one live (unread or pending) message."""

    def publish(self, jobs: Sequence[JobToPublish]) -> int:
        """Add messages for jobs that have no live one; return how many were added.

        A message in another pool than the job's is replaced, whichever worker holds it. Safe to
        repeat, by any process, at any time.
        """
        ...


class Deliveries(Protocol):
    """Reads one pool's stream on behalf of one consumer."""

    def receive(self, count: int, block: timedelta) -> Sequence[Delivery]:
        """Wait up to `block` for new messages, and return at most `count` of them.

        Not idempotent: if the response is lost, its messages stay pending under this consumer until
        they are recovered.
        """
        ...

    def pending(self, after: str, count: int) -> Sequence[PendingDelivery]:
        """List pending deliveries of all consumers after a message id, without claiming any.

        Start with `after="0"`. An empty result marks the end of the list.
        """
        ...

    def claim(self, deliveries: Sequence[Delivery]) -> Sequence[Delivery]:
        """Take over the deliveries whose token is unchanged; only one of two workers can win."""
        ...


class Acknowledger(Protocol):
    """Renews and ends deliveries, skipping any whose token shows that it was taken over."""

    def renew(self, tokens: Sequence[DeliveryToken]) -> frozenset[str]:
        """Reset the deliveries' idle time; return the IDs of the renewed messages."""
        ...

    def settle(self, deliveries: Sequence[Delivery]) -> int:
        """Acknowledge and delete the messages; return how many this consumer still held."""
        ...

    def move(self, deliveries: Sequence[Delivery], pool: Pool) -> int:
        """Atomically replace the messages with new ones in `pool`; return how many moved."""
        ...

    def dead_letter(self, delivery: Delivery, reason: str) -> bool:
        """Atomically move a message to the dead-letter stream; return False if no longer held."""
        ...


class StreamMaintenance(Protocol):
    """The Redis operations of a sweep. They detect loss by inspection, not by timeouts."""

    def epoch(self) -> str | None:
        """Return the epoch stored in Redis, or None if Redis has lost its data."""
        ...

    def restore(self, epoch: str) -> None:
        """Store the database's epoch in Redis. Call this after republishing the jobs."""
        ...

    def ensure_groups(self) -> None:
        """Create missing consumer groups at the start of their streams; delete nothing."""
        ...

    def delete_orphans(self) -> int:
        """Delete entries that the group has read past but nobody holds; return how many."""
        ...

    def forget_consumers(self) -> Sequence[str]:
        """Remove consumers idle for a day with no messages or process; return their names."""
        ...
