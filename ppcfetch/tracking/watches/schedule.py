"""Schedule: request the domains that are due, some in each round.

Each sweep reads all watched domains and requests at most fifty, so a million would need an indexed
due date.
"""

from collections import defaultdict
from datetime import timedelta
from math import ceil

import structlog

from ppcfetch.fetching.refresh.fetch import FetchReason, WalkScope
from ppcfetch.fetching.refresh.postgres.budget import BudgetUsed
from ppcfetch.fetching.refresh.postgres.bulk_request import BulkRequest, PostgresImports
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.pause import Pauses
from ppcfetch.queue.ports import Publisher
from ppcfetch.tracking.shares.share import Due
from ppcfetch.tracking.watches.watches import PostgresWatches

MAX_PER_ROUND = 50
"""Fetches requested in one round of the sweeper."""
SHARE = 0.9
"""Of a person's pages a day. The rest is kept for what they look up themselves."""
DAY = timedelta(days=1)
"""The shortest time after which a list is refreshed."""


def schedule(  # noqa: PLR0913 - all but one are named
    every: timedelta | None,
    *,
    watched: PostgresWatches,
    imports: PostgresImports,
    publisher: Publisher,
    pauses: Pauses,
    reach: WalkScope,
    pages_per_day: int | None = None,
    is_paced: bool = False,
) -> int:
    """Request domains that are due; return how many.

    `every` is the rhythm of watches, None for never; lists and alerts have their own. If
    `is_paced`, watches keep to their share of the archive's pace. Each check counts against the
    `pages_per_day` of somebody who wants it.

    While the bulk pool is paused none is requested: what is due stays due.
    """
    watched.note_standstill()
    if pauses.pause_of(Pool.BULK) is not None:
        return 0
    pages = pages_per_day and ceil(pages_per_day * SHARE)
    chosen, paced = watched.plan(every, MAX_PER_ROUND, pages, is_paced=is_paced, reach=reach)
    wishes = defaultdict[tuple[int, bool, bool], list[Due]](list)
    for one in (*chosen, *paced):
        wishes[one.user_id, one in paced, one.postpones_full].append(one)
    if not wishes:
        return 0
    reason = FetchReason.SCHEDULE
    window = min(every or DAY, DAY)
    asked, jobs = 0, list[tuple[int, Pool]]()
    for (person, counts, postpones), own in wishes.items():
        wish = BulkRequest(
            reason,
            window,
            f"{reason}:{person}",
            reach,
            person,
            pages,
            counts,
            postpones_full=postpones,
            ceilings={one.domain: one.ceiling for one in own if one.ceiling},
            newest_page_only=frozenset(one.domain for one in own if one.is_newest_page),
        )
        answers = [imports.resume(one.stopped, person, wish) for one in own if one.stopped]
        for replaced in filter(None, (one.replaces for one in own)):
            imports.give_up(replaced)
        new = [one.domain for one in own if not one.stopped]
        try:
            answers += [imports.ask(new, wish)] if new else []
        except BudgetUsed:
            asked -= len(new)
        asked += len(own) - sum(answer.fresh + answer.active for answer in answers)
        jobs += [job for answer in answers for job in answer.jobs]
    log = structlog.get_logger().bind(due=len(chosen) + len(paced), asked=asked)
    log.info("schedule.requested")
    publish_committed(publisher, jobs)
    return asked
