"""Detect a takedown: almost all running ads of a domain, say 40 of 40, leave the archive early.

A check (one update of the domain's ads) expects the ads listed since the last full check, unless
they may have aged out. A short check reads only recent pages, so it expects only the running ads.

1. If almost no expected ads remain, the check is "doubted", and the next check is full.
2. The full check confirms the takedown if almost none remain of all expected ads, or of the 20 or
   more running ads that raised the doubt.
3. If a watcher cannot afford the full check, a short check looks for the same running ads. It can
   clear the doubt, but cannot confirm it.
"""

from dataclasses import dataclass
from datetime import timedelta

from ppcfetch.checks.lifecycle.fetch import Shrinkage

LISTED_FOR = timedelta(days=358)
"""How long an ad is expected after it was last shown. The archive drops it after about a year."""
RUNNING_FOR = timedelta(hours=72)
"""A full check counts the ads as running that were shown this long before the last check."""


@dataclass(frozen=True, slots=True)
class Tally:
    """The counts of the ads that a check expected, missed and found."""

    expected: int = 0
    missing: int = 0
    left: int = 0
    """The ads found, old or new, that belong to the advertisers of the expected ads."""


def evaluate_missing_ads(running: Tally, every: Tally | None, *, was_doubted: bool) -> Shrinkage:
    """Evaluate the counts of the running ads and of all ads (`every`; None for a short check)."""
    running_loss = Shrinkage.of(running.left, running.expected, was_doubted=False)
    if every is None:
        return running_loss
    total_loss = Shrinkage.of(every.left, every.expected, was_doubted=False)
    if not (total_loss.is_doubted or running_loss.shrunk):
        return Shrinkage()
    if was_doubted:
        return Shrinkage(lost=every.missing)
    return running_loss if running_loss.shrunk else total_loss
