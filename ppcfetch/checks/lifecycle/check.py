"""The data model of a check, and the rules for when a domain's ads count as fresh or as lost.

When Ada asks who advertises shop.example, a *check* reads the domain's listing in Google's ad
archive, page by page. The listing has the most recently shown ads first.

- A *full* check reads all pages.
- A *short* check reads back to the *high-water mark*, the time before which all ads are already
  stored. If the last complete check ran on Monday, it reads little more than the ads shown since.

Either may stop early at its *ceiling*, a spending limit, until a user agrees to continue.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from string.templatelib import Template
from typing import Any

from ppcfetch.archive.ad import TotalRange
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.queue.job import JobState

CHECK_JOB = "walk"
OUTSIDERS_ERROR = "users outside the team have reached their joint limit of searches"
"""The error of a job that this limit has cancelled; see `billing.outsiders`."""

REREAD_TOP_AFTER = timedelta(hours=1)
"""After a longer interruption, many ads have moved to the top, and a cursor may have expired."""

MIN_TAKEDOWN_ADS = 20
TAKEDOWN_FRACTION = 0.05
"""A takedown is suspected if less than this fraction remains of `MIN_TAKEDOWN_ADS` or more ads."""
CONFIRM_LOSS_AFTER = timedelta(days=1)
"""A fault of the archive can outlast a user's retries. A loss that lasts this long is believed."""

_CLOCK_TOLERANCE = timedelta(minutes=5)
IN_THE_FUTURE = t"> clock_timestamp() + {_CLOCK_TOLERANCE:literal}"
"""SQL to append to a timestamp column: true if the clock has been set back since it was written."""


class CheckState(StrEnum):
    """The state of a check. ACTIVE changes to a final state exactly once, unless reopened."""

    ACTIVE = "active"
    DONE = "done"
    PARTIAL = "partial"
    FAILED = "failed"
    CANCELLED = "cancelled"


class CheckKind(StrEnum):
    """How far a check reads: to the end of the listing, or back to the high-water mark."""

    FULL = "full"
    SHORT = "refresh"


class CheckReason(StrEnum):
    """Why a check was requested, which decides the worker pool of its job."""

    PERSON = "person"
    COMMAND = "command"
    IMPORT = "import"
    SCHEDULE = "schedule"

    @classmethod
    def _missing_(cls, _value: object) -> CheckReason:
        """Treat an unknown reason, stored by a newer release, as a command."""
        return cls.COMMAND


@dataclass(frozen=True, slots=True)
class CheckTask:
    """The payload of a check's job: which domain to read, and any page limit.

    It is stored in `jobs.task`, to which other modules add keys that say who wants the check and
    who pays for it:

    | Key | Content | Explained in |
    | --- | --- | --- |
    | `wanted_by` | the lists, imports and schedules that want it | `postgres.shared_checks` |
    | `confirmed_by` | the accounts that have agreed to its cost | `billing.agreement` |
    | `withdrawn_at` | when each user withdrew, if there is `confirmed_by` | `billing.agreement` |
    | `was_newest_page` | a limit of one page that a new payer has lifted | `billing.agreement` |
    | `pages_per_day` | the daily allowance of whoever joined last | `billing.handover` |
    | `handover`, `resumed` | how two users divide the pages | `billing.handover` |
    """

    check_id: int
    domain: DomainName
    is_unconfirmed: bool = False
    """Whether it is the domain's first check, and nobody has chosen to read all of it."""
    max_pages: int | None = None
    """The most pages of a continued check, from its user's allowance; unused at a provider."""
    is_newest_page: bool = False
    """Whether the check stops after its first page, as it would at its ceiling."""

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> CheckTask:
        """Return the task that `to_json` made. Raises: KeyError, TypeError, InvalidDomain."""
        return cls(
            domain=DomainName(stored["domain"]),
            check_id=int(stored["fetch"]),
            is_unconfirmed="unconfirmed" in stored,
            max_pages=stored.get("max_pages"),
            is_newest_page="newest_page" in stored,
        )

    def to_json(self) -> dict[str, Any]:
        """Return the task as JSON for the job queue, omitting default values."""
        stored: dict[str, Any] = {"fetch": self.check_id, "domain": self.domain.name}
        if self.max_pages:
            stored["max_pages"] = self.max_pages
        if self.is_newest_page:
            stored["newest_page"] = True
        if self.is_unconfirmed:
            stored["unconfirmed"] = True
        return stored


@dataclass(frozen=True, slots=True)
class CheckDepth:
    """The settings that decide how far back a check reads."""

    full: bool = False
    full_every: timedelta = timedelta(days=30)
    overlap: timedelta = timedelta(days=1)
    """How far a short check reads beyond the high-water mark."""
    settles_size: bool = False
    """Whether to choose a full check if the domain's size is still in doubt after a day.

    A first listing that ends after 200 of "200 to 300" ads may be whole, or may have been cut.
    """

    @property
    def without_full_checks(self) -> CheckDepth:
        """A copy that chooses a short check wherever possible, even after a suspected takedown."""
        return replace(self, full=False, full_every=timedelta.max)


@dataclass(frozen=True, slots=True)
class Check:
    """One check of one domain: a row of `fetches`. `found`, `new` and `changed` count ads.

    `is_doubted`, `shrunk` and `lost` say whether ads have vanished; `Shrinkage` has their rules.
    """

    id: int
    domain: DomainName
    state: CheckState
    reason: CheckReason
    asked_by: int | None
    asked_at: datetime
    started_at: datetime | None
    finished_at: datetime | None
    total: TotalRange | None
    pages: int
    found: int
    new: int
    changed: int
    unseen: int | None
    """The number of stored ads that the check did not find; None until a full check has ended."""
    warnings: int
    error: str | None
    kind: CheckKind = CheckKind.FULL
    until: datetime | None = None
    """How far back a short check reads; None for a check requested as full."""
    in_order: bool = True
    """False once a page was not sorted by last-shown time, which turns a short check into full."""
    shrunk: bool = False
    """Whether a loss that `is_doubted` is large: the check found under 5% of 20 or more ads."""
    job_id: int | None = None
    lost: int = 0
    """The number of ads gone from the archive, if this check confirmed a takedown."""
    needs_consent: bool = False
    """Whether the check stopped at its ceiling. If it is the domain's latest, it can continue."""
    broke_off: bool = False
    """Whether the archive's listing ended too early.

    The first time, the check ends as partial. If the next listing breaks off too, it ends as done.
    """
    as_of: datetime | None = None
    """The time that the result describes, if the check was delayed; see `checked_at`."""
    has_recent_gap: bool = False
    is_doubted: bool = False
    """Whether the check found a loss of ads, large or small, that a later check must confirm."""

    @property
    def checked_at(self) -> datetime | None:
        """The time that the result describes; None until the check has ended."""
        return self.as_of or self.finished_at

    @property
    def has_stopped(self) -> bool:
        """Whether the check stopped at its ceiling or was cancelled, and so can have a cursor."""
        return self.needs_consent or self.state is CheckState.CANCELLED

    def is_requested_by(self, user_id: int | None) -> bool:
        """Return whether the user requested the check, rather than their schedule."""
        is_charged = user_id is not None and self.asked_by == user_id
        return is_charged and self.reason is not CheckReason.SCHEDULE

    @property
    def began_short(self) -> bool:
        """Whether the check was requested as short, even if an unsorted listing made it full."""
        return self.until is not None

    @property
    def is_short(self) -> bool:
        """Whether the check began short, and has not been turned into a full check since."""
        return self.kind is CheckKind.SHORT and self.until is not None

    @property
    def is_out_of_order(self) -> bool:
        """Whether an unsorted listing makes checks cost more. With a single page, it does not."""
        return not self.in_order and (self.pages > 1 or self.state is not CheckState.DONE)


IS_OUT_OF_ORDER = t"(NOT fetches.in_order AND (fetches.pages > 1 OR fetches.state <> 'done'))"


def recently_stopped_sql(window: timedelta) -> Template:
    """Return a query of the checks that stopped within `window`.

    Requests reuse them, because a new check would pay for the same pages.
    """
    return t"""
        SELECT id, domain FROM stopped_checks
        WHERE finished_at > statement_timestamp() - CAST({window} AS interval)
    """


@dataclass(frozen=True, slots=True)
class Freshness:
    """The age of our data about a domain, which decides whether opening its page starts a check.

    `checked_at` is the time of the last complete check, and `attempted_at` that of the last check
    with any outcome, unless it was refused before its first page. In the methods, `window` is the
    maximum age of fresh data.
    """

    checked_at: datetime | None
    attempted_at: datetime | None

    def is_stale(self, now: datetime, window: timedelta) -> bool:
        """Return whether no complete check has ended within `window`."""
        return not _is_recent(self.checked_at, now, window)

    def is_checked_on_visit(self, now: datetime, window: timedelta) -> bool:
        """Return whether opening the page may start a check: stale, and not tried recently."""
        return self.is_stale(now, window) and not _is_recent(self.attempted_at, now, window)


def _is_recent(when: datetime | None, now: datetime, max_age: timedelta) -> bool:
    """Return whether a time is under `max_age` old. A future time is a clock error, not recent."""
    return when is not None and -_CLOCK_TOLERANCE <= now - when < max_age


def choose_check_kind(
    mark: datetime | None,
    last_full_at: datetime | None,
    *,
    now: datetime,
    full_every: timedelta,
    full: bool,
) -> CheckKind:
    """Decide whether a new check is full or short.

    `mark` is the high-water mark, if any. `last_full_at` is the end of the last full check.
    """
    if full or mark is None or last_full_at is None or now - last_full_at >= full_every:
        return CheckKind.FULL
    return CheckKind.SHORT


def has_shrunk(found: int, before: int) -> bool:
    """Return whether a check `found` almost none of the ads that the domain had `before`.

    Over 95% of at least 20 ads must be missing. The loss may be a fault of the archive, so nothing
    is concluded until the next check agrees.
    """
    return before >= MIN_TAKEDOWN_ADS and found < before * TAKEDOWN_FRACTION


@dataclass(frozen=True, slots=True)
class Shrinkage:
    """Whether a check suspects or confirms a takedown: the removal of almost all ads."""

    is_doubted: bool = False
    """Whether a loss awaits confirmation. The next check is then full, and expects the same ads."""
    shrunk: bool = False
    """Whether the unconfirmed loss is large enough for `has_shrunk`."""
    lost: int = 0
    """The number of ads gone, once the loss is confirmed."""

    @classmethod
    def of(cls, found: int, before: int, *, was_doubted: bool) -> Shrinkage:
        """Compare the ad counts, and confirm a loss only if the previous check suspected it too.

        Finding no ads does not mean that the archive is blocking us without saying so. An empty
        response counts only after a query for a domain known to have ads has succeeded.
        """
        shrunk = has_shrunk(found, before)
        lost_all = before > 0 and found == 0  # This counts however few ads there were.
        if not shrunk and not lost_all:
            return cls()
        if was_doubted:
            return cls(lost=before - found)
        return cls(is_doubted=True, shrunk=shrunk)


def outcome_of(job: JobState, pages: int) -> CheckState:
    """Return a check's final state, given its job's final state and the number of pages stored."""
    if job is JobState.CANCELLED:
        return CheckState.CANCELLED
    if job is not JobState.DEAD:
        return CheckState.DONE
    if pages:
        return CheckState.PARTIAL
    return CheckState.FAILED
