"""Leases: who may work on a job, proved by a token in the stream and a request id in the row."""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from hashlib import sha256

from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job


@dataclass(frozen=True, slots=True)
class Holder:
    """A process that may hold leases."""

    consumer: str
    process: str
    """Where it runs, then a uuid: no other process has the same."""

    @property
    def key(self) -> int:
        """The positive bigint by which both servers know the process."""
        return int.from_bytes(sha256(self.process.encode()).digest()[:8]) >> 1


@dataclass(frozen=True, slots=True)
class Token:
    """What proves that a delivery is still ours: message, consumer and delivery counter.

    The name alone would pass for a sleeping process and its successor alike.
    """

    message_id: str
    consumer: str
    deliveries: int


@dataclass(frozen=True, slots=True)
class Delivery:
    """A message that a consumer holds."""

    pool: Pool
    token: Token
    job_id: int | None
    """None when the message cannot be read."""
    version: int | None = 1
    """Of the message's format; None when it cannot be read."""
    raw: bytes = b""


@dataclass(frozen=True, slots=True)
class PendingDelivery:
    """A delivery that any consumer holds."""

    delivery: Delivery
    is_idle: bool
    """Whether it has been idle for a lease, by the clock of Redis."""


@dataclass(frozen=True, slots=True)
class Lease:
    """The right to work on a job, as far as the database knows.

    Every write compares `request` with the job's row: under an older lease it changes nothing.
    """

    job: Job
    fence: int
    """The number of the lease, one higher for each. For people: a database that lost its last
    commits gives the same number out again."""
    holder: Holder
    request: str
    """A uuid drawn for this lease."""
    recovered_from: str | None = None
    """The consumer whose lease on the job had expired; None if the job was queued."""
    crashes_often: bool = False
    """The job has lost several workers lately, so it stays a suspect whatever it stores."""


@dataclass(frozen=True, slots=True)
class Absence:
    """A lease whose process has no session in the database. A heartbeat makes it another one."""

    job_id: int
    consumer: str
    request: str
    beat_at: datetime
    is_expired: bool
    process_key: int = 0


class RefusalReason(StrEnum):
    """Why a job was not leased; `ANSWERS` says what happens to the delivery."""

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
    """The answer of `take_lease` when there is no lease."""

    job_id: int
    why: RefusalReason
    pool: Pool | None = None
    """The row's pool, None when there is no row."""
    starts: int = 0
    """How often a suspect was started without storing anything."""
    leased_at: float = field(default=0.0, compare=False)
    """When a suspect was last leased, in seconds since 1970."""


@dataclass(frozen=True, slots=True)
class Limits:
    """The numbers of the lease protocol, checked together by the settings."""

    lease: timedelta
    """How long a silent worker is believed to be alive."""
    renew: timedelta
    """The time between two heartbeats."""
    stall: timedelta
    """How long a handler may work without storing anything."""
    max_starts: int
    """Leases without a stored step and without a reported end, after which a job is dead."""
    max_attempts: int
    """Reported errors without a stored step, after which a job is dead."""

    @property
    def local_deadline(self) -> timedelta:
        """How long after sending the last accepted heartbeat work may continue without answer."""
        return self.lease * 2 / 3


@dataclass(frozen=True, slots=True)
class Budget:
    """How long one job may occupy a worker before others have their turn."""

    pages: int
    time: timedelta

    def is_exhausted(self, *, pages: int, spent: timedelta) -> bool:
        """Return whether a lease that stored these pages in this time must give way."""
        return pages >= self.pages or spent >= self.time
