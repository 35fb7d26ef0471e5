"""The scheduler: request checks of the due domains in each sweep (a worker's maintenance round).

Each sweep reads all watched domains and requests at most fifty. A million watches would need an
indexed due date.
"""

from collections import defaultdict
from dataclasses import replace
from datetime import timedelta
from math import ceil

import structlog

from ppcfetch.checks.billing.user_limits import BudgetUsed
from ppcfetch.checks.lifecycle.check import CheckDepth, CheckReason
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks, BulkRequest
from ppcfetch.followed import wanted_domains_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.pause import Pauses
from ppcfetch.queue.ports import Publisher
from ppcfetch.watches.budget.check_plan import DueDomain
from ppcfetch.watches.watches import Watches

MAX_PER_ROUND = 50
"""The maximum number of new checks that one query for due domains selects."""
SCHEDULED_FRACTION = 0.9
"""The fraction of a user's daily pages for scheduled checks. Manual look-ups get the rest."""
DAY = timedelta(days=1)
"""The shortest time after which a list is checked again."""


def schedule(  # noqa: PLR0913 - all but one are keyword-only
    every: timedelta | None,
    *,
    watched: Watches,
    imports: BulkChecks,
    publisher: Publisher,
    pauses: Pauses,
    depth: CheckDepth,
    pages_per_day: int | None = None,
    is_paced: bool = False,
) -> int:
    """Request checks of the domains that are due; return how many were requested.

    `every` is the interval of watches, None for never; lists and alerts have their own. If
    `is_paced`, watches stay within their share of the archive's rate limit. `depth` sets how far
    back checks read. Each check counts against the `pages_per_day` of a user who wants it.

    Nothing is requested while the bulk pool is paused; due domains stay due.
    """
    watched.record_current_standstill()
    if pauses.pause_of(Pool.BULK) is not None:
        return 0
    # Only scheduled checks do this. A look-up would have to ask its user to agree to the cost.
    depth = replace(depth, settles_size=True)
    page_limit = pages_per_day and ceil(pages_per_day * SCHEDULED_FRACTION)
    unpaced, paced = watched.plan(every, MAX_PER_ROUND, page_limit, is_paced=is_paced, depth=depth)
    # Only `paced` checks use their user's share. Batch the checks by user and request options.
    batches = defaultdict[tuple[int, bool, bool], list[DueDomain]](list)
    for due in (*unpaced, *paced):
        batches[due.user_id, due in paced, due.plan.postpones_full].append(due)
    if not batches:
        return 0
    requested = 0
    jobs: list[tuple[int, Pool]] = []
    for (user_id, uses_share, postpones_full), batch in batches.items():
        request = BulkRequest(
            CheckReason.SCHEDULE,
            min(every or DAY, DAY),
            f"{CheckReason.SCHEDULE}:{user_id}",
            depth,
            user_id,
            page_limit,
            uses_share,
            postpones_full=postpones_full,
            ceilings={due.domain: due.plan.ceiling for due in batch if due.plan.ceiling},
            newest_page_only=frozenset(due.domain for due in batch if due.plan.is_newest_page),
            wanted=wanted_domains_sql(user_id),
        )
        batch_count, batch_jobs = _request_batch(imports, batch, user_id, request)
        requested += batch_count
        jobs += batch_jobs
    log = structlog.get_logger().bind(due=len(unpaced) + len(paced), asked=requested)
    log.info("schedule.requested")
    publish_committed(publisher, jobs)
    return requested


def _request_batch(
    imports: BulkChecks, batch: list[DueDomain], user_id: int, request: BulkRequest
) -> tuple[int, list[tuple[int, Pool]]]:
    """Continue, replace or start a user's checks; return their number and the jobs to publish."""
    continued = [due.plan.continues for due in batch if due.plan.continues]
    results = [imports.resume(check, user_id, request) for check in continued]
    for due in batch:
        if due.plan.replaces:
            imports.give_up(due.plan.replaces)
    new_domains = [due.domain for due in batch if not due.plan.continues]
    requested = len(batch)
    if new_domains:
        try:
            results.append(imports.ask(new_domains, request))
        except BudgetUsed:
            requested -= len(new_domains)
    # Do not count domains that turned out to be up to date, or to have a check already.
    requested -= sum(result.fresh + result.active for result in results)
    return requested, [job for result in results for job in result.jobs]
