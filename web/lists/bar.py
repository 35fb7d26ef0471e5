"""The bar above a list: how much of it is read, how long the rest takes, and one button."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from math import ceil

from ppcfetch.following.rows import ListRows, Standing
from ppcfetch.words import _, ago, number, plural

PACE_OF = timedelta(minutes=10)
"""How far back the present pace is measured."""
MIN_ENDED = 5
"""Checks that must have ended for a pace."""
FASTER, SLOWER = 0.8, 1.4
"""How far the rest may differ from the present pace."""
HOUR = 60
STEP = 5
"""Minutes. Longer estimates are rounded to them."""


@dataclass(frozen=True, slots=True)
class ListBar:
    """What the bar says. Sentences are empty where there is nothing to say."""

    headline: str
    detail: str
    total: int
    done: int
    """Domains that nobody is checking."""
    read: int
    """Domains with numbers."""
    failed: int
    outdated: int
    """Domains that are to be checked, because they were never read or are too old."""

    @property
    def is_live(self) -> bool:
        """Whether domains are being checked."""
        return self.done < self.total

    @property
    def version(self) -> str:
        """A text that changes with what the bar shows."""
        return f"{self.total}.{self.done}.{self.read}.{self.failed}"


def bar_of(found: ListRows, window: timedelta) -> ListBar:
    """Return the bar of a list; `window` is the age at which a domain is outdated."""
    rows, total = found.rows, len(found.rows)
    running = sum(row.is_running for row in rows)
    unread = sum(row.checked_at is None for row in rows)
    failed = sum(row.standing is Standing.FAILED for row in rows)
    outdated = sum(
        not (row.is_running or row.is_asking)
        and row.standing is not Standing.FAILED
        and (row.checked_at is None or _age(found, row.checked_at) >= window)
        for row in rows
    )
    headline, detail = "", ""
    if running and unread:
        headline = plural(total, "{{}} of {} domain read.", "{{}} of {} domains read.")
        headline = headline.format(number(total - unread))
    elif running:
        headline = plural(running, "{} domain is checked again.", "{} domains are checked again.")
    elif total:
        headline, detail = _ended(found, unread=unread, outdated=outdated)
    if running:
        detail = " ".join(filter(None, (left_of(found), _("You may close this page."))))
    return ListBar(
        headline,
        detail,
        total=total,
        done=total - running,
        read=total - unread,
        failed=failed,
        outdated=outdated,
    )


def left_of(found: ListRows) -> str:
    """Return how long the rest takes at the present pace; empty if that is unknown."""
    if found.now is None:
        return ""
    ended = [
        age
        for row in found.rows
        if row.attempted_at and (age := _age(found, row.attempted_at)) <= PACE_OF
    ]
    if len(ended) < MIN_ENDED:
        return ""
    running = sum(row.is_running for row in found.rows)
    minutes = running * max(ended) / len(ended) / timedelta(minutes=1)
    least, most = minutes * FASTER, minutes * SLOWER
    if most <= 2:  # noqa: PLR2004 - a sentence, not a rule
        return _("Less than 2 min left.")
    if least >= 2 * HOUR:
        return _("About {}–{} h left.").format(int(least / HOUR), ceil(most / HOUR))
    if most > 2 * STEP:
        least, most = least // STEP * STEP, ceil(most / STEP) * STEP
    return _("About {}–{} min left.").format(max(1, int(least)), ceil(most))


def _ended(found: ListRows, *, unread: int, outdated: int) -> tuple[str, str]:
    if unread:
        words = plural(
            unread, "{} domain has not been read yet.", "{} domains have not been read yet."
        )
        return words, ""
    oldest = min(row.checked_at for row in found.rows if row.checked_at)
    checked = ago(oldest, found.now or oldest)
    if outdated:
        words = plural(outdated, "{} domain is outdated.", "{} domains are outdated.")
        return words, _("The oldest check ended {}.").format(checked)
    return _("Everything has been read."), _("The oldest check ended {}.").format(checked)


def _age(found: ListRows, then: datetime) -> timedelta:
    return (found.now or then) - then
