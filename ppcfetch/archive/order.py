"""The archive's order, newest last shown first, from which single rows may stray."""

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from datetime import datetime

from ppcfetch.archive.ad import Ad

MIN_ROWS = 5
"""Among fewer, a stray row cannot be told from another order."""
ROWS_PER_STRAY = 20


def times_of(ads: Iterable[Ad]) -> list[datetime]:
    """Return when the ads were last shown, without those that have no date."""
    return [ad.last_shown for ad in ads if ad.last_shown is not None]


def without_strays(
    times: Sequence[datetime], ceiling: datetime | None = None
) -> list[datetime] | None:
    """Return the times that are in order, or None if more than single rows break it.

    `ceiling` is how far back the previous page has reached.
    """
    kept = [time for time in times if ceiling is None or time <= ceiling]
    if kept != sorted(kept, reverse=True):
        kept = _longest_descent(kept)
    allowed = (len(times) - MIN_ROWS) // ROWS_PER_STRAY + 1
    return kept if len(times) - len(kept) <= allowed else None


def reached(ads: Iterable[Ad]) -> datetime | None:
    """Return how far back a page has certainly listed all ads, None if it has no dates.

    Only the next page can tell whether the last row is a stray, so that row does not count.
    """
    times = times_of(ads)
    kept = without_strays(times)
    return kept[-2] if kept and len(times) >= MIN_ROWS else min(times, default=None)


def _longest_descent(times: Sequence[datetime]) -> list[datetime]:
    """Return the longest subsequence that never rises, by patience sorting from the end."""
    piles: list[int] = []
    following: dict[int, int] = {}
    for index in reversed(range(len(times))):
        pile = bisect_right(piles, times[index], key=times.__getitem__)
        if pile:
            following[index] = piles[pile - 1]
        piles[pile : pile + 1] = [index]
    path = [piles[-1]]
    while path[-1] in following:
        path.append(following[path[-1]])
    return [times[index] for index in path]
