"""Decide whether to send a subscription's notification now, or to wait a little.

Suppose that Monday's e-mail is due at 8:00, while one of its domains is being checked. A few
minutes later it could report that domain's news, instead of calling the domain unchecked. The same
goes for the ads' text, which is downloaded and analysed (*read*) only after a check.

These functions are pure. `due_facts` loads their inputs, and `due` acts on the decisions.
"""

from datetime import datetime, timedelta
from enum import Enum, auto
from typing import NamedTuple

from ppcfetch.notifications.frequency import BATCHING_DELAY, Frequency

MAX_WAIT = timedelta(hours=1)
"""How long a daily or weekly notification waits for checks in progress."""
REMIND_EVERY = timedelta(days=1)
QUIET_AFTER = timedelta(days=1)  # An "at once" subscription is idle after this long without news.


class Candidate(NamedTuple):
    """A subscription that has reached `next_at` and has no notification job in progress."""

    id: int
    version: str
    """The row's version, to detect concurrent changes."""
    now: datetime
    last_position: int
    """The serial number of the site's newest event, taken before `SubscriptionFacts` was loaded."""
    frequency: str
    next_at: datetime
    notified_until: datetime
    sent_at: datetime | None = None
    waiting_since: datetime | None = None  # When it began to wait for running checks.
    is_disabled: bool = False
    has_watch_notices: bool = False
    """Whether a watch has an unreported change of status, such as that its checks have stopped."""
    has_paused_alerts: bool = False
    """Whether a brand alert is paused, and no notification has said so yet."""


class SubscriptionFacts(NamedTuple):
    """The state of a subscription's domains and brand alerts."""

    has_domains: bool = False
    has_unreported_changes: bool = False
    """Whether any domain has unreported changes, even if they prove too minor to send."""
    is_being_read: bool = False
    first_check_at: datetime | None = None
    """When a changed domain's last check ended. If several have changed, the earliest such time."""
    last_check_at: datetime | None = None
    """Like `first_check_at`, but the latest such time."""
    has_findings: bool = False  # Whether a brand alert has unreported results.
    has_running_checks: bool = False
    """Whether a domain is being checked, or is being read after a check later than `next_at`."""
    would_miss_checks: bool = False
    """Whether a domain that is being checked would be reported as unchecked if we sent now."""
    awaits_new_rules: bool = False
    """Whether an ongoing upgrade of the detection rules may invalidate an unreported change."""

    @property
    def has_unreported_news(self) -> bool:
        """Whether an "at once" subscription has unreported changes or brand alert findings."""
        return self.has_unreported_changes or self.has_findings


class DueAction(Enum):
    """What to do about a candidate in this round."""

    NOTHING = auto()
    BEGIN_WAITING = auto()
    SEND = auto()


def decide(candidate: Candidate, facts: SubscriptionFacts, *, has_stopped: bool) -> DueAction:
    """Return the action for a candidate. `has_stopped` means that no checks can run."""
    if candidate.is_disabled or facts.awaits_new_rules:
        return DueAction.NOTHING
    if candidate.frequency != Frequency.AT_ONCE:
        return _decide_digest(candidate, facts)
    was_reminded = (
        candidate.sent_at is not None and candidate.sent_at > candidate.now - REMIND_EVERY
    )
    needs_reminder = has_stopped and facts.has_domains and not was_reminded
    has_notices = candidate.has_watch_notices or candidate.has_paused_alerts
    if has_notices or needs_reminder or _is_ready(facts, candidate.now):
        return DueAction.SEND
    return DueAction.NOTHING


def _is_ready(facts: SubscriptionFacts, now: datetime) -> bool:
    """Return whether an "at once" subscription has news that should be sent now.

    Wait until the new ads are read and can be quoted, but at most `BATCHING_DELAY`; text that is
    read later is reported later. A check time in the future (the clock was set back) also ends the
    wait.
    """
    if not facts.is_being_read:
        return facts.has_unreported_news
    for checked_at in (facts.first_check_at, facts.last_check_at):
        if checked_at and (checked_at < now - BATCHING_DELAY or checked_at > now):
            return True
    return False


def _decide_digest(candidate: Candidate, facts: SubscriptionFacts) -> DueAction:
    """Decide whether a daily or weekly notification is sent now or waits for running checks.

    With many domains, some check is always running. So wait only if a domain would be reported as
    unchecked, or if the notification is late, which means that workers are catching up.
    """
    wait_start = candidate.waiting_since
    if wait_start and not candidate.next_at <= wait_start <= candidate.now:
        wait_start = None  # Left over from another notification.
    is_late = (wait_start or candidate.now) > candidate.next_at + BATCHING_DELAY
    should_wait = facts.would_miss_checks
    if is_late:
        should_wait = facts.has_running_checks
    if not should_wait:
        return DueAction.SEND
    if wait_start is None:
        return DueAction.BEGIN_WAITING
    if candidate.now - wait_start >= MAX_WAIT:
        return DueAction.SEND
    return DueAction.NOTHING


def is_quiet(candidate: Candidate, facts: SubscriptionFacts) -> bool:
    """Return whether to advance an idle candidate's `notified_until` without sending any news.

    Otherwise, a domain added after months without news would bring the news of all those months.
    """
    is_old = candidate.now - candidate.notified_until > QUIET_AFTER
    return candidate.frequency == Frequency.AT_ONCE and is_old and not facts.has_unreported_news
