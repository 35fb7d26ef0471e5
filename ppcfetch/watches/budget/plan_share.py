"""Divide a provider's plan of paid searches among users' watches, lists and brand alerts.

Each user is guaranteed what their checks need, up to an equal part of the billing period's
automatic searches, and may use what others leave: of 800, users who need 100 and 900 get 100 and
700. Searches that nobody needs are *spare*. If a user has agreed to a first check (see
`first_checks`) and it can start, its cost is reserved, oldest agreement first.

The scheduler calls this in every round. `selection` then chooses the checks that start, and
`checks.billing.meter` enforces the shares.
"""

import json
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from itertools import groupby
from math import ceil, inf

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import DEFAULT_SEARCH_CEILING, Pace, read_default_ceiling
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.infrastructure.database.facts import write_fact_if_changed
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

type _Demands = Mapping[int, Mapping[str, Demand]]


_SUM_USED_SEARCHES = text("""
SELECT user_id, sum(searches) FROM spending
WHERE purpose = 'automatic' AND user_id IS NOT NULL AND sent_at BETWEEN :began AND :now
GROUP BY user_id
""")

# One row per user with large scheduled checks in progress: the ID, then `ChecksInProgress`.
_SELECT_LARGE_CHECKS = text("""
SELECT asked_by, CAST(sum(max_searches - searches) AS bigint), bool_or(
    -- A first check that has had no error and is not waiting at a spending limit.
    checked_at IS NULL AND attempts = 0 AND (wait_reason = ANY(CAST(:limits AS text[]))) IS NOT true
)
FROM fetches JOIN jobs ON jobs.id = job_id JOIN domains ON domains.domain = fetches.domain
WHERE fetches.state = 'active' AND reason = 'schedule' AND payer IS NULL
    AND max_searches > greatest(searches, :ordinary)
GROUP BY asked_by
""")

_SELECT_NAME_STRETCH = text("""
SELECT CAST(coalesce(CAST(value AS jsonb) ->> :names, CAST(value AS jsonb) ->> :user) AS float8)
FROM facts, quota WHERE name = 'stretch'
""")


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
    ordinary: int = DEFAULT_SEARCH_CEILING
    """The most searches that a check may use without agreement."""
    renewed: Shares | None = None
    """The shares of a whole billing period, as they will be once the plan has renewed."""
    too_large: Collection[str] = ()
    """The domains that get only their newest page, because they fit into no watcher's share."""
    in_progress: Mapping[int, ChecksInProgress] = field(default_factory=dict)
    used: Mapping[int, int] = field(default_factory=dict)
    """The automatic searches that each user has spent in this billing period."""
    needs: Mapping[int, float] = field(default_factory=dict)
    """The searches that each user's repeated checks need."""
    reserved: Mapping[int, float] = field(default_factory=dict)
    """The part of `left` set aside for agreed first checks that can start."""
    attempts: Sequence[AgreedAttempt] = ()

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
        all_needs = {user: needs.get(user, 0) for user in users}
        reserves = {user: (reserved or {}).get(user, 0) for user in users}
        committed = {user: used.get(user, 0) + reserves[user] for user in users}
        unreserved = max(left - sum(reserves.values()), 0)

        granted = divide_remaining(unreserved, all_needs, committed)
        spare = max(unreserved - sum(granted.values()), 0)
        totals = {user: reserves[user] + granted[user] + spare / len(users) for user in users}

        equal_parts = divide_remaining(unreserved, dict.fromkeys(all_needs, inf), committed)
        assured = {user: reserves[user] + equal_parts[user] for user in users}
        return cls(totals, spare, assured, used=used, needs=all_needs, reserved=reserves)

    @property
    def used_up(self) -> list[int]:
        """The IDs of the users who have no search left."""
        return [user for user, searches in self.left.items() if not _round_up(searches)]

    def domain_shares(self, user_id: int, days_left: float, spare: float) -> DomainShares:
        """Return a user's `DomainShares`, assuming that the user gets all `spare` searches."""
        without_spare = self.left[user_id] - self.spare / len(self.left)
        limit = max(without_spare + max(spare, 0), self.assured.get(user_id, 0))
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
        period_limit = self.renewed.max_searches_for(user_id) if self.renewed else 0
        shares = self.domain_shares(user_id, days_left, spare=0)
        return replace(shares, searches=limit, period_searches=max(period_limit, limit))

    def max_searches_for(self, user_id: int) -> float:
        """Return the searches that a user would get with unlimited demand."""
        needs = {**self.needs, user_id: inf}
        shares = self.divide(sum(self.left.values()), needs, self.used, self.reserved)
        return shares.left[user_id] + _EPSILON


def read_shares(connection: Connection, demands: _Demands, pace: Pace, quota: Quota) -> Shares:
    """Return each user's share of a provider's plan, given everybody's demands."""
    days = quota.days_left
    ordinary = read_default_ceiling(connection)
    period = {"began": quota.began_at, "now": quota.now}
    used = {row[0]: row[1] for row in connection.execute(_SUM_USED_SEARCHES, period)}
    in_progress = _read_large_checks(connection, ordinary)
    remaining = total_daily_share(pace) * days

    def divide_for(demands: _Demands) -> Shares:
        renewed = Shares.divide(quota.automatic_per_month, _needs(demands, PERIOD_DAYS), {})
        divided = Shares.divide(remaining, _needs(demands, days), used)
        return replace(divided, demands=demands, ordinary=ordinary, renewed=renewed)

    # 1. Divide for repeated checks alone. A domain that no watcher can afford counts as one page.
    too_large = _too_large_for_all(divide_for(demands), days)
    shares = replace(
        divide_for(_with_newest_page(demands, too_large)),
        too_large=too_large,
        in_progress=in_progress,
        attempts=read_attempts(connection),
    )

    # 2. Reserve searches for first checks. Their domains then need repeated checks, and a first
    # check that waits for the renewal must fit beside those.
    reserved, regular_costs = _reserve_first_checks(shares, days, read_daily_allowance(connection))
    if regular_costs and shares.renewed:
        future_demands = _with_costs(demands, regular_costs)
        future_too_large = _too_large_for_all(divide_for(future_demands), days)
        future_needs = _needs(_with_newest_page(future_demands, future_too_large), PERIOD_DAYS)
        shares = replace(shares, renewed=replace(shares.renewed, needs=future_needs))

    # 3. Divide again, including first checks.
    final = Shares.divide(remaining, _needs_with_running(shares, reserved), used, reserved)
    return replace(
        shares, left=final.left, spare=final.spare, assured=final.assured, reserved=reserved
    )


def _read_large_checks(connection: Connection, ordinary: int) -> dict[int, ChecksInProgress]:
    parameters = {"ordinary": ordinary, "limits": PAYER_LIMIT_CODES}
    return {
        user: ChecksInProgress(searches, has_first_check)
        for user, searches, has_first_check in connection.execute(_SELECT_LARGE_CHECKS, parameters)
    }


def _needs_with_running(shares: Shares, reserved: Mapping[int, float]) -> dict[int, float]:
    """Return each user's need, plus what a running first check may use beyond their reserve."""
    needs = dict(shares.needs)
    for user, running in shares.in_progress.items():
        if user in needs and running.has_first_check:
            needs[user] += max(running.searches - reserved.get(user, 0), 0)
    return needs


def _needs(demands: _Demands, days: float) -> dict[int, float]:
    return {
        user: sum(demand.need(days) for demand in by_domain.values())
        for user, by_domain in demands.items()
    }


def _reserve_first_checks(
    shares: Shares, days: float, per_day: int | None
) -> tuple[dict[int, float], dict[str, int]]:
    """Reserve searches for first checks that are running, or that fit after older agreements.

    Return the reserved searches by user, and the cost of a later repeated check by domain.
    """
    attempts = [
        attempt
        for attempt in shares.attempts
        if attempt.check.domain.name in shares.demands.get(attempt.user_id, ())
        and not attempt.failure
    ]
    reserved = defaultdict[int, float](float)
    payers: dict[str, int] = {}  # By domain, the user whose reserve pays for its first check.

    # Running first checks come first.
    for attempt in attempts:
        running = shares.in_progress.get(attempt.user_id, ChecksInProgress())
        if attempt.state is CheckState.ACTIVE and running.has_first_check:
            unreserved = sum(shares.left.values()) - sum(reserved.values())
            needed = min(attempt.check.remaining.now, running.searches)
            reserved[attempt.user_id] += min(needed, unreserved)
            payers[attempt.check.domain.name] = attempt.user_id

    # Then go through the agreements, oldest first. A user may come up several times; each time,
    # forecast all their agreements so far, except for domains that another user pays for.
    costs = defaultdict[int, dict[str, RemainingSearches]](dict)
    for user, group in groupby(attempts, lambda attempt: attempt.user_id):
        agreed = costs[user] | {
            attempt.check.domain.name: attempt.check.remaining for attempt in group
        }
        costs[user] = {name: agreed[name] for name in agreed if payers.get(name) in {user, None}}
        before = replace(shares, reserved=reserved).for_first_check(user, days)
        starts, after = forecast_first_checks(before, costs[user], per_day)
        reserved[user] = max(reserved[user], before.searches - after.searches)
        payers |= {name: user for name, start in starts.items() if start is Start.NOW}
    return dict(reserved), {name: costs[user][name].regular for name, user in payers.items()}


def update_plan_shares(connection: Connection, every: timedelta | None, pace: Pace) -> Shares:
    """Compute and store users' shares, and the factors that stretch their check intervals."""
    quota = pace.quota
    if quota is None:
        return Shares({}, inf)
    shares = read_shares(connection, read_domain_demands(connection, every, quota), pace, quota)

    _store_stretch_factors(connection, shares, quota.days_left)
    limits = {
        user: shares.used.get(user, 0) + _round_up(unspent) for user, unspent in shares.left.items()
    }
    write_fact_if_changed(connection, "shares", json.dumps(limits, sort_keys=True))
    return shares


def _store_stretch_factors(connection: Connection, shares: Shares, days_left: float) -> None:
    """Store the lowest factor of each user, and an override for each slower domain."""
    user_factors: dict[int, float] = {}
    overrides: dict[tuple[int, str], float] = {}
    for user in shares.demands:
        factors = _stretch_factors(shares, user, days_left)
        lowest = min(factors.values())
        if lowest > 1:
            user_factors[user] = lowest
        overrides |= {(user, name): factor for name, factor in factors.items() if factor > lowest}
    store_stretches(connection, user_factors, overrides)


def _stretch_factors(shares: Shares, user_id: int, days_left: float) -> dict[str, float]:
    user_shares = shares.domain_shares(user_id, days_left, shares.spare)
    factors = user_shares.stretch_by_domain()
    if _round_up(shares.left[user_id]):
        return factors
    # The share is used up, so a watch that is usually on time counts as stopped, not as slowed.
    usual = user_shares.renewed.stretch_by_domain()
    return {name: factor if usual[name] > 1 else 1 for name, factor in factors.items()}


def _too_large_for_all(shares: Shares, days: float) -> set[str]:
    """Return the domains whose check exceeds both `ordinary` and every watcher's share."""
    large, affordable = set[str](), set[str]()
    for user, by_domain in shares.demands.items():
        names = {name for name, demand in by_domain.items() if demand.cost > shares.ordinary}
        if names:
            large |= names
            affordable |= names - shares.domain_shares(user, days, shares.spare).too_large()
    return large - affordable


def _with_newest_page(demands: _Demands, domains: Collection[str]) -> _Demands:
    """Return the demands if checks of `domains` read only the newest page, for one search."""
    return _with_costs(demands, dict.fromkeys(domains, 1))


def _with_costs(demands: _Demands, costs: Mapping[str, int]) -> _Demands:
    return {
        user: {
            name: replace(demand, cost=costs[name]) if name in costs else demand
            for name, demand in by_domain.items()
        }
        for user, by_domain in demands.items()
    }


def _round_up(searches: float) -> int:
    return ceil(searches - _EPSILON)


def read_billed_stretch(connection: Connection, user_id: int) -> float:
    """Return the factor by which the plan slows a user's name searches; 1 without a plan."""
    keys = {"user": str(user_id), "names": watch_key(user_id, NAME_SEARCHES)}
    return connection.scalar(_SELECT_NAME_STRETCH, keys) or 1.0
