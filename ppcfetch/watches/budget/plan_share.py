"""Divide a provider's plan of paid searches among users' watches, lists and brand alerts.

Each user is guaranteed what their checks need, up to an equal part of the billing period's
automatic searches, and may use what others leave: of 800, users who need 100 and 900 get 100 and
700. Searches that nobody needs are *spare*. A domain's first check reads all its ads; if the user
has agreed to it and it can start, its cost is reserved, oldest agreement first.

The scheduler calls this in every round, and `checks.permits.meter` enforces the shares.
"""

import json
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from itertools import groupby
from math import ceil, inf

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import DEFAULT_SEARCH_CEILING, Pace, read_default_ceiling
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.lifecycle.check import CheckDepth, CheckState
from ppcfetch.checks.lifecycle.postgres.budget import checks_left
from ppcfetch.checks.lifecycle.postgres.spending import PAYER_LIMIT_CODES, read_sizes
from ppcfetch.checks.lifecycle.price import DomainSize
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.watches.budget.attempts import AgreedAttempt, read_attempts
from ppcfetch.watches.budget.debts import SELECT_RECENT_REQUESTS
from ppcfetch.watches.budget.demands import NAME_SEARCHES, read_domain_demands
from ppcfetch.watches.budget.domain_shares import PERIOD_DAYS, Demand, DomainShares
from ppcfetch.watches.budget.first_checks import RemainingSearches, Start, forecast_first_checks
from ppcfetch.watches.budget.fitting import CheckBudget
from ppcfetch.watches.budget.share import (
    DAY,
    DueDomain,
    divide_remaining,
    read_daily_allowance,
    record_deferred_users,
    store_stretches,
    total_daily_share,
    watch_key,
)
from ppcfetch.watches.budget.sweep_budget import ChecksInProgress, SweepBudget

_EPSILON = 1e-6

_Demands = Mapping[int, Mapping[str, Demand]]

_STORE_SHARES = text("""
INSERT INTO facts (name, value) VALUES ('shares', :shares)
ON CONFLICT (name) DO UPDATE SET value = excluded.value WHERE facts.value <> excluded.value
""")

_SUM_USED_SEARCHES = text("""
SELECT user_id, sum(searches) FROM spending
WHERE purpose = 'automatic' AND user_id IS NOT NULL AND sent_at BETWEEN :began AND :now
GROUP BY user_id
""")

# The pages, of 100 ads each, that running scheduled checks of whole domains have yet to read. A job
# with a `payer` is charged to that payer instead of a share.
_SUM_FULL_CHECK_PAGES_LEFT = text("""
SELECT CAST(coalesce(sum(greatest(sizes.ads / 100 - jobs.pages, 0)), 0) AS bigint)
FROM fetches JOIN jobs ON jobs.id = job_id
JOIN check_sizes sizes ON sizes.domain = fetches.domain
WHERE fetches.state = 'active' AND reason = 'schedule' AND fetches.kind = 'full'
    AND payer IS NULL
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
    """The searches that each user would still get if all users needed as many as possible."""
    demands: _Demands = field(default_factory=dict)
    ordinary: int = DEFAULT_SEARCH_CEILING
    """The most searches that a check may use without consent."""
    renewed: "Shares | None" = None
    """The shares of a whole period."""
    too_large: Collection[str] = ()
    """The domains that get only their newest page, because they fit into no watcher's share."""
    in_progress: Mapping[int, ChecksInProgress] = field(default_factory=dict)
    used: Mapping[int, int] = field(default_factory=dict)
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
    ) -> "Shares":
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

    def choose(
        self,
        connection: Connection,
        read_due: Callable[..., list[DueDomain]],
        depth: CheckDepth,
        days_left: float,
        *,
        stopped: Sequence[DueDomain] = (),
        per_day: int | None = None,
    ) -> list[DueDomain]:
        """Return the checks that start or continue now: agreed first checks, then repeated ones.

        `stopped` has each stopped check once for everybody who wants its domain now, and `per_day`
        is each user's daily allowance.
        """
        budgets = self._read_budgets(connection, days_left)
        due = [*stopped, *self._read_undeferred(connection, read_due, budgets, per_day)]
        if not due:
            return []
        sizes = read_sizes(connection, {check.domain.name for check in due})
        spare = self.spare - connection.execute(_SUM_FULL_CHECK_PAGES_LEFT).scalar_one()
        selected: dict[DomainName, DueDomain] = {}

        # Start at most one agreed first check per user.
        for user, agreed in _agreed_first_checks(stopped, sizes).items():
            if user not in budgets:
                continue
            allowance = checks_left(connection, user, per_day)
            first_check = budgets[user].start_first_check(
                [check for check in agreed if check.domain not in selected],
                sizes,
                self.for_first_check(user, days_left),
                CheckBudget(spare, allowance=allowance, per_day=per_day),
            )
            if first_check:
                selected[first_check.domain] = first_check
                spare -= first_check.requests

        # Fit the repeated checks. Any cost above a domain's usual check uses up spare searches.
        for check in due:
            user, name = check.user_id, check.domain.name
            if not check.requests or check.domain in selected or user not in budgets:
                continue
            allowance = checks_left(connection, user, per_day) if check.stopped else None
            check_budget = CheckBudget(spare, self.left[user], allowance, per_day)
            fitted = budgets[user].fit(
                check, sizes[name], depth, check_budget, is_too_large=name in self.too_large
            )
            if fitted:
                selected[check.domain] = fitted
                spare -= max(fitted.requests - sizes[name].short_requests, 0)

        # A check with no `requests` is already queued for another user, so it is free.
        queued = {check.domain: check for check in due if not check.requests}
        return list((queued | selected).values())

    def domain_shares(self, user_id: int, days_left: float, spare: float) -> DomainShares:
        """Return a user's `DomainShares`, assuming that the user gets all `spare` searches."""
        without_spare = self.left[user_id] - self.spare / len(self.left)
        limit = max(without_spare + max(spare, 0), self.assured.get(user_id, 0))
        demands = self.demands.get(user_id, {})
        period_limit = 0.0
        if self.renewed and demands:
            period_limit = self.renewed.domain_shares(
                user_id, PERIOD_DAYS, self.renewed.spare
            ).searches
        has_agreed = any(demand.had_first_check for demand in demands.values())
        return DomainShares(
            demands, limit, days_left, self.ordinary, max(period_limit, limit), has_agreed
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

    def _read_budgets(self, connection: Connection, days_left: float) -> dict[int, SweepBudget]:
        spent_today = Counter[int]()
        for row in connection.execute(SELECT_RECENT_REQUESTS):
            if timedelta(minutes=row.minutes_ago) < DAY:
                spent_today[row.asked_by] += row.requests
        return {
            user: SweepBudget(
                self.domain_shares(user, days_left, self.spare),
                self.in_progress.get(user, ChecksInProgress()),
                per_day=(self.left[user] + self.spare) / days_left,
                spent_today=spent_today[user],
            )
            for user in self.left.keys() - self.used_up
        }

    def _read_undeferred(
        self,
        connection: Connection,
        read_due: Callable[..., list[DueDomain]],
        budgets: Mapping[int, SweepBudget],
        per_day: int | None,
    ) -> list[DueDomain]:
        """Record the users whose checks have to wait, and return the due checks that need not."""
        deferred = [(user, name) for user in budgets for name in budgets[user].deferred_domains]
        deferred_users = [user for user, _name in deferred]
        record_deferred_users(connection, [*self.used_up, *deferred_users], per_day)
        return read_due(without=self.used_up, waiting=[watch_key(*watch) for watch in deferred])


def _agreed_first_checks(
    stopped: Sequence[DueDomain], sizes: Mapping[str, DomainSize]
) -> dict[int, list[DueDomain]]:
    """Return the stopped first checks that may continue, by user ID."""
    by_user = defaultdict[int, list[DueDomain]](list)
    for check in stopped:
        if check.may_continue and sizes[check.domain.name].checked_at is None:
            by_user[check.user_id].append(check)
    return by_user


def read_shares(connection: Connection, demands: _Demands, pace: Pace, quota: Quota) -> Shares:
    """Return each user's share of a provider's plan, given everybody's demands."""
    days = quota.days_left
    ordinary = read_default_ceiling(connection)
    period = {"began": quota.began_at, "now": quota.now}
    used = {row[0]: row[1] for row in connection.execute(_SUM_USED_SEARCHES, period)}
    rows = connection.execute(
        _SELECT_LARGE_CHECKS, {"ordinary": ordinary, "limits": PAYER_LIMIT_CODES}
    )
    in_progress = {user: ChecksInProgress(*fields) for user, *fields in rows}
    remaining = total_daily_share(pace) * days

    def divide_for(demands: _Demands) -> Shares:
        renewed = Shares.divide(quota.automatic_per_month, _needs(demands, PERIOD_DAYS), {})
        divided = Shares.divide(remaining, _needs(demands, days), used)
        return replace(divided, demands=demands, ordinary=ordinary, renewed=renewed)

    # Find the domains that no watcher can afford, then divide again with those at one page each.
    too_large = _too_large_for_all(divide_for(demands), days)
    shares = divide_for(_with_newest_page(demands, too_large))
    attempts = read_attempts(connection)
    shares = replace(shares, too_large=too_large, in_progress=in_progress, attempts=attempts)

    reserved, regular_costs = _reserve_first_checks(shares, days, read_daily_allowance(connection))
    if regular_costs and shares.renewed:
        # A first check that waits for the renewal must fit beside the domains read by then.
        with_regular = _with_costs(demands, regular_costs)
        later = _with_newest_page(with_regular, _too_large_for_all(divide_for(with_regular), days))
        shares = replace(shares, renewed=replace(shares.renewed, needs=_needs(later, PERIOD_DAYS)))

    # Divide a last time, including first checks. A running one may need more than its reserve.
    needs = dict(shares.needs)
    for user, running in in_progress.items():
        if user in needs and running.has_first_check:
            needs[user] += max(running.searches - reserved.get(user, 0), 0)
    final = Shares.divide(remaining, needs, used, reserved)
    return replace(
        shares, left=final.left, spare=final.spare, assured=final.assured, reserved=reserved
    )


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
    payers: dict[str, int] = {}

    # Running first checks come first.
    for attempt in attempts:
        running = shares.in_progress.get(attempt.user_id, ChecksInProgress())
        if attempt.state is CheckState.ACTIVE and running.has_first_check:
            free = sum(shares.left.values()) - sum(reserved.values())
            reserved[attempt.user_id] += min(attempt.check.remaining.now, running.searches, free)
            payers[attempt.check.domain.name] = attempt.user_id

    # Then go through the agreements, oldest first, skipping domains that another user pays for.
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

    # Store the lowest factor for each user, and an override for each slower domain.
    user_factors: dict[int, float] = {}
    overrides: dict[tuple[int, str], float] = {}
    for user in shares.demands:
        factors = _stretch_factors(shares, user, quota.days_left)
        lowest = min(factors.values())
        if lowest > 1:
            user_factors[user] = lowest
        overrides |= {(user, name): factor for name, factor in factors.items() if factor > lowest}
    store_stretches(connection, user_factors, overrides)

    limits = {
        user: shares.used.get(user, 0) + _round_up(unspent) for user, unspent in shares.left.items()
    }
    connection.execute(_STORE_SHARES, {"shares": json.dumps(limits, sort_keys=True)})
    return shares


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
