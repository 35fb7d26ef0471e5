"""When the ads that a check misses are a takedown.

A check expects the ads that the archive has listed since the last full walk, unless they may have
aged out. A short check can only miss the running ones. If next to none of them are left, the
check is doubted and the next one reads everything. That one confirms a takedown if next to none of
all expected ads are left, or of the 20 or more running ones that raised the doubt. If it does not
fit into a watcher's share, a short check looks for the same running ads: it can lift the doubt,
but not confirm it.
"""

from dataclasses import dataclass
from datetime import timedelta

from ppcfetch.fetching.refresh.fetch import Shrinkage

LISTED_FOR = timedelta(days=358)
"""How long an ad is expected after it was last shown. The archive drops it after about a year."""
RUNNING_FOR = timedelta(hours=72)
"""A full check counts the ads as running that were shown this long before the last check."""


@dataclass(frozen=True, slots=True)
class Tally:
    """What a check has found of some ads that it expected."""

    expected: int = 0
    missing: int = 0
    left: int = 0
    """Ads that it found, old or new, of the advertisers that it expected. Not a stranger's."""


def judge_missing(running: Tally, every: Tally | None, *, was_doubted: bool) -> Shrinkage:
    """Return what to make of a check. `every` is None for a short check."""
    of_running = Shrinkage.of(running.left, running.expected, was_doubted=False)
    if every is None:
        return of_running
    of_all = Shrinkage.of(every.left, every.expected, was_doubted=False)
    if not (of_all.is_doubted or of_running.shrunk):
        return Shrinkage()
    if was_doubted:
        return Shrinkage(lost=every.missing)
    return of_running if of_running.shrunk else of_all
