"""Diagnoses: the results of health checks, as `ppcfetch doctor` prints them."""

from dataclasses import dataclass
from datetime import timedelta
from enum import StrEnum

MAX_OFFSET = timedelta(seconds=5)
"""A server's clock offset causes a warning from this size on."""
MAX_OFFSET_TO_WORK_WITH = timedelta(minutes=5)
"""A server's clock offset is an error from this size on."""


class Severity(StrEnum):
    """GOOD works, WARN works with disadvantages, BAD does not work."""

    GOOD = "good"
    WARN = "warn"
    BAD = "bad"


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """The result of a health check: its name (`check`), severity (`verdict`) and text (`found`)."""

    check: str
    verdict: Severity
    found: str
    advice: str = ""
    """What to do, empty if there is nothing to do."""
    away: bool = False
    """Whether a server is unreachable or refuses writes, which may be only temporary."""


def good(check: str, found: str) -> Diagnosis:
    """Return a diagnosis of something that works."""
    return Diagnosis(check, Severity.GOOD, found)


def warn(check: str, found: str, advice: str) -> Diagnosis:
    """Return a diagnosis of something that works with disadvantages."""
    return Diagnosis(check, Severity.WARN, found, advice)


def bad(check: str, found: str, advice: str, *, away: bool = False) -> Diagnosis:
    """Return a diagnosis of something that does not work."""
    return Diagnosis(check, Severity.BAD, found, advice, away)


def diagnose_clock(check: str, offset: timedelta) -> Diagnosis:
    """Diagnose a server's clock, given its time minus the local time."""
    distance = abs(offset)
    direction = "ahead of" if offset > timedelta(0) else "behind"
    summary = f"{distance.total_seconds():.1f} s {direction} ours"
    if distance < MAX_OFFSET:
        return good(check, summary)
    advice = "let NTP set the clocks of all machines"
    if distance < MAX_OFFSET_TO_WORK_WITH:
        return warn(check, summary, advice)
    return bad(check, summary, advice)
