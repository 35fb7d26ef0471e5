"""The scheduler: request checks of the due domains in each sweep (a worker's maintenance round).

`Watches.plan` chooses the checks, and this module queues them, in one batch per user and options.
Each sweep reads all watched domains and requests at most fifty. A million watches would need an
indexed due date.
"""

from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from math import ceil
from typing import NamedTuple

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


class _BatchKey(NamedTuple):
    """What the checks of one bulk request have in common."""

    user_id: int
    uses_share: bool
    """Whether the checks count against the user's share of the automatic requests."""
    postpones_full: bool
    """Whether only recent ads are read, although a full check is due."""


def schedule(  # noqa: PLR0913 - all but one are keyword-only
    watch_interval: timedelta | None,
    *,
    watches: Watches,
    bulk_checks: BulkChecks,
    publisher: Publisher,
    pauses: Pauses,
    depth: CheckDepth,
    pages_per_day: int | None = None,
    is_paced: bool = False,
) -> int:
    """Request checks of the domains that are due; return how many were requested.

    A `watch_interval` of None means never; lists and alerts have their own intervals. If
    `is_paced`, watches together may use only a fixed part of the archive's rate limit. `depth` sets
    how far back checks read. Each check counts against the `pages_per_day` of a user who wants it.

    Nothing is requested while the bulk pool is paused; due domains stay due.
    """
    watches.record_current_standstill()
    if pauses.pause_of(Pool.BULK) is not None:
        return 0

    # If the archive's list of a domain's ads may have been cut short, a scheduled check reads it
    # again to learn how many there are. A look-up would have to ask its user to agree to that cost.
    depth = replace(depth, settles_size=True)
    page_limit = pages_per_day
    if pages_per_day:
        page_limit = ceil(pages_per_day * SCHEDULED_FRACTION)
    outside_share, within_share = watches.plan(
        watch_interval, MAX_PER_ROUND, page_limit, is_paced=is_paced, depth=depth
    )
    all_due = [*outside_share, *within_share]
    if not all_due:
        return 0

    batches = defaultdict[_BatchKey, list[DueDomain]](list)
    for due in all_due:
        uses_share = due in within_share
        batches[_BatchKey(due.user_id, uses_share, due.plan.postpones_full)].append(due)

    # A domain that somebody has checked within the shortest of all intervals is not checked again.
    shortest_interval = min(watch_interval or DAY, DAY)
    requested = 0
    jobs: list[tuple[int, Pool]] = []
    for key, batch in batches.items():
        request = BulkRequest(
            reason=CheckReason.SCHEDULE,
            window=shortest_interval,
            requester=f"{CheckReason.SCHEDULE}:{key.user_id}",
            depth=depth,
            asked_by=key.user_id,
            pages_per_day=page_limit,
            is_paced=key.uses_share,
            postpones_full=key.postpones_full,
            ceilings={due.domain: due.plan.ceiling for due in batch if due.plan.ceiling},
            newest_page_only=frozenset(due.domain for due in batch if due.plan.is_newest_page),
            wanted=wanted_domains_sql(key.user_id),
        )
        batch_count, batch_jobs = _request_batch(bulk_checks, batch, key.user_id, request)
        requested += batch_count
        jobs += batch_jobs

    log = structlog.get_logger().bind(due=len(all_due), asked=requested)
    log.info("schedule.requested")
    publish_committed(publisher, jobs)
    return requested


def _request_batch(
    bulk_checks: BulkChecks, batch: list[DueDomain], user_id: int, request: BulkRequest
) -> tuple[int, list[tuple[int, Pool]]]:
    """Continue, replace or start a user's checks; return their number and the jobs to publish."""
    stopped_checks = [due.plan.continues for due in batch if due.plan.continues]
    results = [bulk_checks.resume(check, user_id, request) for check in stopped_checks]
    submitted = len(stopped_checks)

    for due in batch:
        if due.plan.replaces:
            bulk_checks.give_up(due.plan.replaces)

    new_domains = [due.domain for due in batch if not due.plan.continues]
    if new_domains:
        with suppress(BudgetUsed):  # The domains that did not fit the allowance stay due.
            results.append(bulk_checks.request_checks(new_domains, request))
            submitted += len(new_domains)

    jobs = [job for result in results for job in result.jobs]
    # Some domains turn out to be up to date, or to have a check already.
    unnecessary = sum(result.fresh + result.active for result in results)
    return submitted - unnecessary, jobs
