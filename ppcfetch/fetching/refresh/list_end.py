"""Decide whether the archive's listing of a domain's ads ended normally or broke off early.

A listing has broken off if it ends below three quarters of both its reported total and the ads that
the domain had before. The check that read it is then incomplete. After 14 days of this, the short
listing is accepted, but it proves no takedown (removal of ads) while the total stays high. A break
in the last quarter goes unnoticed.
"""

from dataclasses import dataclass
from datetime import timedelta
from enum import Enum, auto

from ppcfetch.archive.ad import MIN_COMPLETE_FRACTION
from ppcfetch.fetching.refresh.fetch import has_shrunk

_ACCEPT_SHORT_AFTER = timedelta(days=14)


class ListEnd(Enum):
    """How a listing has ended."""

    ORDINARY = auto()
    BROKEN_OFF = auto()
    STAYS_SHORT = auto()
    """The listing has been breaking off for so long that it is accepted as complete."""


@dataclass(frozen=True, slots=True)
class ListingSize:
    """The number of ads in a listing, and the lower bound of the total that the archive reports."""

    ads: int
    total: int

    @property
    def is_cut(self) -> bool:
        """Whether the listing has ended far below its total."""
        return self.ads < MIN_COMPLETE_FRACTION * self.total


def is_below_total(found: int, total: int | None) -> bool:
    """Return whether a listing has ads, but far fewer than the lower bound of its total."""
    return found > 0 and ListingSize(found, total or 0).is_cut


def classify_list_end(
    found: int, total: int | None, *, had: int, broken_for: timedelta, stayed_short: bool
) -> ListEnd:
    """Classify a listing of `found` ads by its reported `total` and the ads the domain `had`.

    `broken_for` is how long the domain's listings have been breaking off. `stayed_short` means that
    the last complete check already accepted a short listing.
    """
    # If the reported total has collapsed too, the listing is not at fault: this may be a takedown.
    if not is_below_total(found, total) or has_shrunk(total or 0, had):
        return ListEnd.ORDINARY
    if found >= MIN_COMPLETE_FRACTION * had:
        return ListEnd.STAYS_SHORT if stayed_short else ListEnd.ORDINARY
    return ListEnd.STAYS_SHORT if broken_for >= _ACCEPT_SHORT_AFTER else ListEnd.BROKEN_OFF
