"""Select the checks that start in one round of the scheduler, if a provider bills each search.

Say Ada has ten domains due, and has agreed to pay for reading all ads of an eleventh. That first
check is considered first. Her ten *repeated checks* follow, as far as her share of the provider's
plan allows (see `plan_share`). A `SweepBudget` keeps this account for each user.

The *spare* searches, which nobody's share needs, are common to all users. They pay for optional
work, such as reading all of a domain's ads where the recent ones would do. Each selected check
reduces what is left of them for the next.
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
from ppcfetch.watches.budget.plan_division import Shares
from ppcfetch.watches.budget.share import DAY, record_deferred_users, watch_key
from ppcfetch.watches.budget.sweep_budget import ChecksInProgress, SweepBudget

_OPTIONAL_WORK_FRACTION = 0.1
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
        self._spare_left = shares.this_period.spare
        self._selected: dict[DomainName, DueDomain] = {}

    def choose(
        self, read_due: DueReader, stopped: Sequence[DueDomain], depth: CheckDepth
    ) -> list[DueDomain]:
        """Return the checks that start or continue now. Call this only once.

        `stopped` has the domains whose check has stopped at a limit, once for each user who wants
        the domain checked.
        """
        exhausted_users = self._shares.this_period.exhausted_users
        deferred_users, deferred_watches = self._find_deferred()
        record_deferred_users(
            self._connection, deferred_users.union(exhausted_users), self._daily_allowance
        )
        newly_due = read_due(skipped_users=exhausted_users, skipped_watches=deferred_watches)
        candidates = [*stopped, *newly_due]
        if not candidates:
            return []

        sizes = read_sizes(self._connection, {due.domain.name for due in candidates})
        self._spare_left -= _sum_full_check_pages_left(self._connection)
        for user, agreed in _agreed_first_checks(stopped, sizes).items():
            if user in self._budgets:
                self._select_first_check(user, agreed, sizes)

        already_queued = {}
        for due in candidates:
            if not due.plan.requests:  # Another user's check will serve this one, at no cost.
                already_queued[due.domain] = due
            elif due.user_id in self._budgets:
                self._select_repeated_check(due, sizes[due.domain.name], depth)
        # A domain is checked only once. If it is in both, the selected check wins.
        by_domain = already_queued | self._selected
        return list(by_domain.values())

    def _find_deferred(self) -> tuple[set[int], list[str]]:
        """Return the user IDs and the `watch_key`s of the checks that must await a later round."""
        users = set()
        watches = []
        for user, budget in self._budgets.items():
            for name in budget.deferred_domains:
                users.add(user)
                watches.append(watch_key(user, name))
        return users, watches

    def _select_first_check(
        self, user: int, agreed: Sequence[DueDomain], sizes: Mapping[str, DomainSize]
    ) -> None:
        candidates = [due for due in agreed if due.domain not in self._selected]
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
        part_of_own_share = self._shares.this_period.left[user] * _OPTIONAL_WORK_FRACTION
        return CheckBudget(
            extra_requests=max(self._spare_left, part_of_own_share, 1),
            per_day=self._daily_allowance,
            left_today=left_today,
        )


def _sum_full_check_pages_left(connection: Connection) -> int:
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
    spent_today = Counter[int]()
    for row in read_recent_requests(connection):
        if timedelta(minutes=row.minutes_ago) < DAY:
            spent_today[row.asked_by] += row.requests

    division = shares.this_period
    budgets = {}
    for user in division.left.keys() - division.exhausted_users:
        budgets[user] = SweepBudget(
            shares.domain_shares(user, days_left, division.spare),
            shares.in_progress.get(user, ChecksInProgress()),
            per_day=(division.left[user] + division.spare) / days_left,
            spent_today=spent_today[user],
        )
    return budgets


def _agreed_first_checks(
    stopped: Sequence[DueDomain], sizes: Mapping[str, DomainSize]
) -> dict[int, list[DueDomain]]:
    by_user = defaultdict[int, list[DueDomain]](list)
    for due in stopped:
        if due.may_continue and sizes[due.domain.name].checked_at is None:
            by_user[due.user_id].append(due)
    return by_user
