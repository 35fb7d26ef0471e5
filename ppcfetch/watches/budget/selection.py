"""Select the checks that start in one round of the scheduler, if a provider bills each search.

Say Ada has ten domains due, and has agreed to pay for reading all ads of an eleventh. That first
check is considered first. Her ten *repeated checks* follow, as far as her share of the provider's
plan allows (see `plan_share`). A `SweepBudget` keeps this account for each user.

The *spare* searches, which nobody's share needs, are common to all users. They pay for optional
work, such as reading all of a domain's ads where the recent ones would do.
"""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Protocol

from sqlalchemy import Connection

from ppcfetch.archive.ad import PAGE_SIZE
from ppcfetch.checks.billing.domain_size import DomainSize, read_sizes
from ppcfetch.checks.billing.user_limits import checks_left
from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.check_plan import CheckBudget, DueDomain
from ppcfetch.watches.budget.debts import read_recent_requests
from ppcfetch.watches.budget.plan_share import Shares
from ppcfetch.watches.budget.share import DAY, record_deferred_users, watch_key
from ppcfetch.watches.budget.sweep_budget import ChecksInProgress, SweepBudget

_EXTRA_FRACTION = 0.1
"""Optional work may use this part of a user's remaining share, if the spare searches are fewer."""


class DueReader(Protocol):
    """Reads the domains that are due for a check."""

    def __call__(
        self, *, skipped_users: Sequence[int], skipped_watches: Sequence[str]
    ) -> list[DueDomain]:
        """Leave out some users by ID, and some watches by `watch_key`."""


class CheckSelection:
    """The checks of one round. `daily_allowance` limits each user's searches, unless it is None."""

    def __init__(
        self, connection: Connection, shares: Shares, days_left: float, daily_allowance: int | None
    ) -> None:
        self._connection = connection
        self._shares = shares
        self._days_left = days_left
        self._daily_allowance = daily_allowance
        self._budgets = _read_budgets(connection, shares, days_left)
        self._spare_left = shares.spare
        self._selected: dict[DomainName, DueDomain] = {}

    def choose(
        self, read_due: DueReader, stopped: Sequence[DueDomain], depth: CheckDepth
    ) -> list[DueDomain]:
        """Return the checks that start or continue now. Call this only once.

        `stopped` has the checks that have stopped at a limit, with an entry for each user who
        wants the domain checked.
        """
        due = [*stopped, *self._read_undeferred(read_due)]
        if not due:
            return []
        sizes = read_sizes(self._connection, {check.domain.name for check in due})
        self._spare_left -= _sum_full_check_pages_left(self._connection)
        for user, agreed in _agreed_first_checks(stopped, sizes).items():
            if user in self._budgets:
                self._select_first_check(user, agreed, sizes)
        # A check with no `requests` is already queued for another user, so it is free.
        free = {check.domain: check for check in due if not check.plan.requests}
        for check in due:
            if check.plan.requests and check.user_id in self._budgets:
                self._select_repeated_check(check, sizes[check.domain.name], depth)
        return list((free | self._selected).values())

    def _read_undeferred(self, read_due: DueReader) -> list[DueDomain]:
        """Record the users whose checks have to wait, and return the due checks that need not."""
        used_up = self._shares.used_up
        deferred_users = set(used_up)
        deferred_watches = []
        for user, budget in self._budgets.items():
            for name in budget.deferred_domains:
                deferred_users.add(user)
                deferred_watches.append(watch_key(user, name))
        record_deferred_users(self._connection, deferred_users, self._daily_allowance)
        return read_due(skipped_users=used_up, skipped_watches=deferred_watches)

    def _select_first_check(
        self, user: int, agreed: Sequence[DueDomain], sizes: Mapping[str, DomainSize]
    ) -> None:
        """Select at most one of a user's agreed first checks."""
        candidates = [check for check in agreed if check.domain not in self._selected]
        shares = self._shares.for_first_check(user, self._days_left)
        left_today = checks_left(self._connection, user, self._daily_allowance)
        budget = self._check_budget(user, left_today)
        first_check = self._budgets[user].start_first_check(candidates, sizes, shares, budget)
        if first_check:
            self._selected[first_check.domain] = first_check
            self._spare_left -= first_check.plan.requests

    def _select_repeated_check(self, due: DueDomain, size: DomainSize, depth: CheckDepth) -> None:
        """Select a check if it fits. Any cost above a usual short check uses up spare searches."""
        if due.domain in self._selected:
            return
        user = due.user_id
        left_today = None
        if due.stopped:
            left_today = checks_left(self._connection, user, self._daily_allowance)
        budget = self._check_budget(user, left_today)
        is_too_large = due.domain.name in self._shares.too_large
        plan = self._budgets[user].fit(due, size, depth, budget, is_too_large=is_too_large)
        if plan:
            self._selected[due.domain] = replace(due, plan=plan)
            self._spare_left -= max(plan.requests - size.short_check_pages, 0)

    def _check_budget(self, user: int, left_today: int | None) -> CheckBudget:
        own_extra = self._shares.left[user] * _EXTRA_FRACTION
        return CheckBudget(
            extra_requests=max(self._spare_left, own_extra, 1),
            per_day=self._daily_allowance,
            left_today=left_today,
        )


def _sum_full_check_pages_left(connection: Connection) -> int:
    """Return the pages that running scheduled checks of whole domains have yet to read."""
    # A job with a `payer` is charged to that payer instead of a share.
    query = t"""
        SELECT CAST(coalesce(sum(greatest(sizes.ads / {PAGE_SIZE} - jobs.pages, 0)), 0) AS bigint)
        FROM fetches JOIN jobs ON jobs.id = job_id
        JOIN check_sizes sizes ON sizes.domain = fetches.domain
        WHERE fetches.state = 'active' AND reason = 'schedule' AND fetches.kind = 'full'
            AND payer IS NULL
    """
    pages: int = run_sql(connection, query).scalar_one()
    return pages


def _read_budgets(
    connection: Connection, shares: Shares, days_left: float
) -> dict[int, SweepBudget]:
    """Return the budget of each user who has searches left, by user ID."""
    spent_today = Counter[int]()
    for row in read_recent_requests(connection):
        if timedelta(minutes=row.minutes_ago) < DAY:
            spent_today[row.asked_by] += row.requests

    budgets = {}
    for user in shares.left.keys() - shares.used_up:
        budgets[user] = SweepBudget(
            shares.domain_shares(user, days_left, shares.spare),
            shares.in_progress.get(user, ChecksInProgress()),
            per_day=(shares.left[user] + shares.spare) / days_left,
            spent_today=spent_today[user],
        )
    return budgets


def _agreed_first_checks(
    stopped: Sequence[DueDomain], sizes: Mapping[str, DomainSize]
) -> dict[int, list[DueDomain]]:
    """Return the stopped first checks that may continue, by user ID."""
    by_user = defaultdict[int, list[DueDomain]](list)
    for check in stopped:
        if check.may_continue and sizes[check.domain.name].checked_at is None:
            by_user[check.user_id].append(check)
    return by_user
