"""The data types of the lease protocol, shared by the workers and the queue's storage code.

A worker receives a Redis stream message that names a job, and then takes a *lease* on the job's row
in PostgreSQL. The lease is the right to run the job, and expires unless heartbeats renew it. Writes
are *fenced*: they must carry the current lease's random ID. So a worker that froze and lost its job
cannot overwrite the work of its successor.
"""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from hashlib import sha256

from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job


@dataclass(frozen=True, slots=True)
class LeaseHolder:
    """A worker process that can hold leases."""

    consumer: str
    """The worker's name in the Redis consumer group, such as `bulk.1`. Names are reused."""
    process: str
    """The unique ID of the process: its host, PID and release, then a UUID."""

    @property
    def key(self) -> int:
        """The positive bigint that identifies the process in PostgreSQL and Redis."""
        return int.from_bytes(sha256(self.process.encode()).digest()[:8]) >> 1


@dataclass(frozen=True, slots=True)
class DeliveryToken:
    """Proof that a consumer still holds a stream message.

    Redis increments `deliveries` whenever the message is taken over. That distinguishes a frozen
    process from a successor with the same consumer name.
    """

    message_id: str
    consumer: str
    deliveries: int


@dataclass(frozen=True, slots=True)
class Delivery:
    """A stream message that a consumer has received and not yet acknowledged."""

    pool: Pool
    token: DeliveryToken
    job_id: int | None
    version: int | None = 1
    """The version of the message format; None when the message is malformed."""
    raw: bytes = b""


@dataclass(frozen=True, slots=True)
class PendingDelivery:
    """An entry in the stream's list of unacknowledged messages, of any consumer."""

    delivery: Delivery
    is_idle: bool
    """Whether the delivery has gone unrenewed for a lease period, by the Redis clock."""


@dataclass(frozen=True, slots=True)
class Lease:
    """A worker's right to run a job, as granted by the database."""

    job: Job
    fence: int
    """The lease's serial number within the job. It is informational only, because a database that
    lost its last commits issues the same number again."""
    holder: LeaseHolder
    lease_id: str
    """A random ID. A write takes effect only while the column `jobs.request` holds this ID."""
    recovered_from: str | None = None
    """The consumer whose lease on the job had expired; None if the job was queued."""
    crashes_often: bool = False
    """Whether the job's workers have recently crashed repeatedly, even if it saved steps."""


@dataclass(frozen=True, slots=True)
class SessionlessLease:
    """A lease whose worker has no database session, and may therefore be dead.

    `beat_at` is the time of the last heartbeat, so two observations of a lease compare equal only
    if no heartbeat came between them.
    """

    job_id: int
    consumer: str
    lease_id: str
    beat_at: datetime
    is_expired: bool
    process_key: int = 0
    """The worker's `LeaseHolder.key`."""


class RefusalReason(StrEnum):
    """Why a job was not leased. `outcome.REFUSAL_ACTIONS` says what then happens to the delivery.

    `SETTLED` means that the job has already ended, and `EXHAUSTED` that it reached `max_starts`.
    """

    HELD = "held elsewhere"
    OTHER_POOL = "row names another pool"
    SETTLED = "settled"
    NOT_DUE = "not due"
    EXHAUSTED = "starts used up"
    UNKNOWN = "no such job"
    UNKNOWN_KIND = "of a kind that this worker does not run"
    SUSPECT = "may have killed its worker"


@dataclass(frozen=True, slots=True)
class LeaseRefusal:
    """The result of `Jobs.take_lease` for a job that was not leased."""

    job_id: int
    reason: RefusalReason
    pool: Pool | None = None
    starts: int = 0
    """For `SUSPECT`: how often the job was started without saving a step."""
    leased_at: float = field(default=0.0, compare=False)
    """For `SUSPECT`: when the job was last leased, as a Unix timestamp."""


@dataclass(frozen=True, slots=True)
class LeaseLimits:
    """The timeouts and retry limits of the lease protocol; the settings validate them."""

    lease: timedelta
    """The lease period: how long a lease stays valid without a heartbeat."""
    renew: timedelta
    stall: timedelta
    """How long a handler may work without storing anything."""
    max_starts: int
    """A job is dead after this many crashes or hangs since its last saved step."""
    max_attempts: int
    """A job is dead after this many reported errors since its last saved step."""

    @property
    def local_deadline(self) -> timedelta:
        """How long a worker may keep running a job after sending its last accepted heartbeat."""
        return self.lease * 2 / 3


@dataclass(frozen=True, slots=True)
class RunBudget:
    """How long one run of a job may occupy a thread before it yields to other jobs."""

    pages: int
    time: timedelta

    def is_exhausted(self, *, pages: int, spent: timedelta) -> bool:
        """Return whether a run has reached the page limit or the time limit."""
        return pages >= self.pages or spent >= self.time
