"""The result of one check of a server."""

from dataclasses import dataclass
from datetime import timedelta
from enum import StrEnum

MAX_OFFSET = timedelta(seconds=5)
MAX_OFFSET_TO_WORK_WITH = timedelta(minutes=5)


class Verdict(StrEnum):
    """GOOD works, WARN works with disadvantages, BAD does not work."""

    GOOD = "good"
    WARN = "warn"
    BAD = "bad"


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check."""

    check: str
    verdict: Verdict
    found: str
    advice: str = ""
    """What to do, empty if there is nothing to do."""
    away: bool = False
    """A server does not answer or refuses writes, which may pass without a change of settings."""


def good(check: str, found: str) -> Finding:
    """Return a finding about something that works."""
    return Finding(check, Verdict.GOOD, found)


def warn(check: str, found: str, advice: str) -> Finding:
    """Return a finding about something that works with disadvantages."""
    return Finding(check, Verdict.WARN, found, advice)


def bad(check: str, found: str, advice: str, *, away: bool = False) -> Finding:
    """Return a finding about something that does not work."""
    return Finding(check, Verdict.BAD, found, advice, away)


def judge_clock(check: str, offset: timedelta) -> Finding:
    """Return a finding about how far a server's clock is from ours."""
    apart = abs(offset)
    side = "ahead of" if offset > timedelta(0) else "behind"
    found = f"{apart.total_seconds():.1f} s {side} ours"
    if apart < MAX_OFFSET:
        return good(check, found)
    judge = warn if apart < MAX_OFFSET_TO_WORK_WITH else bad
    return judge(check, found, "let NTP set the clocks of all machines")
