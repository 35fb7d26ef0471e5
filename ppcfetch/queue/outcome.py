"""The ways in which a run of a job can end, and the retry policy for errors.

A worker turns each run into an `Outcome`, using `outcome_for_error` if the handler raised an
exception. `ppcfetch.queue.settle` then writes the outcome to the job's row, and acknowledges the
delivery (the job's Redis stream message) only if that write succeeded.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from enum import StrEnum

from ppcfetch.errors import (
    AgreementNeeded,
    LeaseLost,
    NoPermit,
    NothingToContinue,
    NotYet,
    Permanent,
    PpcFetchError,
    Retryable,
    Unavailable,
    WaitReason,
    mark_internal,
)
from ppcfetch.queue.job import Job
from ppcfetch.queue.lease import RefusalReason

FIRST_DELAY = timedelta(seconds=2)
MAX_DELAY = timedelta(minutes=10)
DELAY_JITTER_FRACTION = 0.25
"""A requested delay grows by up to this fraction, so that jobs do not all resume together."""
MAX_DELAY_JITTER = timedelta(minutes=1)
"""Caps that growth, so that even after hours a job resumes close to the time shown to users."""
ATTEMPTS_IN_OUTAGE = 60
"""The attempt limit while an external server is down: five hours at about five minutes each."""
MAX_TEXT_LENGTH = 1000

_UNSTORABLE_CHARACTERS = dict.fromkeys([0, *range(0xD800, 0xE000)], "\N{REPLACEMENT CHARACTER}")
"""Replaces NUL and lone surrogates, which would make storing an error message fail."""


@dataclass(frozen=True, slots=True)
class Done:
    """The work is finished."""


@dataclass(frozen=True, slots=True)
class RetryLater:
    """The run failed: requeue the job after `delay`, and count one attempt."""

    delay: timedelta
    error: str
    reason: WaitReason | None = None


@dataclass(frozen=True, slots=True)
class Postpone:
    """The job must wait, as when throttled: requeue it after `delay`, and count no attempt."""

    delay: timedelta
    error: str
    needs_consent: bool = False
    """If true, the outcome is treated as `Stopped`."""
    reason: WaitReason | None = None


@dataclass(frozen=True, slots=True)
class Stopped:
    """The job reached its spending limit: cancel it."""

    error: str
    needs_consent: bool = True
    """Whether a new job may resume its checkpoint, once a user has agreed."""


@dataclass(frozen=True, slots=True)
class WaitForPermit:
    """Requeue the job until the rate limit allows a request; keep its position and last error."""

    checkpoint: Mapping[str, object] | None = field(default=None, hash=False)


@dataclass(frozen=True, slots=True)
class HandBack:
    """Requeue the job and republish it immediately, as when its worker shuts down."""


@dataclass(frozen=True, slots=True)
class Spill:
    """The run used up its page or time budget: requeue the job in the low-priority bulk pool."""


@dataclass(frozen=True, slots=True)
class Dead:
    """The job failed permanently. It runs again only if an operator retries it."""

    error: str


@dataclass(frozen=True, slots=True)
class Leave:
    """The lease was lost or a server is down: change neither the job's row nor its delivery."""

    reason: str


type Outcome = (
    Done | RetryLater | Postpone | Stopped | WaitForPermit | HandBack | Spill | Dead | Leave
)


class DeliveryAction(StrEnum):
    """What a worker does with a delivery after it was refused the lease on the job.

    It leaves the message pending, settles (acknowledges) it, moves it to the stream of the job's
    pool, or moves it to the dead-letter stream.
    """

    LEAVE = "leave"
    SETTLE = "settle"
    MOVE = "move"
    DEAD_LETTER = "dead letter"


REFUSAL_ACTIONS: dict[RefusalReason, DeliveryAction] = {
    RefusalReason.HELD: DeliveryAction.LEAVE,
    RefusalReason.OTHER_POOL: DeliveryAction.MOVE,
    RefusalReason.SETTLED: DeliveryAction.SETTLE,
    RefusalReason.NOT_DUE: DeliveryAction.SETTLE,
    RefusalReason.EXHAUSTED: DeliveryAction.DEAD_LETTER,
    RefusalReason.UNKNOWN: DeliveryAction.DEAD_LETTER,
    RefusalReason.UNKNOWN_KIND: DeliveryAction.SETTLE,
    RefusalReason.SUSPECT: DeliveryAction.LEAVE,
}


def outcome_for_error(error: Exception, job: Job, *, max_attempts: int, jitter: float) -> Outcome:
    """Return the outcome of a run that raised `error`; `jitter` is random, from 0 to 1.

    Unexpected exceptions are retried.
    """
    message = _error_message(error)
    match error:
        case LeaseLost() | Unavailable():
            return Leave(str(error))
        case NoPermit():
            return WaitForPermit(error.checkpoint)
        case AgreementNeeded():
            return Stopped(message, needs_consent=not isinstance(error, NothingToContinue))
        case NotYet():
            return Postpone(
                _retry_delay(job, jitter, error.retry_after), message, reason=error.reason
            )
        case Permanent() if _is_confirmed(error, job, message):
            return Dead(message)
    # Any other error counts as an attempt, and is retried until the attempts are used up.
    retry_after = None
    reason = None
    if isinstance(error, Retryable):
        retry_after, reason = error.retry_after, error.reason
        if error.lasts_hours:
            max_attempts = max(max_attempts, ATTEMPTS_IN_OUTAGE)
    if isinstance(error, Permanent):
        reason = WaitReason.UNREADABLE
    attempts = job.attempts + 1
    if attempts >= max_attempts:
        return Dead(f"gave up after {attempts} attempts: {message}")
    return RetryLater(_retry_delay(job, jitter, retry_after), message, reason)


def _is_confirmed(error: Permanent, job: Job, message: str) -> bool:
    """A doubtful error may be a fluke, so it counts as permanent only the second time in a row."""
    is_repeated = job.attempts > 0 and job.error == message
    return not error.is_doubtful or is_repeated


def backoff(attempts: int, jitter: float) -> timedelta:
    """Return the delay after this many errors in a row: doubling, capped, with full jitter."""
    doublings = min(attempts, 16)  # The limit keeps the `timedelta` from overflowing.
    max_delay = min(FIRST_DELAY * (1 << doublings), MAX_DELAY)
    return max_delay * jitter


def _retry_delay(job: Job, jitter: float, retry_after: timedelta | None) -> timedelta:
    """Return the backoff or the error's requested delay plus jitter, whichever is longer."""
    requested = retry_after or timedelta(0)
    max_extra = min(requested * DELAY_JITTER_FRACTION, MAX_DELAY_JITTER)
    return max(backoff(job.attempts, jitter), requested + max_extra * jitter)


def _error_message(error: Exception) -> str:
    message = str(error) if isinstance(error, PpcFetchError) else mark_internal(error)
    return message.translate(_UNSTORABLE_CHARACTERS)[:MAX_TEXT_LENGTH]
