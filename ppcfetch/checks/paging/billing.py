"""Adapt a check's paging to a provider that bills and caches each search.

Ads that are shown during a check move to the top of the archive's listing, so a check normally ends
by rereading the top. That would add a tenth to the bill, so it may be skipped. The next check finds
those ads on its first page, or else does reread the top. Until then they are missing, and an
advertiser with no other ad is reported one check late.

A check that was delayed among the running ads, as at the provider's hourly limit, does reread the
top. `passes` limits how far. If it does not catch up, its count is a lower bound until the next
check.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.order import listed_back_to
from ppcfetch.archive.pace import DEFAULT_SEARCH_CEILING
from ppcfetch.checks.billing.allowance import job_ceiling
from ppcfetch.checks.lifecycle.check import CheckTask
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.suspicious_pages import is_retrying
from ppcfetch.queue.job import Job


@dataclass(frozen=True, slots=True)
class CheckHistory:
    """What earlier checks of a domain have found, and how far the current check has got."""

    was_checked: bool = False
    """Whether any earlier check was complete."""
    had_ads: bool = False
    mark: datetime | None = None
    """The newest last-shown time when the last check began. Any ad it missed was shown later."""
    has_waited: bool = False
    """Whether this check stored its last page over three hours ago."""
    found: int = 0
    """The ads that this check has found so far, each counted once."""
    now: datetime | None = None
    searches: int = 0
    max_searches: int | None = None
    """The job's ceiling, if it is not the default."""

    def query_for(self, query: Query, job: Job, before: Checkpoint) -> Query:
        """Return the query for the next page, bypassing the provider's cache if it is a repeat."""
        is_repeat = before.lap > 0 or before.restarted or before.is_repeat or is_retrying(job)
        return replace(
            query,
            expects_ads=query.expects_ads or self.had_ads or job.pages > 0,
            bypasses_cache=is_repeat or self.was_checked,
            is_retried=True,
        )

    def decide_whether_to_reread_top(self, before: Checkpoint, page: ArchivePage) -> Checkpoint:
        """At a check's first page, decide whether to skip rereading the top (`leaves_top`).

        Skipping is safe if no ad can be missed twice: in a first check, and in a short check whose
        first page covers all that the last check can have missed. A later full check always
        rereads, because it counts the ads that it has not seen.
        """
        if before.lap or before.lap_pages:
            return before
        oldest = listed_back_to(page.ads)
        is_short = before.until is not None
        reaches_mark = self.mark is not None and oldest is not None and oldest < self.mark
        return replace(before, leaves_top=not self.was_checked or (is_short and reaches_mark))


@dataclass(frozen=True, slots=True)
class Provider:
    """A source that bills each search."""

    name: str
    """Only compared, to notice a cursor that another source has issued."""
    read_history: Callable[[CheckTask], CheckHistory]
    """Raises: DatabaseUnavailable."""
    default_ceiling: int = DEFAULT_SEARCH_CEILING

    def searches_left(self, history: CheckHistory) -> int:
        """Return how many more searches a check may use before it reaches its ceiling."""
        return job_ceiling(history.max_searches, self.default_ceiling) - history.searches
