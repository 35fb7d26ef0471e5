"""Detect a takedown: almost all running ads of a domain, say 40 of 40, leave the archive early.

A check expects the ads listed since the last full check, unless they may have aged out. A short
check reads only recent pages, so it expects only the running ads.

1. If almost no expected ads remain, the loss is unconfirmed (`is_doubted`). The next check is full.
2. The full check confirms the takedown if almost none remain of all expected ads, or of the 20 or
   more running ads that raised the suspicion.
3. If a watcher cannot afford the full check, a short check looks for the same running ads. It can
   clear the suspicion, but cannot confirm it.

`EndedCheck.may_confirm_loss` says which checks may confirm a takedown only after a day.
"""

from dataclasses import dataclass
from datetime import timedelta

from ppcfetch.checks.lifecycle.check import Shrinkage

RUNNING_FOR = timedelta(hours=72)
"""A full check counts the ads as running that were shown this long before the last check."""


@dataclass(frozen=True, slots=True)
class AdCounts:
    """The counts of the ads that a check expected, missed and found."""

    expected: int = 0
    missing: int = 0
    remaining: int = 0
    """The ads found, old or new, that belong to the advertisers of the expected ads."""


def evaluate_missing_ads(
    running: AdCounts, all_ads: AdCounts | None, *, was_doubted: bool
) -> Shrinkage:
    """Decide whether the counts suggest or confirm a takedown. A short check has no `all_ads`."""
    running_loss = Shrinkage.of(running.remaining, running.expected, was_doubted=False)
    if all_ads is None:
        return running_loss
    total_loss = Shrinkage.of(all_ads.remaining, all_ads.expected, was_doubted=False)
    if not (total_loss.is_doubted or running_loss.shrunk):
        return Shrinkage()
    if was_doubted:
        return Shrinkage(lost=all_ads.missing)
    return running_loss if running_loss.shrunk else total_loss
