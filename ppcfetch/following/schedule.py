"""Schedule: request domains of watchlists and lists that have become stale, some in each round."""

from datetime import timedelta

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
) -> int:
    """Request domains that are due; return how many.

    Watched ones are due when they were last fetched longer than `every` ago, None for never; lists
    say themselves how often they are refreshed.

    While the bulk pool is paused none is requested: what is due stays due.
    """
    if pauses.pause_of(Pool.BULK) is not None:
        return 0
    due = watched.due(every, MAX_PER_ROUND)
    if not due:
        return 0
    reason = FetchReason.SCHEDULE
    window = min(every or DAY, DAY)
    answer = imports.ask(due, BulkRequest(reason, window, requester=str(reason), reach=reach))
    asked = len(due) - answer.fresh - answer.active
    log = structlog.get_logger().bind(due=len(due), asked=asked)
    log.info("schedule.requested")
    try:
        publisher.publish(answer.jobs)
    except StreamUnavailable as silent:
        log.warning("publish.failed", error=str(silent))
    return asked
