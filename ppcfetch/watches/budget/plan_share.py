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
from functools import partial
from itertools import groupby
from math import ceil, inf

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import DEFAULT_SEARCH_CEILING, Pace, read_default_ceiling
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.lifecycle.fetch import FetchState, WalkScope
from ppcfetch.checks.lifecycle.postgres.budget import checks_left
from ppcfetch.checks.lifecycle.postgres.spending import PAYER_LIMIT_CODES, read_sizes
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
from ppcfetch.watches.budget.turns import ChecksInProgress, SweepBudget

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

# One row per user with large scheduled checks in progress: the ID, the searches that they may still
# use, and whether one is a first check that has had no error and waits at no spending limit.
_SELECT_LARGE_CHECKS = text("""
SELECT asked_by, CAST(sum(max_searches - searches) AS bigint), bool_or(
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
    under_way: Mapping[int, ChecksInProgress] = field(default_factory=dict)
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
        needs = {user: needs.get(user, 0) for user in {*needs, *used}}
        reserves = {user: (reserved or {}).get(user, 0) for user in needs}
        committed = {user: used.get(user, 0) + reserves[user] for user in needs}
        free = max(left - sum(reserves.values()), 0)
        granted = divide_remaining(free, needs, committed)
        equal = divide_remaining(free, dict.fromkeys(needs, inf), committed)
        spare = max(free - sum(granted.values()), 0)
        totals = {user: reserves[user] + granted[user] + spare / len(granted) for user in needs}
        assured = {user: reserves[user] + equal[user] for user in needs}
        return cls(totals, spare, assured, used=used, needs=needs, reserved=reserves)

    @property
    def used_up(self) -> list[int]:
        """The IDs of the users who have no search left."""
        return [user for user, searches in self.left.items() if not _round_up(searches)]

    def choose(
        self,
        connection: Connection,
        read_due: Callable[..., list[DueDomain]],
        reach: WalkScope,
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
        # Read the due domains, except those that their user's budget defers in this round.
        deferred = {user: budget.held_back for user, budget in budgets.items()}
        record_deferred_users(connection, [*self.used_up, *filter(deferred.get, deferred)], per_day)
        deferred_keys = [
            watch_key(user, name) for user, names in deferred.items() for name in names
        ]
        read = partial(read_due, waiting=deferred_keys) if deferred_keys else read_due
        due = [*stopped, *read(without=self.used_up)]
        if not due:
            return due
        sizes = read_sizes(connection, {check.domain.name for check in due})
        spare = self.spare - connection.execute(_SUM_FULL_CHECK_PAGES_LEFT).scalar_one()
        # A check with no `requests` is already queued for another user, so it is free.
        queued = {check.domain: check for check in due if not check.requests}
        selected: dict[DomainName, DueDomain] = {}
        # Start at most one agreed first check per user.
        agreed = defaultdict[int, list[DueDomain]](list)
        for check in stopped:
            if check.may_continue and sizes[check.domain.name].checked_at is None:
                agreed[check.user_id].append(check)
        for user in filter(budgets.get, agreed):
            check_budget = CheckBudget(
                spare, allowance=checks_left(connection, user, per_day), per_day=per_day
            )
            candidates = [check for check in agreed[user] if check.domain not in selected]
            shares = self.for_first_check(user, days_left)
            if first := budgets[user].start_first_check(candidates, sizes, shares, check_budget):
                selected[first.domain], spare = first, spare - first.requests
        # Fit the repeated checks. Any cost above a domain's usual check uses up spare searches.
        for check in due:
            user, name = check.user_id, check.domain.name
            if not check.requests or check.domain in selected or user not in budgets:
                continue
            allowance = checks_left(connection, user, per_day) if check.stopped else None
            check_budget, fit = (
                CheckBudget(spare, self.left[user], allowance, per_day),
                budgets[user].fit,
            )
            if fitted := fit(
                check, sizes[name], reach, check_budget, is_too_large=name in self.too_large
            ):
                spare -= max(fitted.requests - sizes[name].short_requests, 0)
                selected[check.domain] = fitted
        return list((queued | selected).values())

    def of_domains(self, person: int, days_left: float, spare: float) -> DomainShares:
        """Return a user's `DomainShares`, assuming that the user gets all `spare` searches."""
        without_spare = self.left[person] - self.spare / len(self.left)
        limit = max(without_spare + max(spare, 0), self.assured.get(person, 0))
        demands = self.demands.get(person, {})
        renewed = self.renewed if demands else None
        monthly = renewed.of_domains(person, PERIOD_DAYS, renewed.spare).searches if renewed else 0
        has_agreed = any(demand.had_first_check for demand in demands.values())
        return DomainShares(
            demands, limit, days_left, self.ordinary, max(monthly, limit), has_agreed
        )

    def for_first_check(self, person: int, days_left: float) -> DomainShares:
        """Return a user's `DomainShares` with all searches not assured or reserved to others."""
        limit = self.most_for(person)
        monthly = self.renewed.most_for(person) if self.renewed else 0
        return replace(
            self.of_domains(person, days_left, 0), searches=limit, whole=max(monthly, limit)
        )

    def most_for(self, person: int) -> float:
        """Return the searches that a user would get with unlimited demand."""
        remaining, needs = sum(self.left.values()), {**self.needs, person: inf}
        return self.divide(remaining, needs, self.used, self.reserved).left[person] + _EPSILON

    def _read_budgets(self, connection: Connection, days_left: float) -> dict[int, SweepBudget]:
        spent = Counter[int]()
        for row in connection.execute(SELECT_RECENT_REQUESTS):
            spent[row.asked_by] += row.requests if timedelta(minutes=row.minutes_ago) < DAY else 0
        return {
            user: SweepBudget(
                self.of_domains(user, days_left, self.spare),
                self.under_way.get(user, ChecksInProgress()),
                per_day=(self.left[user] + self.spare) / days_left,
                spent_today=spent[user],
            )
            for user in self.left.keys() - self.used_up
        }


def read_shares(connection: Connection, demands: _Demands, pace: Pace, quota: Quota) -> Shares:
    """Return each user's share of a provider's plan, given everybody's demands."""
    days, ordinary = quota.days_left, read_default_ceiling(connection)
    period = {"began": quota.began_at, "now": quota.now}
    used = {row[0]: row[1] for row in connection.execute(_SUM_USED_SEARCHES, period)}
    rows = connection.execute(
        _SELECT_LARGE_CHECKS, {"ordinary": ordinary, "limits": PAYER_LIMIT_CODES}
    )
    under_way = {user: ChecksInProgress(*fields) for user, *fields in rows}
    remaining = total_daily_share(pace) * days

    def divide_for(demands: _Demands) -> Shares:
        renewed = Shares.divide(quota.automatic_per_month, _needs(demands, PERIOD_DAYS), {})
        divided = Shares.divide(remaining, _needs(demands, days), used)
        return replace(divided, demands=demands, ordinary=ordinary, renewed=renewed)

    # Find the domains that no watcher can afford, then divide again with those at one page each.
    too_large = _too_large_for_all(divide_for(demands), days)
    shares = divide_for(_with_newest_page(demands, too_large))
    attempts = read_attempts(connection)
    shares = replace(shares, too_large=too_large, under_way=under_way, attempts=attempts)
    reserved, regular_costs = _reserve_first_checks(shares, days, read_daily_allowance(connection))
    if regular_costs and shares.renewed:
        # A first check that waits for the renewal must fit beside the domains read by then.
        later = _with_costs(demands, regular_costs)
        later = _with_newest_page(later, _too_large_for_all(divide_for(later), days))
        shares = replace(shares, renewed=replace(shares.renewed, needs=_needs(later, PERIOD_DAYS)))
    # Divide a last time, now with the searches for first checks.
    needs = dict(shares.needs)
    for user in under_way.keys() & needs.keys():
        if under_way[user].has_first_check:  # It may need more than its price.
            needs[user] += max(under_way[user].searches - reserved.get(user, 0), 0)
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
    # Running first checks come first. `rest.now` is the estimated cost of finishing a check.
    reserved, payers = defaultdict[int, float](float), dict[str, int]()
    for attempt in attempts:
        running = shares.under_way.get(attempt.user_id, ChecksInProgress())
        if attempt.state is FetchState.ACTIVE and running.has_first_check:
            free = sum(shares.left.values()) - sum(reserved.values())
            reserved[attempt.user_id] += min(attempt.check.rest.now, running.searches, free)
            payers[attempt.check.domain.name] = attempt.user_id
    # Then go through the agreements, oldest first, skipping domains that another user pays for.
    costs = defaultdict[int, dict[str, RemainingSearches]](dict)
    for user, group in groupby(attempts, lambda attempt: attempt.user_id):
        agreed = costs[user] | {attempt.check.domain.name: attempt.check.rest for attempt in group}
        costs[user] = {name: agreed[name] for name in agreed if payers.get(name) in {user, None}}
        before = replace(shares, reserved=reserved).for_first_check(user, days)
        starts, after = forecast_first_checks(before, costs[user], per_day)
        reserved[user] = max(reserved[user], before.searches - after.searches)
        payers |= {name: user for name, start in starts.items() if start is Start.NOW}
    return dict(reserved), {name: costs[user][name].regular for name, user in payers.items()}


def update_plan_shares(connection: Connection, every: timedelta | None, pace: Pace) -> Shares:
    """Compute and store users' shares, and the factors that stretch their check intervals."""
    if (quota := pace.quota) is None:
        return Shares({}, inf)
    shares = read_shares(connection, read_domain_demands(connection, every, quota), pace, quota)
    user_factors, slower = dict[int, float](), dict[tuple[int, str], float]()
    for user in shares.demands:
        user_shares = shares.of_domains(user, quota.days_left, shares.spare)
        factors = user_shares.stretch_by_domain()
        if not _round_up(shares.left[user]):  # A watch that is usually on time has then stopped.
            usual = user_shares.renewed.stretch_by_domain()
            factors = {name: factor if usual[name] > 1 else 1 for name, factor in factors.items()}
        # Store the lowest factor for the user, and an override for each slower domain.
        lowest = min(factors.values())
        user_factors |= {user: lowest} if lowest > 1 else {}
        slower |= {(user, name): factor for name, factor in factors.items() if factor > lowest}
    limits = {
        user: shares.used.get(user, 0) + _round_up(unspent) for user, unspent in shares.left.items()
    }
    store_stretches(connection, user_factors, slower)
    connection.execute(_STORE_SHARES, {"shares": json.dumps(limits, sort_keys=True)})
    return shares


def _too_large_for_all(shares: Shares, days: float) -> set[str]:
    """Return the domains whose check exceeds both `ordinary` and every watcher's share."""
    large, affordable = set[str](), set[str]()
    for user, by_domain in shares.demands.items():
        if names := {name for name, demand in by_domain.items() if demand.cost > shares.ordinary}:
            large |= names
            affordable |= names - shares.of_domains(user, days, shares.spare).too_large()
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
