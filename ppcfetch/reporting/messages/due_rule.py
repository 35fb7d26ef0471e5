"""When a notification is due. The rule needs no database: `due_facts` reads what it asks about."""

from datetime import datetime, timedelta
from enum import Enum, auto
from typing import NamedTuple

from ppcfetch.reporting.messages.rhythm import PAUSE, Rhythm

MAX_WAIT = timedelta(hours=1)
"""How long a daily or weekly notification waits for checks that are under way."""
REMIND_EVERY = timedelta(days=1)
"""While checks have stopped, those who are notified after each check are told so this often."""
QUIET_AFTER = timedelta(days=1)


class Candidate(NamedTuple):
    """A subscription whose time has come, and that has no message under way."""

    id: int
    version: str
    now: datetime
    last_position: int
    """Of all events, before any `News` was read."""
    rhythm: str
    next_at: datetime
    told_until: datetime
    sent_at: datetime | None = None
    waiting_since: datetime | None = None
    is_disabled: bool = False
    has_notices: bool = False
    """Whether there is something to say about its watches, such as that one has stopped."""


class News(NamedTuple):
    """How the domains and brand alerts of a subscription stand."""

    has_domains: bool = False
    has_untold: bool = False
    """Whether something has happened to a domain. Not all of that need be worth telling."""
    is_being_read: bool = False
    """Whether ads of such a domain are still being read."""
    first_check_at: datetime | None = None
    """Of the latest checks of such domains, the earliest."""
    last_check_at: datetime | None = None
    has_findings: bool = False
    has_checks: bool = False
    """Whether a domain is being checked, or being read after a check that was waited for."""
    has_missed_checks: bool = False
    """Whether such a domain would be called unchecked."""
    awaits_new_rules: bool = False
    """Whether an untold move may not hold under the rules to which its domain is being upgraded."""

    @property
    def is_owed(self) -> bool:
        """Whether a notification at once has anything to look at."""
        return self.has_untold or self.has_findings


class Step(Enum):
    """What to do about a candidate in this round."""

    NOTHING = auto()
    BEGIN_WAITING = auto()
    SEND = auto()


def decide(one: Candidate, news: News, *, has_stopped: bool) -> Step:
    """Return what to do about a candidate. `has_stopped` says that no checks can be made."""
    if one.is_disabled or news.awaits_new_rules:
        return Step.NOTHING
    if one.rhythm != Rhythm.AT_ONCE:
        return _wait_for_checks(one, news)
    was_reminded = one.sent_at is not None and one.sent_at > one.now - REMIND_EVERY
    needs_reminder = has_stopped and news.has_domains and not was_reminded
    is_due = one.has_notices or needs_reminder or _is_ready(news, one.now)
    return Step.SEND if is_due else Step.NOTHING


def _is_ready(news: News, now: datetime) -> bool:
    """Return whether there is news to tell at once.

    That is best when the new ads can be quoted, but people do not wait long: wordings that are read
    later are told later. A check in the future means that the clock was set back.
    """
    if not news.is_being_read:
        return news.is_owed
    checks = filter(None, (news.first_check_at, news.last_check_at))
    return any(not now - PAUSE <= checked_at <= now for checked_at in checks)


def _wait_for_checks(one: Candidate, news: News) -> Step:
    """Return the step of a daily or weekly notification.

    Where many domains are followed, some check is always under way. It is worth waiting for if the
    domain would be called unchecked, or if the workers have just come back and are catching up.
    """
    since = one.waiting_since
    if since and not one.next_at <= since <= one.now:
        since = None  # That wait was for another notification.
    is_late = (since or one.now) > one.next_at + PAUSE
    if not (news.has_checks if is_late else news.has_missed_checks):
        return Step.SEND
    if since is None:
        return Step.BEGIN_WAITING
    return Step.SEND if one.now - since >= MAX_WAIT else Step.NOTHING


def is_quiet(one: Candidate, news: News) -> bool:
    """Return whether a candidate counts as told up to now, although it is sent no news.

    Otherwise a domain that is added after quiet months would bring the news of all those months.
    """
    is_old = one.now - one.told_until > QUIET_AFTER
    return one.rhythm == Rhythm.AT_ONCE and is_old and not news.is_owed
