"""What a walk does differently when a provider bills each search and caches its responses."""

from collections.abc import Callable
from dataclasses import dataclass, replace

from ppcfetch.archive.ad import Query
from ppcfetch.queue.job import Job
from ppcfetch.refresh.fetch import WalkTask
from ppcfetch.walk.checkpoint import NOTHING_LEFT, SHORTEST_LAP, Checkpoint

_LONG_LAP = 20
"""From so many pages on, reading the top again adds at most 5 % to the bill."""


@dataclass(frozen=True, slots=True)
class History:
    """What earlier checks of a domain have found."""

    was_checked: bool
    """Whether one of them was complete."""
    had_ads: bool

    @property
    def shortest_lap(self) -> int:
        """The pages from which a lap is followed by another, for ads that have moved to the top.

        A short first check leaves those to the next check, which reads the top anyway. Later
        checks always look, so that no ad is missed twice.
        """
        return SHORTEST_LAP if self.was_checked else _LONG_LAP

    def query_for(self, query: Query, job: Job, before: Checkpoint) -> Query:
        """Return the query of the next page, past the cache if the point is to ask again.

        That includes a full walk of known ads: it may be the check that confirms their loss.
        """
        repeats = before.lap > 0 or before.restarted or job.error == NOTHING_LEFT
        return replace(
            query,
            expects_ads=query.expects_ads or self.had_ads,
            bypasses_cache=repeats or (self.had_ads and before.until is None),
        )


@dataclass(frozen=True, slots=True)
class Provider:
    """A source that bills each search."""

    name: str
    """Only compared, to notice a cursor that another source has issued."""
    read_history: Callable[[WalkTask], History]
    """Raises: DatabaseUnavailable."""
