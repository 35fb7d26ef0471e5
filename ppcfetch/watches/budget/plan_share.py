"""Divide a provider's plan of paid searches among users' watches, lists and brand alerts.

Say 800 searches remain for automatic checks until the plan renews. Ada's checks need 100, and Bob's
need 900. Each is *assured* of an equal part, 400. Bob may also use what Ada does not need, so their
*shares* are 100 and 700. If Bob needed only 500, then 200 searches would be *spare*.

A user may also have agreed to pay for the first check of a large domain (see `agreements`). If that
check can start, its cost is *reserved* before the other searches are divided.

The scheduler calls `update_plan_shares` in every round. `selection` then chooses the checks that
start, and `checks.billing.meter` enforces the shares.
"""

import json
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from itertools import groupby
from math import ceil, inf

from sqlalchemy import Connection

from ppcfetch.archive.pace import DEFAULT_SEARCH_CEILING, Pace, read_default_ceiling
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.infrastructure.database.facts import write_fact_if_changed
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.attempts import AgreedAttempt, read_attempts
from ppcfetch.watches.budget.demands import NAME_SEARCHES, read_domain_demands
from ppcfetch.watches.budget.domain_shares import PERIOD_DAYS, Demand, DomainShares
from ppcfetch.watches.budget.first_checks import RemainingSearches, Start, forecast_first_checks
from ppcfetch.watches.budget.share import (
    divide_remaining,
    read_daily_allowance,
    store_stretches,
    total_daily_share,
    watch_key,
)
from ppcfetch.watches.budget.sweep_budget import ChecksInProgress

_EPSILON = 1e-6
"""Absorbs floating-point errors when a share is rounded to whole searches."""

type _Demands = Mapping[int, Mapping[str, Demand]]
"""Demands by user ID and domain."""


@dataclass(frozen=True, slots=True)
class Shares:
    """Users' shares of the automatic searches until the plan renews. Integer keys are user IDs."""

    left: Mapping[int, float]
    """Each user's remaining searches, including an equal part of the spare searches."""
    spare: float
    """The searches that no user's repeated checks need."""
    assured: Mapping[int, float] = field(default_factory=dict)
    """Each user's guaranteed searches: what they would get if every need were unlimited."""
    demands: _Demands = field(default_factory=dict)
    """What the repeated checks of each user's domains cost."""
    ordinary: int = DEFAULT_SEARCH_CEILING
    """The most searches that a check may use without agreement."""
    renewed: Shares | None = None
    """The shares of a whole billing period, as they will be once the plan has renewed."""
    too_large: Collection[str] = ()
    """The domains that get only their newest page, because they fit into no watcher's share."""
    in_progress: Mapping[int, ChecksInProgress] = field(default_factory=dict)
    """Each user's large scheduled checks that are queued or running."""
    used: Mapping[int, int] = field(default_factory=dict)
    """The automatic searches that each user has spent in this billing period."""
    needs: Mapping[int, float] = field(default_factory=dict)
    """The searches that each user's repeated checks need."""
    reserved: Mapping[int, float] = field(default_factory=dict)
    """The part of `left` set aside for agreed first checks that can start."""
    attempts: Sequence[AgreedAttempt] = ()
    """The first checks that users have agreed to, the oldest agreement first."""

    @classmethod
    def divide(
        cls,
        left: float,
        needs: Mapping[int, float],
        used: Mapping[int, int],
        reserved: Mapping[int, float] | None = None,
    ) -> Shares:
        """Divide the searches that are left, counting what each user has used or reserved."""
        users = {*needs, *used}
        reserved = reserved or {}
        all_needs = {user: needs.get(user, 0) for user in users}
        reserves = {user: reserved.get(user, 0) for user in users}
        committed = {user: used.get(user, 0) + reserves[user] for user in users}
        unreserved = max(left - sum(reserves.values()), 0)

        granted = divide_remaining(unreserved, all_needs, committed)
        spare = max(unreserved - sum(granted.values()), 0)
        unlimited_needs = dict.fromkeys(all_needs, inf)
        equal_parts = divide_remaining(unreserved, unlimited_needs, committed)

        totals = {}
        assured = {}
        for user in users:
            totals[user] = reserves[user] + granted[user] + spare / len(users)
            assured[user] = reserves[user] + equal_parts[user]
        return cls(totals, spare, assured, used=used, needs=all_needs, reserved=reserves)

    @property
    def used_up(self) -> list[int]:
        """The IDs of the users who have no search left."""
        return [user for user, searches in self.left.items() if not _round_up(searches)]

    def domain_shares(self, user_id: int, days_left: float, spare: float) -> DomainShares:
        """Return a user's share, ready to be divided among their domains.

        `spare` is how many spare searches the user gets, in place of their equal part of them.
        """
        equal_part_of_spare = self.spare / len(self.left)
        searches = self.left[user_id] - equal_part_of_spare + max(spare, 0)
        limit = max(searches, self.assured.get(user_id, 0))

        demands = self.demands.get(user_id, {})
        period_limit = 0.0
        if self.renewed and demands:
            after_renewal = self.renewed.domain_shares(user_id, PERIOD_DAYS, self.renewed.spare)
            period_limit = after_renewal.searches
        return DomainShares(
            demands,
            searches=limit,
            days=days_left,
            ordinary=self.ordinary,
            period_searches=max(period_limit, limit),
            has_agreed=any(demand.had_first_check for demand in demands.values()),
        )

    def for_first_check(self, user_id: int, days_left: float) -> DomainShares:
        """Return a user's `DomainShares` with all searches not assured or reserved to others."""
        limit = self.max_searches_for(user_id)
        period_limit = 0.0
        if self.renewed:
            period_limit = self.renewed.max_searches_for(user_id)
        shares = self.domain_shares(user_id, days_left, spare=0)
        return replace(shares, searches=limit, period_searches=max(period_limit, limit))

    def max_searches_for(self, user_id: int) -> float:
        """Return the searches that a user would get with unlimited demand."""
        needs = {**self.needs, user_id: inf}
        shares = self.divide(sum(self.left.values()), needs, self.used, self.reserved)
        return shares.left[user_id] + _EPSILON


def update_plan_shares(connection: Connection, every: timedelta | None, pace: Pace) -> Shares:
    """Compute and store users' shares, and how much their check intervals must be lengthened."""
    quota = pace.quota
    if quota is None:
        return Shares({}, inf)
    demands = read_domain_demands(connection, every, quota)
    shares = read_shares(connection, demands, pace, quota)
    _store_stretch_factors(connection, shares, quota.days_left)

    # The stored limit covers the whole billing period, so it includes what has been spent.
    limits = {}
    for user, unspent in shares.left.items():
        limits[user] = shares.used.get(user, 0) + _round_up(unspent)
    write_fact_if_changed(connection, "shares", json.dumps(limits, sort_keys=True))
    return shares


def read_shares(connection: Connection, demands: _Demands, pace: Pace, quota: Quota) -> Shares:
    """Return each user's share of a provider's plan, given everybody's demands."""
    days = quota.days_left
    ordinary = read_default_ceiling(connection)
    used = _read_used_searches(connection, quota)
    in_progress = _read_large_checks(connection, ordinary)
    remaining = total_daily_share(pace) * days

    def divide_for(demands: _Demands) -> Shares:
        """Divide both the rest of this period and the next period, ignoring first checks."""
        this_period = Shares.divide(remaining, _sum_needs(demands, days), used)
        next_period = Shares.divide(quota.automatic_per_month, _sum_needs(demands, PERIOD_DAYS), {})
        return replace(this_period, demands=demands, ordinary=ordinary, renewed=next_period)

    # 1. Divide for repeated checks alone. A domain that no watcher can afford counts as one page.
    too_large = _too_large_for_all(divide_for(demands), days)
    shares = divide_for(_with_newest_page(demands, too_large))
    attempts = read_attempts(connection)
    shares = replace(shares, too_large=too_large, in_progress=in_progress, attempts=attempts)

    # 2. Reserve searches for the first checks that are running or can start.
    daily_allowance = read_daily_allowance(connection)
    reserved, regular_costs = _reserve_first_checks(shares, days, daily_allowance)

    # 3. Those domains will need repeated checks in the next period. A first check that waits for
    # the renewal has to fit beside them.
    if regular_costs and shares.renewed:
        future_demands = _with_costs(demands, regular_costs)
        future_too_large = _too_large_for_all(divide_for(future_demands), days)
        future_needs = _sum_needs(_with_newest_page(future_demands, future_too_large), PERIOD_DAYS)
        shares = replace(shares, renewed=replace(shares.renewed, needs=future_needs))

    # 4. Divide again, with the reserves and whatever a running first check may use beyond them.
    needs = dict(shares.needs)
    for user, running in in_progress.items():
        if user in needs and running.has_first_check:
            needs[user] += max(running.searches - reserved.get(user, 0), 0)
    final = Shares.divide(remaining, needs, used, reserved)
    return replace(
        shares, left=final.left, spare=final.spare, assured=final.assured, reserved=reserved
    )


def _read_used_searches(connection: Connection, quota: Quota) -> dict[int, int]:
    """Return the automatic searches of this billing period, by user ID."""
    spending = t"""
        SELECT user_id, sum(searches) AS searches
        FROM spending
        WHERE purpose = 'automatic'
            AND user_id IS NOT NULL
            AND sent_at BETWEEN {quota.began_at} AND {quota.now}
        GROUP BY user_id
    """
    return {row.user_id: row.searches for row in run_sql(connection, spending)}


def _read_large_checks(connection: Connection, ordinary: int) -> dict[int, ChecksInProgress]:
    """Sum up, by user ID, the active scheduled checks that may exceed `ordinary` searches."""
    large_checks = t"""
        SELECT asked_by,
            CAST(sum(max_searches - searches) AS bigint) AS searches_left,
            -- A first check that has had no error and is not waiting at a spending limit.
            bool_or(
                checked_at IS NULL
                AND attempts = 0
                AND (wait_reason = ANY(CAST({PAYER_LIMIT_CODES} AS text[]))) IS NOT true
            ) AS has_first_check
        FROM fetches
        JOIN jobs ON jobs.id = fetches.job_id
        JOIN domains ON domains.domain = fetches.domain
        WHERE fetches.state = 'active'
            AND reason = 'schedule'
            AND payer IS NULL
            AND max_searches > greatest(searches, {ordinary})
        GROUP BY asked_by
    """
    rows = run_sql(connection, large_checks)
    return {row.asked_by: ChecksInProgress(row.searches_left, row.has_first_check) for row in rows}


def _reserve_first_checks(
    shares: Shares, days: float, daily_allowance: int | None
) -> tuple[dict[int, float], dict[str, int]]:
    """Reserve searches for first checks that are running, or that fit after older agreements.

    Return the reserved searches by user, and the cost of a later repeated check by domain.
    """
    attempts = []
    for attempt in shares.attempts:
        is_watched = attempt.check.domain.name in shares.demands.get(attempt.user_id, ())
        if is_watched and not attempt.failure:
            attempts.append(attempt)

    reserved = defaultdict[int, float](float)
    payer_by_domain: dict[str, int] = {}

    # Running first checks come first.
    for attempt in attempts:
        running = shares.in_progress.get(attempt.user_id, ChecksInProgress())
        if attempt.state is CheckState.ACTIVE and running.has_first_check:
            unreserved = sum(shares.left.values()) - sum(reserved.values())
            needed = min(attempt.check.remaining.to_continue, running.searches)
            reserved[attempt.user_id] += min(needed, unreserved)
            payer_by_domain[attempt.check.domain.name] = attempt.user_id

    # Then go through the agreements, oldest first. If Ada agreed both before and after Bob, she
    # comes up twice, and her second forecast covers all her agreements.
    costs_by_user = defaultdict[int, dict[str, RemainingSearches]](dict)
    for user, consecutive_attempts in groupby(attempts, lambda attempt: attempt.user_id):
        costs = costs_by_user[user]
        for attempt in consecutive_attempts:
            costs[attempt.check.domain.name] = attempt.check.remaining
        for name, payer in payer_by_domain.items():
            if payer != user:
                costs.pop(name, None)  # Another user already pays for this domain.

        before = replace(shares, reserved=reserved).for_first_check(user, days)
        starts, after = forecast_first_checks(before, costs, daily_allowance)
        reserved[user] = max(reserved[user], before.searches - after.searches)
        for name, start in starts.items():
            if start is Start.NOW:
                payer_by_domain[name] = user

    regular_costs = {}
    for name, payer in payer_by_domain.items():
        regular_costs[name] = costs_by_user[payer][name].regular
    return dict(reserved), regular_costs


def _store_stretch_factors(connection: Connection, shares: Shares, days_left: float) -> None:
    """Store the lowest factor of each user, and an override for each slower domain."""
    user_factors: dict[int, float] = {}
    overrides: dict[tuple[int, str], float] = {}
    for user in shares.demands:
        factors = _stretch_factors(shares, user, days_left)
        lowest = min(factors.values())
        if lowest > 1:
            user_factors[user] = lowest
        for name, factor in factors.items():
            if factor > lowest:
                overrides[user, name] = factor
    store_stretches(connection, user_factors, overrides)


def _stretch_factors(shares: Shares, user_id: int, days_left: float) -> dict[str, float]:
    """Return by domain the factor that lengthens its check interval to fit the user's share."""
    user_shares = shares.domain_shares(user_id, days_left, shares.spare)
    factors = user_shares.stretch_by_domain()
    if _round_up(shares.left[user_id]):
        return factors

    # The share is used up, so a watch that is usually on time counts as stopped, not as slowed.
    for name, usual_factor in user_shares.renewed.stretch_by_domain().items():
        if usual_factor <= 1:
            factors[name] = 1
    return factors


def _too_large_for_all(shares: Shares, days: float) -> set[str]:
    """Return the large domains whose repeated check fits into no watcher's share."""
    large: set[str] = set()
    affordable: set[str] = set()
    for user, by_domain in shares.demands.items():
        large_of_user = {name for name in by_domain if by_domain[name].cost > shares.ordinary}
        if large_of_user:
            too_large_for_user = shares.domain_shares(user, days, shares.spare).too_large()
            large |= large_of_user
            affordable |= large_of_user - too_large_for_user
    return large - affordable


def _sum_needs(demands: _Demands, days: float) -> dict[int, float]:
    """Return the searches that each user's repeated checks need in `days` days."""
    needs = {}
    for user, by_domain in demands.items():
        needs[user] = sum(demand.need(days) for demand in by_domain.values())
    return needs


def _with_newest_page(demands: _Demands, domains: Collection[str]) -> _Demands:
    """Return the demands if checks of `domains` read only the newest page, for one search."""
    return _with_costs(demands, dict.fromkeys(domains, 1))


def _with_costs(demands: _Demands, costs: Mapping[str, int]) -> _Demands:
    """Return a copy of the demands in which some domains have a new cost per check."""
    changed = {}
    for user, by_domain in demands.items():
        changed[user] = dict(by_domain)
        for name in by_domain.keys() & costs.keys():
            changed[user][name] = replace(by_domain[name], cost=costs[name])
    return changed


def _round_up(searches: float) -> int:
    return ceil(searches - _EPSILON)


def read_billed_stretch(connection: Connection, user_id: int) -> float:
    """Return the factor by which the plan slows a user's brand alerts' searches by name, or 1."""
    stored_factor = t"""
        SELECT CAST(coalesce(
            CAST(value AS jsonb) ->> {watch_key(user_id, NAME_SEARCHES)},
            CAST(value AS jsonb) ->> {str(user_id)}
        ) AS float8)
        FROM facts
        CROSS JOIN quota  -- This table is empty without a provider's plan.
        WHERE name = 'stretch'
    """
    return run_sql(connection, stored_factor).scalar() or 1.0
