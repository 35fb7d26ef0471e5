"""Keep track of what a domain's stored ads lack, from one check to the next.

`lifecycle.coverage` decides what one check has read, and explains gaps. The first check whose
listing breaks off is incomplete, so the next check reads the same pages again. If that listing
breaks off too, the check counts as complete, and the domain keeps the gap until a check fills it.

A first listing that ends after 200 of "200 to 300" ads may be whole or cut. Its check is complete,
so nothing is read again, but the domain keeps a gap until a full check has found a different end,
or the same end a day later.
"""

from dataclasses import dataclass, replace
from datetime import datetime

from ppcfetch.checks.lifecycle.coverage import Coverage
from ppcfetch.checks.lifecycle.remainder import Remainder

HAS_GAP_SQL = t"(stays_short OR gap_after IS NOT NULL)"
"""`Gaps.exist` for a row of `domains`: the domain's counts are only lower bounds."""
DATES_AS_OF_SQL = t"coalesce(gap_after, checked_at)"
"""For a row of `domains`, the time up to which an ad's last-shown date proves that it stopped.

This and the next fragment serve workers, which cannot wait for a count. Whatever reports to users
takes its day from `ad_volume.known_until`."""
ALL_RUNNING_READ_AT_SQL = t"""(
    SELECT exact.checked_at FROM complete_checks exact
    WHERE exact.domain = domains.domain AND NOT (exact.has_recent_gap OR exact.is_doubted)
    ORDER BY exact.id DESC LIMIT 1
)"""
"""For a row of `domains`, the time of the last trusted check that has read all running ads."""


@dataclass(frozen=True, slots=True)
class Gaps:
    """What a domain's complete checks have missed. The fields are columns of `domains`."""

    stays_short: bool = False
    """Whether the listing keeps breaking off, or may be cut. Only a whole, full check ends that."""
    gap_before: datetime | None = None
    """Ads that were last shown before this time may never have been read.

    Without `stays_short`, the next check will show whether a delay explains the missing ads."""
    gap_after: datetime | None = None
    """The checks after this time have recent gaps. For a first check it is that check's time."""
    may_be_cut_since: datetime | None = None
    """The time of the first check, if `stays_short` is only due to a listing that may be cut."""

    @property
    def exist(self) -> bool:
        """Whether the domain's counts are only lower bounds."""
        return self.stays_short or self.gap_after is not None

    def is_filled_in(self, later: Gaps) -> bool:
        """Return whether one of these gaps no longer exists in the `later` state."""
        has_caught_up = self.gap_after is not None and later.gap_after is None
        return has_caught_up or (self.stays_short and not later.stays_short)


def gaps_after_check(
    gaps: Gaps,
    coverage: Coverage,
    *,
    is_full: bool,
    mark: datetime | None,
    checked_at: datetime | None,
    lacks_ads: bool = False,
) -> Gaps:
    """Return a domain's gaps after a complete check.

    `gaps`, `mark` and `checked_at` describe the domain before the check. `lacks_ads` means that all
    ads which are stored now still fall short of the archive's total.
    """
    gap_after = None
    if coverage.has_recent_gap:
        gap_after = gaps.gap_after or checked_at or coverage.as_of

    if coverage.remainder is Remainder.UNKNOWN:
        since = gaps.may_be_cut_since or coverage.as_of
        return Gaps(
            stays_short=True,
            gap_before=coverage.gap_before,
            gap_after=gap_after,
            may_be_cut_since=since,
        )
    if coverage.gap_before is not None:
        if mark is None:
            return Gaps(gaps.stays_short or coverage.broke_off, coverage.gap_before, gap_after)
        # Earlier checks have read the older ads. A recent gap leaves the mark where it is, so any
        # check that gets past the break fills that gap.
        return Gaps(gaps.stays_short or gap_after is None, gaps.gap_before, gap_after)
    if is_full:
        return Gaps(gap_after=gap_after)
    if gaps.gap_before and not gaps.stays_short and gap_after is None:
        # A delayed full check has lacked ads. If they had moved to the top, this check has them.
        return Gaps(stays_short=True, gap_before=gaps.gap_before) if lacks_ads else Gaps()
    return replace(gaps, gap_after=gap_after)
