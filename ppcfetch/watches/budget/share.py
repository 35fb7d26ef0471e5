"""Divide the requests available for automatic checks of domains fairly among users.

Each user gets an equal *share*, and what one user does not need goes to the others. A user who
needs more has their check intervals multiplied by a *stretch factor*: needing 800 requests with a
share of 400 turns one day into two. `debts` applies this to the ad archive's rate limit (its
*pace*), and `plan_share` to a provider's plan of paid searches.
"""

import json
from collections.abc import Collection, Mapping
from datetime import timedelta
from math import ceil, inf
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.archive.pace import Pace
from ppcfetch.checks.permits.hourly_limit import background_searches_per_day
from ppcfetch.infrastructure.database.facts import read_fact, write_fact, write_fact_if_changed
from ppcfetch.infrastructure.database.sql import run_sql

DAY = timedelta(days=1)
MEAN_JITTER_FACTOR = 1.125
"""The mean factor by which jitter (0 to 25%) lengthens a check interval."""
WATCH_PACE_FRACTION = 0.25
"""The watches' fraction of the rate limit. More could slow look-ups or get the site blocked."""
_MAX_STRETCH = 365.0


# `facts` is a key-value table. The factors are JSON such as {"7": 2, "7 oak.example": 4}.
_FACTORS_SQL = t"(SELECT CAST(value AS jsonb) FROM facts WHERE name = 'stretch')"


def total_daily_share(pace: Pace) -> float:
    """Return the daily requests for all watches; with a provider, for lists and alerts too."""
    daily_limit: float = pace.per_day or inf
    if pace.per_second:
        daily_limit = min(pace.per_second * DAY.total_seconds(), daily_limit)
    if not pace.quota:
        return WATCH_PACE_FRACTION * daily_limit

    # A provider limits both the searches of a billing period and those of an hour.
    by_plan = pace.quota.automatic_per_day
    by_hourly_limit = background_searches_per_day(pace.quota)
    return min(by_plan, by_hourly_limit, daily_limit)


def stretch_factors[Key](demands: Mapping[Key, float], share: float) -> Mapping[Key, float]:
    """Return the stretch factor of each demand that exceeds its fair part of the total `share`."""
    factors = {}
    for key, part in divide_fairly(demands, share).items():
        if demands[key] > part:
            factor = demands[key] / part if part else inf
            factors[key] = round_stretch(factor)
    return factors


def round_stretch(factor: float) -> float:
    """Round a factor up to a multiple of 0.25, from 1 to 365, so that intervals seldom change."""
    return max(ceil(min(factor, _MAX_STRETCH) * 4) / 4, 1)


def divide_fairly[Key](
    demands: Mapping[Key, float], total: float, weights: Mapping[Key, float] | None = None
) -> dict[Key, float]:
    """Divide a total equally or by `weights`, giving no key more than its demand.

    For example, demands of 10, 80 and 200 get 10, 45 and 45 of a total of 100.
    """
    weight_of = weights or dict.fromkeys(demands, 1.0)
    weight_left = sum(weight_of[key] for key in demands)
    parts = {}
    for key in sorted(demands, key=lambda key: demands[key] / weight_of[key]):
        parts[key] = min(demands[key], total * weight_of[key] / weight_left, total)
        total -= parts[key]
        weight_left -= weight_of[key]
    return parts


def divide_remaining(
    left: float, needs: Mapping[int, float], used: Mapping[int, float]
) -> dict[int, float]:
    """Divide the requests `left` by user ID, evening out totals that include those already `used`.

    No user gets more than they need. A user who has already exceeded the even total gets nothing.
    For example, two users with large needs who have used 10 and 30 get 40 and 20 of the last 60.
    """
    spent = {user: used.get(user, 0) for user in needs}
    # Drop the users who have spent more than their part, and divide again until none has.
    while True:
        totals = {user: needs[user] + spent[user] for user in spent}
        parts = divide_fairly(totals, left + sum(spent.values()))
        eligible = {user: spent[user] for user in spent if spent[user] <= parts[user]}
        if len(eligible) == len(spent):
            return {user: parts.get(user, 0) - spent.get(user, 0) for user in needs}
        spent = eligible


def store_stretches(
    connection: Connection,
    by_user: Mapping[int, float],
    by_domain: Mapping[tuple[int, str], float] | None = None,
) -> None:
    """Store the stretch factors, from which `watches.due` and pages compute intervals.

    `by_domain` overrides the factors `by_user` for a user's slower domains.
    """
    factors = {str(user_id): factor for user_id, factor in by_user.items()}
    factors |= {watch_key(*watch): factor for watch, factor in (by_domain or {}).items()}
    encoded = json.dumps(factors, sort_keys=True)
    if encoded != (read_fact(connection, "stretch") or "{}"):
        write_fact(connection, "stretch", encoded)


def stretch_factor_sql(user_id: Template, every: Template, domain: Template = t"NULL") -> Template:
    """Return SQL for a stored stretch factor, or 1 if none applies. The arguments are SQL too.

    `every` is a list's or alert's interval, or null for a watch.
    """
    # Without a provider, and so without a quota, only watches are stretched.
    may_be_stretched = t"{every} IS NULL OR EXISTS (SELECT FROM quota)"
    factor_of_domain = t"{_FACTORS_SQL} ->> ({user_id} || ' ' || {domain})"
    factor_of_user = t"{_FACTORS_SQL} ->> CAST({user_id} AS text)"
    factor = t"CAST(coalesce({factor_of_domain}, {factor_of_user}) AS float8)"
    return t"coalesce(CASE WHEN {may_be_stretched} THEN {factor} END, 1)"


def record_deferred_users(
    connection: Connection, user_ids: Collection[int], per_day: int | None
) -> None:
    """Store which users have used their share for now, and the scheduler's daily allowance."""
    deferred = {"people": sorted(set(user_ids)), "per_day": per_day}
    write_fact_if_changed(connection, "held back", json.dumps(deferred))


def read_daily_allowance(connection: Connection) -> int | None:
    """Return the daily requests per user that the scheduler last allowed; None if unlimited."""
    query = t"""
        SELECT CAST(CAST(value AS jsonb) ->> 'per_day' AS int) FROM facts WHERE name = 'held back'
    """
    per_day: int | None = run_sql(connection, query).scalar()
    return per_day


def watch_key(user_id: int, domain: str) -> str:
    """Return the key of one user's domain in a JSON object, such as the stored stretches."""
    return f"{user_id} {domain}"
