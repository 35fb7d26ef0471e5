"""Keep track of what a domain's stored ads lack, from one check to the next.

`refresh.reading` decides what a single check knows, and explains gaps. The first check whose
listing breaks off is incomplete, so the next check reads the same pages again. If that listing
breaks off too, the check counts as complete, and the domain keeps the gap until a check fills it.
"""

from dataclasses import dataclass
from datetime import datetime

from ppcfetch.fetching.refresh.reading import Knowledge

HAS_GAP_SQL = "(stays_short OR gap_after IS NOT NULL)"
"""`Gaps.exist` for a row of `domains`: the domain's counts are only lower bounds."""
DATES_AS_OF_SQL = "coalesce(gap_after, checked_at)"
"""For a row of `domains`, the time up to which an ad's last-shown date proves that it stopped."""


@dataclass(frozen=True, slots=True)
class Gaps:
    """What a domain's complete checks have missed. The fields are columns of `domains`."""

    stays_short: bool = False
    """Whether the listing keeps breaking off. Only a whole, full check ends that."""
    gap_before: datetime | None = None
    """Ads that were last shown before this time may never have been read."""
    gap_after: datetime | None = None
    """The checks after this time have recent gaps. For a first check it is that check's time."""

    @property
    def exist(self) -> bool:
        """Whether the domain's counts are only lower bounds."""
        return self.stays_short or self.gap_after is not None

    def is_filled_in(self, later: "Gaps") -> bool:
        """Return whether one of these gaps no longer exists in the `later` state."""
        has_caught_up = self.gap_after is not None and later.gap_after is None
        return has_caught_up or (self.stays_short and not later.stays_short)


def gaps_after_check(
    gaps: Gaps,
    knowledge: Knowledge,
    *,
    is_full: bool,
    mark: datetime | None,
    checked_at: datetime | None,
) -> Gaps:
    """Return a domain's gaps after a complete check. The other arguments describe it before."""
    gap_after = None
    if knowledge.has_recent_gap:
        gap_after = gaps.gap_after or checked_at or knowledge.as_of
    if not knowledge.broke_off:
        if is_full:
            return Gaps(gap_after=gap_after)
        return Gaps(gaps.stays_short, gaps.gap_before, gap_after)
    if mark is None:
        return Gaps(stays_short=True, gap_before=knowledge.gap_at, gap_after=gap_after)
    # Earlier checks have read the older ads. A recent gap leaves the mark where it is, so any check
    # that gets past the break fills that gap.
    return Gaps(gaps.stays_short or gap_after is None, gaps.gap_before, gap_after)
