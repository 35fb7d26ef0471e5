"""Set paid searches aside for the first checks that users have agreed to pay for.

Ada has agreed to spend 60 searches on reading all ads of a large domain; see `agreements`. If that
check is running or can start now, `plan_share` reserves the 60 before it divides the other searches
among users. Running checks are served first, and then the oldest agreements.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.watches.budget.attempts import AgreedAttempt
from ppcfetch.watches.budget.first_checks import RemainingSearches, Start, forecast_first_checks
from ppcfetch.watches.budget.plan_division import Shares
from ppcfetch.watches.budget.sweep_budget import ChecksInProgress


@dataclass(slots=True)
class Reservations:
    """The searches set aside for first checks, and who pays for each of those checks."""

    searches_by_user: dict[int, float] = field(default_factory=dict)
    payer_by_domain: dict[str, int] = field(default_factory=dict)
    regular_cost_by_domain: dict[str, int] = field(default_factory=dict)
    """The searches of each later check, once the first is complete."""


def reserve_first_checks(shares: Shares, days: float, daily_allowance: int | None) -> Reservations:
    """Return the reservations for the `days` until the plan renews."""
    attempts = []
    for attempt in shares.attempts:
        is_watched = attempt.check.domain.name in shares.demands.get(attempt.user_id, ())
        if is_watched and not attempt.failure:
            attempts.append(attempt)

    reservations = _reserve_running_checks(shares, attempts)
    reserved = reservations.searches_by_user

    # If Ada agreed both before and after Bob, she comes up twice. Her costs accumulate, so her
    # second forecast covers all her agreements.
    costs_by_user = defaultdict[int, dict[str, RemainingSearches]](dict)
    for user, consecutive_attempts in groupby(attempts, lambda attempt: attempt.user_id):
        costs = costs_by_user[user]
        for attempt in consecutive_attempts:
            costs[attempt.check.domain.name] = attempt.check.remaining
        for name, payer in reservations.payer_by_domain.items():
            if payer != user:
                costs.pop(name, None)  # Another user already pays for this domain.

        with_reservations = replace(shares.this_period, reserved=reserved)
        before = replace(shares, this_period=with_reservations).for_first_check(user, days)
        starts, after = forecast_first_checks(before, costs, daily_allowance)
        reserved[user] = max(reserved.get(user, 0.0), before.searches - after.searches)
        for name, start in starts.items():
            if start is Start.NOW:
                reservations.payer_by_domain[name] = user

    for name, payer in reservations.payer_by_domain.items():
        reservations.regular_cost_by_domain[name] = costs_by_user[payer][name].regular
    return reservations


def _reserve_running_checks(shares: Shares, attempts: Sequence[AgreedAttempt]) -> Reservations:
    reserved = defaultdict[int, float](float)
    payer_by_domain = {}
    for attempt in attempts:
        running = shares.in_progress.get(attempt.user_id, ChecksInProgress())
        if attempt.state is CheckState.ACTIVE and running.has_first_check:
            unreserved = sum(shares.this_period.left.values()) - sum(reserved.values())
            needed = min(attempt.check.remaining.to_continue, running.searches)
            reserved[attempt.user_id] += min(needed, unreserved)
            payer_by_domain[attempt.check.domain.name] = attempt.user_id
    return Reservations(dict(reserved), payer_by_domain)
