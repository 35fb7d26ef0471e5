"""Keep scheduled checks of watched domains within their part of the ad archive's rate limit.

Say all watches together may send 2,000 requests a day, which is their `daily_share`. Two things
keep them to that:

- If the watches need 3,000 a day, `update_stretches` lengthens the heaviest users' intervals.
- If many checks are due at once, as after an outage, `Debts` lets only a few into the job queue.

Neither applies if the operator has fixed the watch interval. If a provider bills the searches,
`selection` takes their place and reuses only `read_recent_requests`.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import timedelta
from math import inf
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.checks.lifecycle.check import IN_THE_FUTURE
from ppcfetch.followed import WANTED_DOMAINS_SQL
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.check_plan import DueDomain
from ppcfetch.watches.budget.share import (
    DAY,
    divide_fairly,
    store_stretches,
    stretch_factors,
)

BURST_PERIOD = timedelta(minutes=10)
"""The allowed burst: this much time's worth of the share may be requested in advance."""
_MAX_LARGE_DEBTS = 10
"""When this many users have a large debt, all users wait, to keep the queue short."""


class Debts:
    """A leaky bucket per user: each request adds to the user's debt, which time pays off.

    With a share of 1,440 requests a day, one request is paid off each minute, split equally among
    the debtors. Checks may start while the debts add up to less than 10 minutes' worth, or 10
    requests. A debt of 20 or more is *large*: it is left out of that sum, and delays only its user.
    """

    def __init__(
        self, connection: Connection, daily_share: float, burst: timedelta = BURST_PERIOD
    ) -> None:
        """Replay the last day's requests. Up to `burst`'s worth of the share may be used early."""
        self._burst_limit = daily_share * (burst / DAY)
        # A debt is large if it exceeds the burst limit by another `BURST_PERIOD` of the share.
        self._large_debt = self._burst_limit + max(daily_share * (BURST_PERIOD / DAY), 1)
        self._requests_today = Counter[int]()
        self._debts: dict[int, float] = {}

        rows = read_recent_requests(connection)
        minutes_ago = rows[0].minutes_ago if rows else 0
        for row in rows:
            self._pay_off(daily_share, minutes=minutes_ago - row.minutes_ago)
            self._charge(row.asked_by, row.requests)
            minutes_ago = row.minutes_ago
        self._pay_off(daily_share, minutes=minutes_ago)

    @property
    def large_debtors(self) -> list[int]:
        """The IDs of users who must first pay off a large debt, while other users continue."""
        return [user for user, debt in self._debts.items() if debt >= self._large_debt]

    @property
    def debtors(self) -> list[int]:
        """The IDs of users whose next check may have to wait until debts are paid off."""
        if self._has_capacity():
            return self.large_debtors
        return list(self._debts)  # No check may start, so everybody with a debt waits.

    def choose(self, due: Sequence[DueDomain]) -> list[DueDomain]:
        """Select and charge the checks that may start now, the last day's lightest user first."""
        # A check with no `requests` is already queued for another user, so it is free.
        selected = [check for check in due if not check.plan.requests]
        waiting = [check for check in due if check.plan.requests]
        while self._has_capacity():
            blocked_users = self.large_debtors
            allowed = [check for check in waiting if check.user_id not in blocked_users]
            if not allowed:
                break
            next_check = min(allowed, key=lambda check: self._requests_today[check.user_id])
            waiting.remove(next_check)
            selected.append(next_check)
            self._charge(next_check.user_id, next_check.plan.requests)
        return selected

    def _charge(self, user: int, requests: int) -> None:
        self._requests_today[user] += requests
        self._debts[user] = self._debts.get(user, 0) + requests

    def _pay_off(self, daily_share: float, minutes: int) -> None:
        if not minutes:
            return
        paid = divide_fairly(self._debts, daily_share * (timedelta(minutes=minutes) / DAY))
        unpaid = {user: debt - paid[user] for user, debt in self._debts.items()}
        self._debts = {user: debt for user, debt in unpaid.items() if debt > 0}

    def _has_capacity(self) -> bool:
        small_debts = sum(debt for debt in self._debts.values() if debt < self._large_debt)
        return small_debts < self._burst_limit and len(self.large_debtors) < _MAX_LARGE_DEBTS


def read_recent_requests(connection: Connection) -> Sequence[Row[Any]]:
    """Return the last day's requests that count against the share, oldest first.

    One row has the `requests` of one user (`asked_by`) in one minute (`minutes_ago`).
    """
    # If the schedule has continued somebody else's check, the watcher does not pay for the pages
    # read until then. Such a check started before it was requested, and its job records the pages.
    inherited_pages = t"""coalesce(
        CASE WHEN started_at < asked_at AND promoted_by IS DISTINCT FROM asked_by THEN (
            SELECT CAST(task #>> '{{resumed,pages}}' AS bigint) FROM jobs WHERE jobs.id = job_id
        ) END,
        0
    )"""
    # A check without ads costs one more request, which verifies that the archive is working.
    verifying_request = t"CAST(found = 0 AND state = 'done' AS int)"
    finished_checks = t"""
        SELECT asked_by, finished_at AS at,
            greatest(pages, 1) + {verifying_request} - {inherited_pages} AS requests
        FROM fetches
        WHERE state <> 'active'
            AND finished_at > now() - interval '1 day'
            AND is_paced  -- The check uses the share.
            AND NOT (finished_at {IN_THE_FUTURE})
    """

    # A check is *progressing* unless it has had an error, or waits for a provider's plan. It counts
    # with its full expected cost. Any other counts only what it has used, so it delays nobody.
    expected_requests = t"(SELECT previous_requests FROM check_sizes WHERE domain = running.domain)"
    active_checks = t"""
        SELECT asked_by,
            CASE WHEN is_progressing THEN now() ELSE asked_at END AS at,
            greatest(running.pages, CASE WHEN is_progressing THEN {expected_requests} ELSE 1 END)
                - {inherited_pages} AS requests
        FROM fetches running
        JOIN jobs ON jobs.id = running.job_id
        CROSS JOIN LATERAL (
            SELECT attempts = 0 AND NOT (due_at > now() AND EXISTS (SELECT FROM quota))
        ) progress (is_progressing)
        WHERE running.state = 'active' AND is_paced
    """

    requests_by_minute = t"""
        WITH spent AS ({finished_checks} UNION ALL {active_checks})
        SELECT asked_by,
            CAST(sum(requests) AS bigint) AS requests,
            CAST(greatest(floor(extract(epoch FROM now() - at) / 60), 0) AS int) AS minutes_ago
        FROM spent
        GROUP BY asked_by, minutes_ago
        ORDER BY minutes_ago DESC
    """
    return run_sql(connection, requests_by_minute).all()


def update_stretches(
    connection: Connection, watch_interval: timedelta | None, daily_share: float
) -> None:
    """Store the factor by which each user's watch interval must grow to fit the share."""
    factors: Mapping[int, float] = {}
    if watch_interval and daily_share < inf:
        demands = _read_demands(connection, watch_interval)
        factors = stretch_factors(demands, daily_share * (watch_interval / DAY))
    store_stretches(connection, factors)


def _read_demands(connection: Connection, watch_interval: timedelta) -> dict[int, float]:
    """Return by user ID the requests that it takes to check all of the user's watches once."""
    # `wanted.every` is the interval of a scheduled list or a brand alert, and null for a watch.
    watched_domains = t"""
        SELECT array_agg(DISTINCT user_id) FILTER (WHERE wanted.every IS NULL) AS watchers,
            coalesce(
                (SELECT previous_requests FROM check_sizes WHERE domain = wanted.domain), 1
            ) AS requests
        FROM ({WANTED_DOMAINS_SQL}) wanted
        GROUP BY domain
        -- Watchers pay nothing if a list or an alert has the domain checked at least as often.
        HAVING min(wanted.every) IS NULL OR min(wanted.every) > {watch_interval}
    """
    # A domain's watchers split its cost.
    demands = t"""
        SELECT user_id, sum(CAST(requests AS float8) / cardinality(watchers)) AS requests
        FROM ({watched_domains}) watched, unnest(watchers) AS user_id
        GROUP BY user_id
    """
    return {row.user_id: row.requests for row in run_sql(connection, demands)}
