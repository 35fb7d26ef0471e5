"""The exception hierarchy, grouped by what the caller must do about each error.

The archive is Google's ad archive, and a check is a job that downloads a domain's ads from it. It
is read through an egress (a proxy or the direct connection), or through a provider such as SerpApi,
which bills each search against a plan. A preview is the file with an ad's text and appearance.

PpcFetchError
├── Retryable(retry_after)      → try again later, with growing delays
│   ├── ArchiveUnavailable         timeout, refused connection, 404, 5xx, incomplete body
│   │   └── ArchiveUnreached           no connection, so nothing was sent
│   ├── MessageNotSent             a mail server or webhook that does not work now
│   └── NotYet                     nothing is wrong with the job: wait without counting an attempt
│       ├── NoPermit                   our rate limit: free the thread, and queue for a permit
│       ├── AgreementNeeded            spending limit reached: the job ends; a user may continue it
│       │   └── NothingToContinue          the same, but for a job that no user can continue
│       ├── AllowanceUsed              the paying user's allowance or share of the plan is used up
│       ├── ProviderRefused            our account at a provider allows no search now; not a block
│       │   ├── PlanUsedUp                 no searches are left until the plan renews
│       │   ├── HourlyLimitReached         the plan's searches for this hour are used
│       │   └── KeyRefused                 the key is wrong, or its account is closed
│       ├── ArchiveThrottled           429, perhaps with the archive's own delay
│       └── ArchiveBlocked             captcha, 403, HTML instead of JSON: pause this egress
│           ├── PreviewForbidden           403 for a preview: perhaps for this one only
│           └── ProxyFailed                the proxy refuses or cannot be reached: pause it as well
├── Permanent                   → the job fails and is not retried
│   ├── MessageRefused             a mail server or webhook that will never take this message
│   ├── CeilingReached             a job other than a check has reached its spending limit
│   ├── NotOffered                 the source lacks this feature
│   ├── ArchiveRejected            400, or a refused cursor: our request is wrong
│   └── ArchiveChanged             a response that we do not understand; names the field
│       └── ArchiveUnreadable          cannot be decoded: permanent only if it happens again
├── PreviewGone                 → record it on the ad, and continue with the next one
│   └── DetailsFailed              perhaps temporary: record nothing
├── PreviewUnreadable           → the same, with the reason
├── Unavailable                 → change nothing; the site answers 503
│   ├── ClosedAfterRestore         nobody gets in until an operator has opened the restored site
│   ├── DatabaseUnavailable
│   │   ├── DatabaseFull               the disk is full
│   │   └── DatabaseUnfit              a privilege, table or column is missing
│   │       └── ReleaseOutdated            the schema needs a newer release than this one
│   └── StreamUnavailable          while publishing: log it; maintenance publishes the job later
├── LeaseLost                   → stop quietly: another worker has the job
├── NameLost                    → requeue all jobs and exit: our consumer name was taken
├── InvalidDomain               → 400, with what was wrong
├── InvalidFilter               → 400, with what was wrong
├── NotAllowedNow               → 409 or 429, with the reason
│   └── UnacceptedLosses           the page says what would be lost, and asks
├── NotFound                    → 404
└── ConfigurationError          → exit with code 2, naming every wrong setting

A new error behaves like its parent. Override that for jobs in `queue.outcome.outcome_for_error`,
for pages in `web.http.errors`, for exit codes in `cli`, and for egresses in
`archive.rate_limit.shared`.
"""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from enum import StrEnum
from typing import ClassVar


class WaitReason(StrEnum):
    """The machine-readable reason why a job is waiting, stored in `jobs.wait_reason`."""

    SHARE = "share"
    """The searches set aside for automatic checks are used up."""
    DAILY_ALLOWANCE = "daily_allowance"
    MONTHLY_ALLOWANCE = "monthly_allowance"
    EMPTY_PAGE = "empty_page"
    EMPTY_TOP = "empty_top"
    """The first page was empty, although the domain is known to have ads."""
    DISK_FULL = "disk_full"
    RATE_LIMIT = "rate_limit"
    CURSOR_FAILS = "cursor_fails"
    """An old page cursor keeps failing, so the first page is requested to rule out an outage."""
    TOP_ANSWERS = "top_answers"
    """That request for the first page succeeded, so the old cursor gets one last try."""
    UNREADABLE = "unreadable"

    @classmethod
    def of(cls, stored: str | None) -> WaitReason | None:
        """Parse a stored code; return None if it is empty or comes from a newer release."""
        return cls(stored) if stored and stored in tuple(cls) else None


class PpcFetchError(Exception):
    """Base class of the project's exceptions. The message may be shown to users."""


class Retryable(PpcFetchError):
    """The same call may succeed later."""

    lasts_hours: ClassVar[bool] = False
    """Whether the cause is an outage elsewhere, which may last for hours."""

    def __init__(
        self,
        message: str,
        *,
        retry_after: timedelta | None = None,
        reason: WaitReason | None = None,
    ) -> None:
        """Store the message, and the delay that the server requested, if any."""
        super().__init__(message)
        self.retry_after = retry_after
        self.reason = reason


class NotYet(Retryable):
    """Nothing is wrong with the job; it has to wait."""


class ArchiveUnavailable(Retryable):
    """The archive sent no response, or an incomplete one."""

    lasts_hours = True


class AgreementNeeded(NotYet):
    """A check has reached its spending limit. Its job ends; a new job may continue the check."""


class NothingToContinue(AgreementNeeded):
    """A spending limit ends a check that has read nothing, or another job. It is cancelled."""


class AllowanceUsed(NotYet):
    """The user who is charged for a job has no searches left at the moment."""


class NoPermit(NotYet):
    """The job must wait for its turn under our rate limit before it sends a request."""

    def __init__(self, checkpoint: Mapping[str, object] | None = None) -> None:
        """Store the checkpoint to resume from, if it differs from the job's saved checkpoint."""
        super().__init__("it waits for its turn at the archive")
        self.checkpoint = checkpoint


class MessageNotSent(Retryable):
    """An e-mail or webhook call was probably not received, because the server has a problem."""

    lasts_hours = True


class ProviderRefused(NotYet):
    """A provider currently refuses our searches. This is neither a block nor an empty result."""


class PlanUsedUp(ProviderRefused):
    """No searches are left in the provider's plan."""


class HourlyLimitReached(ProviderRefused):
    """The searches that the provider's plan allows in an hour are used."""


class KeyRefused(ProviderRefused):
    """The provider does not accept our key."""


class ArchiveUnreached(ArchiveUnavailable):
    """No connection was made, so no request was sent."""


class ArchiveThrottled(NotYet):
    """Requests to the archive must slow down, for example after status 429."""


class ArchiveBlocked(NotYet):
    """The archive blocks this egress: captcha, 403, or HTML instead of JSON."""


class PreviewForbidden(ArchiveBlocked):
    """Status 403 for a preview: a block, or a file that nobody may read."""


class ProxyFailed(ArchiveBlocked):
    """The proxy of this egress does not work, so the archive was not reached."""


class Permanent(PpcFetchError):
    """Trying again does not help until somebody changes something."""

    is_doubtful: ClassVar[bool] = False
    """Whether the error may be transient. If so, only a second occurrence in a row is permanent."""


class MessageRefused(Permanent):
    """The receiving server has permanently rejected an e-mail or webhook call."""


class CeilingReached(Permanent):
    """A job has reached its spending limit, and unlike a check it cannot ask a user for more."""


class NotOffered(Permanent):
    """The chosen source lacks the feature that was asked for; nothing was sent."""


class ControlHasNoAds(Permanent):
    """The control domain, used to verify empty results, has no ads in the configured country."""


class ArchiveRejected(Permanent):
    """The archive has rejected our request as invalid."""


class ArchiveChanged(Permanent):
    """The archive's response has an unexpected format."""

    def __init__(self, message: str, *, field: str) -> None:
        """Store the message and the path of the first unexpected key, such as ``1[3].6.1``."""
        super().__init__(message)
        self.field = field


class ArchiveUnreadable(ArchiveChanged):
    """The response cannot be read because of its encoding, size or structure.

    It may have been damaged in transit, so a job retries once before it gives up.
    """

    is_doubtful = True


class PreviewGone(PpcFetchError):
    """The archive no longer serves the preview of an ad."""


class DetailsFailed(PreviewGone):
    """A provider returned no details for an ad, without confirming that the archive has none."""


class PreviewUnreadable(PpcFetchError):
    """An ad's preview has an unexpected format; the message explains this to users."""


class Unavailable(PpcFetchError):
    """One of our own servers does not answer. A change may or may not have been made."""


class ClosedAfterRestore(Unavailable):
    """The site admits nobody, until an operator dismisses the notice of a restore."""


class DatabaseUnavailable(Unavailable):
    """PostgreSQL did not answer; the current change may or may not have been made."""


class DatabaseUnfit(DatabaseUnavailable):
    """A required privilege, table or column is missing; the message says how to fix that."""


class ReleaseOutdated(DatabaseUnfit):
    """The schema has been upgraded, and this release must no longer use it."""


class DatabaseFull(DatabaseUnavailable):
    """PostgreSQL refuses to write because a disk is full."""


class StreamUnavailable(Unavailable):
    """Redis did not answer; the current change may or may not have been made."""


class LeaseLost(PpcFetchError):
    """The job was leased again or cancelled, or this worker can no longer confirm its lease."""


class NameLost(PpcFetchError):
    """Another process has taken this worker's Redis consumer name."""


class InvalidDomain(PpcFetchError):
    """The text is not a domain that can be looked up; the message says why."""


class InvalidAdvertiser(InvalidDomain):
    """The text is neither an advertiser's ID nor its link in the archive."""


class InvalidFilter(PpcFetchError, ValueError):
    """A day, period, country or platform is not valid as a filter for ads."""


class NotAllowedNow(PpcFetchError):
    """The request is not allowed now; the message says why."""


class UnacceptedLosses(NotAllowedNow):
    """A change would lose something, and the user has not been told. `losses` are sentences."""

    def __init__(self, losses: Sequence[str]) -> None:
        super().__init__(" ".join(losses))
        self.losses = losses


class NotFound(PpcFetchError):
    """What was requested does not exist."""


class ConfigurationError(PpcFetchError):
    """The process cannot work with these settings; the message says what to change."""


UNEXPECTED = "unexpected"
"""The prefix of the stored message of an unexpected exception. Only operators may see those."""


def mark_internal(error: Exception) -> str:
    """Format an unexpected exception for storage, with the prefix that hides it from users."""
    return f"{UNEXPECTED} {type(error).__name__}: {error}"
