"""The bar above a list: how much of it is checked, how long the rest takes, and one button."""

from dataclasses import dataclass
from datetime import timedelta
from math import ceil
from zlib import crc32

from ppcfetch.archive.pace import Pace
from ppcfetch.catalogue.backlog import Backlog, describe
from ppcfetch.tracking.lists.choice import Tab
from ppcfetch.tracking.lists.rows import ListRows
from ppcfetch.tracking.lists.table import Totals, totals_of
from ppcfetch.words import _, ago, number, plural, roughly
from web.rendering.costs import describe_hourly_limit, describe_shortfall

MIN_ENDED = 5
"""Checks that must have ended for a pace."""
FASTER, SLOWER = 0.8, 1.4
"""How far the rest may differ from the present pace."""
HOUR = 60
STEP = 5
"""Minutes. Longer estimates are rounded to them."""
_NOTHING = Backlog()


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
    unread_ads: int = 0

    @property
    def is_live(self) -> bool:
        """Whether domains are being checked."""
        return self.done < self.total

    @property
    def version(self) -> str:
        """A text that changes with what the bar shows."""
        return f"{self.total}.{self.done}.{self.read}.{self.failed}.{crc32(self.detail.encode())}"


def bar_of(
    found: ListRows | Totals,
    window: timedelta,
    backlog: Backlog = _NOTHING,
    pace: Pace | None = None,
    *,
    forecast: timedelta | None = None,
    requests: int = 0,
    waiting: str = "",
) -> ListBar:
    """Return the bar of a list.

    Args:
        window: the age at which a domain is outdated.
        backlog: the ads of its domains that are still to be read.
        pace: whether checks are slowed down or have to wait.
        forecast: when its last check ends, if the rate limit decides that.
        requests: how many are sent until then, if that is known.
        waiting: which checks wait for an agreement, a share or an allowance.
    """
    totals = totals_of(found, window) if isinstance(found, ListRows) else found
    total, running, unread = totals.tabs[Tab.ALL], totals.running, totals.unread
    headline, details = "", []
    if running and unread:
        headline = plural(total, "{{}} of {} domain checked.", "{{}} of {} domains checked.")
        headline = headline.format(number(total - unread))
    elif running:
        headline = plural(running, "{} domain is being checked.", "{} domains are being checked.")
    elif total:
        headline = _ended(totals, backlog)
    if running:
        done = _("Done in about {}.")
        if unread:  # their size is not known
            done = _("Done in about {}, or later if the remaining domains are large.")
        left = done.format(roughly(forecast)) if forecast else left_of(totals)
        left = left if forecast or not waiting else ""
        left = describe_shortfall(pace.quota if pace else None, max(requests, running)) or left
        left = "" if pace and (pace.continues_at or pace.outage) else left
        hourly = describe_hourly_limit(pace.quota) if pace and forecast else ""
        details = [pace.sentence if pace else "", hourly, left, _("You may close this page.")]
    elif totals.oldest and totals.now and not unread:
        details = [_("The oldest check ended {}.").format(ago(totals.oldest, totals.now))]
    if not running and (backlog or backlog.words):  # one estimate at a time
        details.append(describe(backlog))
    return ListBar(
        headline,
        " ".join(filter(None, [waiting, *details])),
        total=total,
        done=total - running,
        read=total - unread,
        failed=totals.tabs[Tab.FAILED],
        outdated=totals.outdated,
        unread_ads=backlog.ads,
    )


def left_of(found: ListRows | Totals) -> str:
    """Return how long the rest takes at the present pace; empty if that is unknown."""
    totals = totals_of(found) if isinstance(found, ListRows) else found
    if totals.ended < MIN_ENDED or not (totals.now and totals.ended_since):
        return ""
    each = (totals.now - totals.ended_since) / totals.ended
    minutes = totals.running * each / timedelta(minutes=1)
    least, most = minutes * FASTER, minutes * SLOWER
    if most <= 2:  # noqa: PLR2004 - a sentence, not a rule
        return _("Less than 2 min left.")
    if least >= 2 * HOUR:
        return _("About {}–{} h left.").format(int(least / HOUR), ceil(most / HOUR))
    if most > 2 * STEP:
        least, most = least // STEP * STEP, ceil(most / STEP) * STEP
    return _("About {}–{} min left.").format(max(1, int(least)), ceil(most))


def _describe_unread(unchecked: int, partly_read: int) -> str:
    never = plural(
        unchecked, "{} domain has not been checked yet.", "{} domains have not been checked yet."
    )
    partly = plural(partly_read, "{} domain is partly checked.", "{} domains are partly checked.")
    return " ".join(words for words, count in ((never, unchecked), (partly, partly_read)) if count)


def _ended(totals: Totals, backlog: Backlog) -> str:
    if totals.unread:
        return _describe_unread(totals.unread - totals.partly_read, totals.partly_read)
    if totals.outdated:
        return plural(totals.outdated, "{} domain is outdated.", "{} domains are outdated.")
    if totals.tabs[Tab.FAILED]:
        return _("Not every domain could be checked.")
    if backlog or backlog.words:
        return _("All domains have been checked.")
    return _("All domains have been checked and their ads read.")
