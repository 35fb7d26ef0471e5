"""What the queue asks of its two servers: job rows, the truth, and the stream that wakes workers.

Every method may raise DatabaseUnavailable (rows) or StreamUnavailable (stream): then nothing is
known about the call, and each may be repeated safely unless its text says otherwise. Times are
aware UTC and come from the database clock, except where a port says otherwise.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Protocol

from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import (
    Absence,
    Delivery,
    Holder,
    Lease,
    LeaseRefusal,
    PendingDelivery,
    Token,
)
from ppcfetch.queue.outcome import Outcome


@dataclass(frozen=True, slots=True)
class LeaseRequest:
    """A request for the lease of one job; repeating it under the same id counts nothing."""

    job_id: int
    request: str


class Jobs(Protocol):
    """Job rows under the lease protocol. All times are judged by the database clock."""

    def take_lease(
        self,
        takings: Sequence[LeaseRequest],
        *,
        holder: Holder,
        pool: Pool,
        suspects: bool = False,
    ) -> Mapping[int, Lease | LeaseRefusal]:
        """Lease jobs in one statement; return one answer for each job id.

        Allowed when the row is queued, due and of this pool, or running without a heartbeat for a
        lease. A job is a suspect if it lost its last worker before storing anything, or has lost
        several lately. It is leased only on request, so that a worker never runs two of them. A job
        whose starts are used up becomes dead in the same statement.
        """
        ...

    def beat(self, leases: Sequence[Lease]) -> frozenset[int]:
        """Renew the leases in one statement; return the ids of the jobs still held."""
        ...

    def refund_starts(self, leases: Sequence[Lease]) -> None:
        """Take back the start of each lease, once, before it is handed back."""
        ...

    def settle(self, outcomes: Sequence[tuple[Lease, Outcome]]) -> frozenset[int]:
        """Write outcomes in one transaction; return the ids of the jobs still ours.

        What the end of a job means to its kind happens in the same transaction. `Leave` must not
        be passed.
        """
        ...

    def actively_held(self, job_ids: Collection[int]) -> frozenset[int]:
        """Return the jobs that are running and had a heartbeat within a lease."""
        ...


class Presence(Protocol):
    """Ends leases early that nobody holds. Their jobs are then recovered like any others.

    A job that was recovered before and has stored nothing since is left to its lease, and so is one
    that sends something.
    """

    def absences(self, job_ids: Collection[int]) -> Sequence[Absence]:
        """Return the leases of these jobs whose process has no session, by job id.

        Nothing is returned about a process that has lost its sessions to a restart or a failover,
        or that never had one of its own, nor about a job that was recovered in the last hour.
        """
        ...

    def expire(self, absences: Sequence[Absence]) -> None:
        """Let these leases expire now, unless they have had a heartbeat since they were seen."""
        ...

    def expire_dropped(self, holder: Holder, held: Sequence[Lease]) -> None:
        """Let the leases expire now that this process has taken, except those that it holds."""
        ...


@dataclass(frozen=True, slots=True)
class RetryResult:
    """A dead job that is queued again in its pool, and the jobs to publish."""

    pool: Pool
    jobs: tuple[tuple[int, Pool], ...]


class DeadJobs(Protocol):
    """What operators do with dead jobs; each action is recorded in the same transaction."""

    def retry(
        self, job_id: int, action: OperatorAction | None = None, *, from_start: bool = False
    ) -> RetryResult:
        """Queue a dead job again, without starts and attempts, from its checkpoint or the start.

        It waits for its turn; the jobs to publish are those that were admitted meanwhile.
        Raises: NotFound when there is no such dead job; NotAllowedNow when its kind refuses.
        """
        ...

    def discard(self, job_id: int, action: OperatorAction) -> bool:
        """Hide a dead job from the lists; return False if it was hidden before.

        Raises: NotFound when there is no such dead job.
        """
        ...


class Due(Protocol):
    """What the sweeper asks of the database."""

    def take_turn(self, holder: Holder, length: timedelta) -> bool:
        """Take or keep the one sweeper's turn: a row that expires by the database clock."""
        ...

    def admit(self, again: Collection[int] = ()) -> Sequence[tuple[int, Pool]]:
        """Admit queued jobs whose turn it is, as many as there is room for.

        Return the jobs to publish now, by id: those that were admitted, and of `again` those that
        are admitted, due and not running.
        """
        ...

    def due_without_message(
        self, after: tuple[int, int] | None, count: int
    ) -> Sequence[tuple[int, Pool]]:
        """Return admitted rows that are due, and running ones without a heartbeat for a lease.

        Interactive jobs come first, then lower ids, at most `count`, starting after the one in
        `after` (pool rank, job id).
        """
        ...

    def prune(self, length: timedelta = timedelta(0)) -> int:
        """Delete what is older than its retention time, for this long; return how many rows.

        At least one batch of each kind is deleted.
        """
        ...

    def note_errors(self, errors: Mapping[str, str]) -> None:
        """Store why chores of this sweep failed, by name; all others count as successful."""
        ...

    def epoch(self) -> str:
        """Return the value that Redis must have; it never changes."""
        ...


class Publisher(Protocol):
    """Publishing: the stream holds at most one live message a job."""

    def publish(self, jobs: Sequence[tuple[int, Pool]]) -> int:
        """Add messages for jobs that have no live one; return how many were added.

        A message in another pool than the job's is replaced, whichever worker holds it. Safe to
        repeat, by any process, at any time.
        """
        ...


class Deliveries(Protocol):
    """One consumer's end of one pool's stream."""

    def receive(self, count: int, block: timedelta) -> Sequence[Delivery]:
        """Wait for new messages, at most count; empty when none came.

        Not safe to repeat: the messages of a lost reply stay pending under our name until they are
        recovered.
        """
        ...

    def pending(self, after: str, count: int) -> Sequence[PendingDelivery]:
        """List pending deliveries of all consumers after a message id, without claiming any.

        Start with "0"; the end of the list is an empty answer.
        """
        ...

    def claim(self, deliveries: Sequence[Delivery]) -> Sequence[Delivery]:
        """Claim deliveries whose token is still the one seen; if two workers try, one wins."""
        ...


class Acknowledger(Protocol):
    """Ends of deliveries; each does nothing unless the token is still ours."""

    def renew(self, tokens: Sequence[Token]) -> frozenset[str]:
        """Set the entries that our token owns to idle 0; return the message ids renewed."""
        ...

    def settle(self, deliveries: Sequence[Delivery]) -> int:
        """Acknowledge and delete entries and forget them as live; return how many were ours."""
        ...

    def move(self, deliveries: Sequence[Delivery], pool: Pool) -> int:
        """Publish again in the pool and settle the old entry in one step; return how many."""
        ...

    def dead_letter(self, delivery: Delivery, reason: str) -> bool:
        """Add to the dead stream, then settle, in one step; False when not ours."""
        ...


class StreamMaintenance(Protocol):
    """What the sweeper asks of the stream, exactly and not by the clock."""

    def epoch(self) -> str | None:
        """Return the value that Redis has, None if it lost everything."""
        ...

    def restore(self, epoch: str) -> None:
        """Take the database's value; called after everything active was published."""
        ...

    def ensure_groups(self) -> None:
        """Make the groups at 0 where they are absent; destroys nothing."""
        ...

    def delete_orphans(self) -> int:
        """Delete entries at or before last-delivered-id that nobody has pending."""
        ...

    def forget_consumers(self) -> Sequence[str]:
        """Remove consumers that hold nothing, have been idle a day and whose name is free."""
        ...
