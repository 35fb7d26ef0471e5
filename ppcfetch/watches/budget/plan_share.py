"""Work out and store each user's share of a provider's plan of paid searches.

Ada's watches, lists and brand alerts need 1,400 searches until the plan renews, but her *share* is
700. The scheduler calls `update_plan_shares` in every round. It stores that limit, which
`checks.billing.meter` enforces, and a *stretch factor* that makes her check intervals about twice
as long. `selection` then chooses the checks that start.

`plan_division` has the arithmetic. A check is *large* if it may cost more than the default ceiling,
which is the most searches that a check may use without a user's agreement.
"""

import json
from collections.abc import Mapping
from dataclasses import replace
from datetime import timedelta
from math import inf

from sqlalchemy import Connection

from ppcfetch.archive.pace import Pace, read_default_ceiling
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.infrastructure.database.facts import write_fact_if_changed
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.attempts import read_attempts
from ppcfetch.watches.budget.demands import NAME_SEARCHES, read_domain_demands
from ppcfetch.watches.budget.domain_shares import PERIOD_DAYS
from ppcfetch.watches.budget.plan_division import (
    DemandsByUser,
    Division,
    Shares,
    reserve_first_checks,
)
from ppcfetch.watches.budget.share import (
    read_daily_allowance,
    store_stretches,
    total_daily_share,
    watch_key,
)
from ppcfetch.watches.budget.sweep_budget import ChecksInProgress


def update_plan_shares(
    connection: Connection, watch_interval: timedelta | None, pace: Pace
) -> Shares:
    """Compute and store users' shares, and how much their check intervals must be lengthened."""
    quota = pace.quota
    if quota is None:
        unlimited = Division({}, spare=inf)
        return Shares(this_period=unlimited, next_period=unlimited)
    demands = read_domain_demands(connection, watch_interval, quota)
    shares = read_shares(connection, demands, pace, quota)
    _store_stretch_factors(connection, shares, quota.days_left)

    # The stored limit covers the whole billing period, so it includes what has been spent.
    division = shares.this_period
    limits = {}
    for user in division.left:
        limits[user] = division.used.get(user, 0) + division.whole_searches_left(user)
    write_fact_if_changed(connection, "shares", json.dumps(limits, sort_keys=True))
    return shares


def read_shares(connection: Connection, demands: DemandsByUser, pace: Pace, quota: Quota) -> Shares:
    """Return each user's share of a provider's plan, given everybody's demands."""
    days = quota.days_left
    default_ceiling = read_default_ceiling(connection)
    used = _read_used_searches(connection, quota)
    in_progress = _read_large_checks(connection, default_ceiling)
    remaining = total_daily_share(pace) * days

    def divide_for(demands: DemandsByUser) -> Shares:
        """Divide both the rest of this period and the next period, ignoring first checks."""
        this_period = Division.divide(remaining, _sum_needs(demands, days), used)
        period_needs = _sum_needs(demands, PERIOD_DAYS)
        next_period = Division.divide(quota.automatic_per_month, period_needs, used={})
        return Shares(this_period, next_period, demands, default_ceiling)

    # 1. Divide for repeated checks alone. A trial shows which domains no watcher can afford, and
    # those then count as one page each.
    too_large = _too_large_for_all(divide_for(demands), days)
    shares = divide_for(_with_costs(demands, dict.fromkeys(too_large, 1)))
    attempts = read_attempts(connection)
    shares = replace(shares, too_large=too_large, in_progress=in_progress, attempts=attempts)

    # 2. Reserve searches for the agreed first checks that are running or can start.
    reservations = reserve_first_checks(shares, days, read_daily_allowance(connection))
    this_period = _divide_with_reservations(shares, remaining, reservations.searches_by_user)

    # 3. Those domains will need repeated checks in the next period. A first check that waits for
    # the renewal has to fit beside them.
    next_period = shares.next_period
    if reservations.regular_cost_by_domain:
        future_demands = _with_costs(demands, reservations.regular_cost_by_domain)
        future_too_large = _too_large_for_all(divide_for(future_demands), days)
        future_demands = _with_costs(future_demands, dict.fromkeys(future_too_large, 1))
        next_period = replace(next_period, needs=_sum_needs(future_demands, PERIOD_DAYS))
    return replace(shares, this_period=this_period, next_period=next_period)


def _divide_with_reservations(
    shares: Shares, searches: float, reserved: Mapping[int, float]
) -> Division:
    """Divide this period again. A running first check may also need more than its reservation."""
    regular_needs = shares.this_period.needs
    needs = dict(regular_needs)
    for user, running in shares.in_progress.items():
        if user in needs and running.has_first_check:
            needs[user] += max(running.searches - reserved.get(user, 0), 0)
    division = Division.divide(searches, needs, shares.this_period.used, reserved)
    return replace(division, needs=regular_needs, reserved=reserved)


def _read_used_searches(connection: Connection, quota: Quota) -> dict[int, int]:
    spending = t"""
        SELECT user_id, sum(searches) AS searches
        FROM spending
        WHERE purpose = 'automatic'
            AND user_id IS NOT NULL
            AND sent_at BETWEEN {quota.began_at} AND {quota.now}
        GROUP BY user_id
    """
    return {row.user_id: row.searches for row in run_sql(connection, spending)}


def _read_large_checks(connection: Connection, default_ceiling: int) -> dict[int, ChecksInProgress]:
    """Sum up, by user ID, the active scheduled checks that may exceed `default_ceiling`."""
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
            AND payer IS NULL  -- A job with a payer is not charged to a share.
            AND max_searches > greatest(searches, {default_ceiling})
        GROUP BY asked_by
    """
    rows = run_sql(connection, large_checks)
    return {row.asked_by: ChecksInProgress(row.searches_left, row.has_first_check) for row in rows}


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
    user_shares = shares.domain_shares(user_id, days_left, shares.this_period.spare)
    factors = user_shares.stretch_by_domain()
    if shares.this_period.whole_searches_left(user_id):
        return factors

    # The share is used up. `lateness` calls a late watch "slowed" if it has a factor above 1, and
    # "stopped" otherwise. A watch that a fresh share would keep on time has stopped.
    for name, usual_factor in user_shares.after_renewal.stretch_by_domain().items():
        if usual_factor <= 1:
            factors[name] = 1
    return factors


def _too_large_for_all(shares: Shares, days: float) -> set[str]:
    large: set[str] = set()
    affordable: set[str] = set()
    for user, by_domain in shares.demands.items():
        large_of_user = {
            name for name in by_domain if by_domain[name].cost > shares.default_ceiling
        }
        if large_of_user:
            too_large_for_user = shares.domain_shares(
                user, days, shares.this_period.spare
            ).too_large()
            large |= large_of_user
            affordable |= large_of_user - too_large_for_user
    return large - affordable


def _sum_needs(demands: DemandsByUser, days: float) -> dict[int, float]:
    needs = {}
    for user, by_domain in demands.items():
        needs[user] = sum(demand.need(days) for demand in by_domain.values())
    return needs


def _with_costs(demands: DemandsByUser, costs: Mapping[str, int]) -> DemandsByUser:
    changed = {}
    for user, by_domain in demands.items():
        changed[user] = dict(by_domain)
        for name in by_domain.keys() & costs.keys():
            changed[user][name] = replace(by_domain[name], cost=costs[name])
    return changed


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
