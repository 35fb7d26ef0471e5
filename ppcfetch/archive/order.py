"""Checks that a page of ads is in the archive's usual order: most recently shown first.

Callers rely on that order to stop paging early. A few out-of-order rows ("strays") are tolerated.
"""

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from datetime import datetime

from ppcfetch.archive.ad import Ad

MIN_ROWS = 5
"""With fewer rows than this, a stray cannot be distinguished from a different sort order."""
ROWS_PER_STRAY = 20


def last_shown_times(ads: Iterable[Ad]) -> list[datetime]:
    """Return the ads' last-shown times, skipping ads that have none."""
    return [ad.last_shown for ad in ads if ad.last_shown is not None]


def without_strays(
    times: Sequence[datetime], ceiling: datetime | None = None
) -> list[datetime] | None:
    """Return the times without strays, or None if there are too many strays (over about 1 in 20).

    `ceiling` is how far back the previous page went. Any later time counts as a stray.
    """
    ordered = [time for time in times if ceiling is None or time <= ceiling]
    if ordered != sorted(ordered, reverse=True):
        ordered = _longest_descent(ordered)
    max_strays = (len(times) - MIN_ROWS) // ROWS_PER_STRAY + 1
    if len(times) - len(ordered) > max_strays:
        return None
    return ordered


def listed_back_to(ads: Iterable[Ad]) -> datetime | None:
    """Return the time back to which a page has certainly listed all ads; None without dates.

    The last row is ignored, because only the next page can reveal whether it is a stray. A very
    short or unordered page gives its oldest time instead.
    """
    times = last_shown_times(ads)
    ordered = without_strays(times)
    if ordered and len(times) >= MIN_ROWS:
        return ordered[-2]
    return min(times, default=None)


def _longest_descent(times: Sequence[datetime]) -> list[datetime]:
    """Return the longest non-increasing subsequence, by patience sorting from the end."""
    # `piles[n]` is the index of the earliest time that starts a descent of n + 1 times.
    # `successors` links each index to the next index of its descent.
    piles: list[int] = []
    successors: dict[int, int] = {}
    for index in reversed(range(len(times))):
        pile = bisect_right(piles, times[index], key=times.__getitem__)
        if pile:
            successors[index] = piles[pile - 1]
        piles[pile : pile + 1] = [index]
    path = [piles[-1]]
    while path[-1] in successors:
        path.append(successors[path[-1]])
    return [times[index] for index in path]
