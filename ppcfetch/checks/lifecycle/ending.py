"""Decide the final state of a check once its job has ended.

A job that ends without an error has not always read all ads. Say the archive announces "700 to 800"
ads of shop.example, but its listing *breaks off* after 300. The check then ends as partial, and
must not report that the other ads have stopped. `decide_ending` goes through all such cases.

- A *complete* check is one that ends as done.
- A domain is *partial* if it has no complete check, or if its complete checks have left `gaps`.
- It is *partly read* if, in addition to having no complete check, it has a check that found ads and
  stopped at its *ceiling*, the spending limit.
- A loss of ads is *doubted* until a later check confirms it; see `missing_ads`.

This is pure logic: `postgres.ended_checks` gathers the facts into an `EndedCheck`, and
`postgres.ending_write` stores the `Ending`.
"""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import Enum, auto

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.check import (
    CONFIRM_LOSS_AFTER,
    OUTSIDERS_ERROR,
    CheckKind,
    CheckState,
    Shrinkage,
    outcome_of,
)
from ppcfetch.checks.lifecycle.coverage import Coverage
from ppcfetch.checks.lifecycle.gaps import Gaps, gaps_after_check
from ppcfetch.checks.lifecycle.remainder import is_below_total
from ppcfetch.queue.job import JobState

_TOTAL_VALID_FOR = timedelta(days=7)
"""An older total says too little about how many ads the archive should list now."""
_UNCONFIRMED_LOSS = (
    "the archive listed fewer ads than before, which a check a day later must confirm"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class EndedCheck:
    """The facts about a check whose job has ended. The first fields are those of its `Check`."""

    id: int
    domain: str
    kind: CheckKind
    pages: int
    found: int
    new: int = 0
    total_lower: int | None = None
    """The lower end of the number of ads that the archive has announced."""
    until: datetime | None = None
    coverage: Coverage
    is_by_user: bool = False
    """Whether a user has requested the check on the site or in the API."""

    # Its job.
    job_state: JobState | None
    """None if the job was deleted by hand."""
    error: str | None = None
    needs_consent: bool = False
    """Whether the job stopped at its ceiling (its spending limit)."""
    is_read_all: bool = False
    """Whether somebody chose *Read all*, or accepted the check's cost."""

    # Its domain, as stored before this ending.
    ads: int = 0
    checked_at: datetime | None = None
    partly_read_at: datetime | None = None
    """When a check last stopped at its ceiling; None unless the domain is partly read."""
    high_water_mark: datetime | None = None
    """All ads that were last shown before this time are stored."""
    gaps: Gaps = field(default_factory=Gaps)
    broke_off_before: bool = False
    """Whether the listing of the previous check broke off."""
    last_full_check_id: int | None = None
    doubted_for: timedelta | None = None
    """For how long checks have suspected a loss of ads; None if they do not."""
    doubted_from: datetime | None = None
    """The ads that seem lost were last shown after this time."""
    earlier_total: TotalRange | None = None
    """The archive's total at the last check that suspected no loss, `earlier_total_age` ago."""
    earlier_total_age: timedelta = timedelta(0)

    # How it compares with earlier checks. That is looked up only if it `may_find_losses`.
    shrinkage: Shrinkage = field(default_factory=Shrinkage)

    @property
    def at_ceiling(self) -> bool:
        """Whether the check has left ads unread to save searches."""
        if self.needs_consent:
            return True
        # A short check of a partly read domain does not get to the older ads either.
        is_finished_short_check = self.job_state is JobState.DONE and self.kind is CheckKind.SHORT
        return is_finished_short_check and self.partly_read_at is not None

    @property
    def was_refused(self) -> bool:
        """Whether the limit of users outside the team has cancelled it before its first page."""
        is_cancelled_unread = self.job_state is JobState.CANCELLED and not self.pages
        return is_cancelled_unread and self.error == OUTSIDERS_ERROR

    @property
    def may_find_losses(self) -> bool:
        """Whether the check has read, without a gap, all that it had to."""
        return self.job_state is JobState.DONE and not self.at_ceiling and self.coverage.is_exact

    @property
    def was_partial(self) -> bool:
        """Whether the domain's stored ads were only a part of its ads before this check."""
        return self.checked_at is None or self.gaps.exist

    @property
    def may_confirm_loss(self) -> bool:
        """Whether a loss is believed if this check finds it too.

        A user can repeat a check at once, and so can anybody who wants to complete a partial
        domain. Such a retry would often meet the same fault of the archive again, so it confirms
        only a loss that has lasted.
        """
        if self.doubted_for is None:
            return False
        is_retry = self.is_by_user or self.was_partial
        return not is_retry or self.doubted_for >= CONFIRM_LOSS_AFTER

    @property
    def found_implausibly_few(self) -> bool:
        """Whether a full check of a partial domain has found too few ads to be believed.

        Say the archive announced 700 to 800 ads yesterday, of which 300 were stored. If a full
        check now finds only 150, a fault of the archive is more likely than such a loss.
        """
        if not self.was_partial or self.kind is not CheckKind.FULL:
            return False
        if self.earlier_total is None or self.earlier_total_age > _TOTAL_VALID_FOR:
            return False
        is_below_stored = self.found == 0 or is_below_total(self.found, self.ads)
        is_below_announced = is_below_total(self.found, self.earlier_total.lower)
        return is_below_stored and is_below_announced

    @property
    def doubts_partial_domain(self) -> bool:
        """Whether the check found an unconfirmed loss, and must leave a partial domain partial."""
        return self.shrinkage.is_doubted and self.was_partial

    @property
    def gaps_afterwards(self) -> Gaps:
        """The domain's gaps, if this check counts as complete."""
        if self.doubts_partial_domain:
            return self.gaps
        return gaps_after_check(
            self.gaps,
            self.coverage,
            is_full=self.kind is CheckKind.FULL,
            mark=self.high_water_mark,
            checked_at=self.checked_at,
            lacks_ads=is_below_total(self.ads, self.total_lower or 0),
        )


class EventScope(Enum):
    """Which events a check may write."""

    NOTHING = auto()
    ARRIVALS = auto()
    """Only additions, such as new advertisers. An incomplete check cannot know what has gone."""
    EVERYTHING = auto()


@dataclass(frozen=True, slots=True)
class Ending:
    """A check's final state and error, and the events that it may write."""

    state: CheckState
    error: str | None = None
    events: EventScope = EventScope.NOTHING
    since: datetime | None = None
    """The end of the earlier check that the events compare with."""


def decide_ending(check: EndedCheck) -> Ending:
    """Return the final state of a check, its error, and which events it may write."""
    if check.job_state is None:
        return Ending(CheckState.FAILED, "its job is gone")

    if check.at_ceiling:
        return _partial_ending(check.error, since=_stopped_check_to_compare(check))
    if check.job_state is JobState.DEAD:
        return Ending(outcome_of(check.job_state, check.pages), check.error)
    if check.job_state is not JobState.DONE:
        return Ending(outcome_of(check.job_state, check.pages))
    return _ending_of_finished_job(check)


def _ending_of_finished_job(check: EndedCheck) -> Ending:
    # After the first break the check is partial, so that the next check reads the same pages again.
    # If the listing breaks off again, more checks will not help, so the check counts as complete.
    has_broken_off_before = check.broke_off_before or check.gaps.stays_short
    if check.coverage.broke_off and not has_broken_off_before:
        since = check.checked_at or _stopped_check_to_compare(check)
        return _partial_ending(_describe_break(check), since=since)

    # A check that doubts its own result cannot be the domain's first complete check.
    if check.shrinkage.is_doubted and check.checked_at is None:
        return Ending(CheckState.PARTIAL, _UNCONFIRMED_LOSS)
    # If almost all ads seem lost, or some of a partial domain, report nothing until confirmed.
    if check.shrinkage.shrunk or check.doubts_partial_domain:
        return Ending(CheckState.DONE)
    return Ending(CheckState.DONE, events=EventScope.EVERYTHING, since=_check_to_compare(check))


def _check_to_compare(check: EndedCheck) -> datetime | None:
    if check.shrinkage.lost:  # A takedown is dated by the previous check, which found it too.
        return check.checked_at
    # Go back to before any checks that may have missed running ads.
    return check.gaps.gap_after or check.checked_at


def _stopped_check_to_compare(check: EndedCheck) -> datetime | None:
    """Return when a partly read domain's last check stopped; None after *Read all*."""
    if check.is_read_all:
        return None
    return check.partly_read_at


def _describe_break(check: EndedCheck) -> str:
    if check.total_lower is not None and check.found < check.total_lower:
        listed = f"{check.found:,} of at least {check.total_lower:,} ads"
        return f"the archive’s list broke off after {listed}"
    return f"the archive’s list had a gap, and gave {check.found:,} ads"


def _partial_ending(error: str | None, *, since: datetime | None) -> Ending:
    """Return a partial ending, which reports new ads if there is an earlier check to compare."""
    if since is None:
        return Ending(CheckState.PARTIAL, error)
    return Ending(CheckState.PARTIAL, error, EventScope.ARRIVALS, since)
