"""What a walk does differently when a provider bills each search and caches its responses.

It may skip the second look at the top of the list, which would add a tenth to the bill. The next
check finds the ads that moved on its first page, or else does look again. Until then they are
missing, and an advertiser with no other ad seems to arrive a check late.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.order import reached
from ppcfetch.fetching.refresh.fetch import WalkTask
from ppcfetch.fetching.walk.checkpoint import Checkpoint, has_doubted_reply
from ppcfetch.queue.job import Job


@dataclass(frozen=True, slots=True)
class History:
    """What earlier checks of a domain have found."""

    was_checked: bool = False
    """Whether one of them was complete."""
    had_ads: bool = False
    mark: datetime | None = None
    """The newest last shown time when the last one began. What it missed was shown later."""
    has_waited: bool = False
    """Whether this check stored its last page over an hour ago."""
    found: int = 0
    """The ads that this check has found so far, each counted once."""

    def query_for(self, query: Query, job: Job, before: Checkpoint) -> Query:
        """Return the query of the next page, past the cache if the point is to ask again."""
        repeats = before.lap > 0 or before.restarted or before.is_repeat or has_doubted_reply(job)
        return replace(
            query,
            expects_ads=query.expects_ads or self.had_ads or job.pages > 0,
            bypasses_cache=repeats or self.was_checked,
            is_retried=True,
        )

    def decide_on_top(self, before: Checkpoint, page: ArchivePage) -> Checkpoint:
        """Decide at a walk's first page whether it saves the second look at the top.

        It does if no ad can be missed twice that way: in a first check, and in a refresh whose
        first page has all that the last check can have missed. A later full walk always looks,
        because it counts the ads that it has not seen.
        """
        if before.lap or before.lap_pages:
            return before
        oldest = reached(page.ads)
        has_all_missed = bool(before.until and self.mark and oldest and oldest < self.mark)
        return replace(before, leaves_top=not self.was_checked or has_all_missed)


@dataclass(frozen=True, slots=True)
class Provider:
    """A source that bills each search."""

    name: str
    """Only compared, to notice a cursor that another source has issued."""
    read_history: Callable[[WalkTask], History]
    """Raises: DatabaseUnavailable."""
