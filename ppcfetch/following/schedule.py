"""Schedule: request domains of watchlists and lists that have become stale, some in each round."""

from datetime import timedelta
from math import ceil

import structlog

from ppcfetch.errors import StreamUnavailable
from ppcfetch.following.watches import PostgresWatches
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pauses
from ppcfetch.queue.ports import Publisher
from ppcfetch.refresh.fetch import FetchReason, WalkScope
from ppcfetch.refresh.postgres.bulk_request import BulkRequest, PostgresImports

MAX_PER_ROUND = 50
"""Fetches requested in one round of the sweeper."""
SHARE = 0.9
"""Of a person's pages a day. The rest is kept for what they look up themselves."""
DAY = timedelta(days=1)
"""The shortest time after which a list is refreshed."""


def schedule(
    every: timedelta | None,
    *,
    watched: PostgresWatches,
    imports: PostgresImports,
    publisher: Publisher,
    pauses: Pauses,
    reach: WalkScope,
    pages_per_day: int | None = None,
) -> int:
    """Request domains that are due; return how many.

    Watched ones are due when they were last fetched longer than `every` ago, None for never; lists
    say themselves how often they are refreshed. Each check counts against the `pages_per_day` of
    somebody who wants it.

    While the bulk pool is paused none is requested: what is due stays due.
    """
    if pauses.pause_of(Pool.BULK) is not None:
        return 0
    pages = pages_per_day and ceil(pages_per_day * SHARE)
    due = watched.due_for(every, MAX_PER_ROUND, pages)
    if not due:
        return 0
    reason = FetchReason.SCHEDULE
    window = min(every or DAY, DAY)
    asked, jobs = 0, list[tuple[int, Pool]]()
    for person in dict.fromkeys(due.values()):
        own = [domain for domain in due if due[domain] == person]
        wish = BulkRequest(reason, window, f"{reason}:{person}", reach, asked_by=person)
        answer = imports.ask(own, wish)
        asked += len(own) - answer.fresh - answer.active
        jobs += answer.jobs
    log = structlog.get_logger().bind(due=len(due), asked=asked)
    log.info("schedule.requested")
    try:
        publisher.publish(jobs)
    except StreamUnavailable as silent:
        log.warning("publish.failed", error=str(silent))
    return asked
