"""Adds long cooldowns and a daily request budget to the Redis rate limiter for the ad archive.

When the archive blocks an egress (a proxy, or the direct connection), the egress cools down. One
trial request then tests whether the block is over.

Cooldowns and the budget are stored in PostgreSQL and checked for each request that Redis allows, so
they survive a restart or the loss of Redis's data.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import timedelta
from math import inf

import structlog

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.pace import PaceLimits, RequestKind
from ppcfetch.archive.postgres.blocks import (
    BlockStatus,
    claim_trial,
    lift_block,
    read_block_statuses,
    record_block,
)
from ppcfetch.archive.postgres.outages import end_outage, record_outage
from ppcfetch.archive.postgres.request_count import count_request, database_time, next_midnight
from ppcfetch.archive.rate_limit.shared import (
    MAX_REASON_LENGTH,
    ZERO_DELAY,
    RedisRateLimiter,
    is_refusal,
)
from ppcfetch.errors import ArchiveBlocked, ArchiveUnreadable, DatabaseUnavailable, Retryable
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.engine import Connection, Engine, translate_db_errors
from ppcfetch.pool import Pool

DATABASE_DOWN_DELAY = timedelta(seconds=2)
"""The retry delay while the database is down. No request is sent without checking the limits."""
_BUDGET_RECHECK_SECONDS = 300.0
"""An exhausted budget is cached for this long before the database is queried again."""
_END_OUTAGE_INTERVAL_SECONDS = 2.0
"""Successes delete the stored outage at most this often, since any process may have recorded an
outage. Deleting more often is needless, because no cooldown is shorter."""


class PoliteRateLimiter:
    """A thread-safe `RateLimiter` for one kind of request: searches, pictures or scripts."""

    def __init__(
        self,
        redis_limiter: RedisRateLimiter,
        database: Engine,
        request_kind: RequestKind,
        limits: PaceLimits,
        *,
        clock: Clock,
    ) -> None:
        self._redis_limiter = redis_limiter
        self._database = database
        self._request_kind = request_kind
        self._limits = limits
        self._clock = clock
        self._first_cooldown = limits.first_rest  # None turns long cooldowns off.
        self._outage_ended_at = -inf
        self._egresses_on_trial: set[str] = set()
        self._exhausted_budgets: dict[Pool, tuple[float, float]] = {}
        """For each pool: (when its budget was found exhausted, seconds from then until reset)."""

    def acquire(self, pool: Pool) -> Permit | timedelta:
        """Count a call and return its permit, or return how long to wait."""
        if not (self._first_cooldown or self._limits.per_day or self._limits.is_billed):
            return self._redis_limiter.acquire(pool)
        cached_wait = self._cached_budget_wait(pool)
        if cached_wait is not None:
            return cached_wait
        while True:
            permit = self._redis_limiter.acquire(pool)
            if not isinstance(permit, Permit):
                return permit
            try:
                block, budget_wait = self._check_blocks_and_budget(permit.egress, pool)
            except DatabaseUnavailable:
                return DATABASE_DOWN_DELAY
            if budget_wait:
                self._exhausted_budgets[pool] = self._clock.monotonic(), budget_wait.total_seconds()
                return budget_wait
            # If Redis picked an egress that is still blocked, restore its cooldown and try another.
            if self._first_cooldown:
                self._redis_limiter.apply_block(permit.egress, block)
            if not block.cooldown:
                return permit

    def succeeded(self, permit: Permit) -> None:
        """Report a successful call, which ends any outage and, after a trial, lifts the block."""
        if self.is_on_trial(permit.egress):
            self._egresses_on_trial.discard(permit.egress)
            with suppress(DatabaseUnavailable), self._transaction() as connection:
                lift_block(connection, permit.egress, of_previews=self._request_kind.is_preview)
        self._redis_limiter.succeeded(permit)
        now = self._clock.monotonic()
        if now - self._outage_ended_at >= _END_OUTAGE_INTERVAL_SECONDS:
            self._outage_ended_at = now
            with suppress(DatabaseUnavailable), self._transaction() as connection:
                end_outage(connection, self._request_kind)

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Report a failure. Return the wait for a free egress, or None if this one stays usable."""
        self._egresses_on_trial.discard(permit.egress)
        if self._first_cooldown is None or not is_refusal(error):
            return self._back_off(permit, error)
        egress, reason = permit.egress, str(error)[:MAX_REASON_LENGTH]
        retry_after = error.retry_after or ZERO_DELAY
        block = self._store_block(egress, reason, self._first_cooldown, retry_after)
        seconds = round(block.cooldown.total_seconds())
        structlog.get_logger().warning(
            "egress.blocked",
            egress=egress,
            lane=self._request_kind,
            rest_seconds=seconds,
            reason=reason,
        )
        self._redis_limiter.apply_block(egress, replace(block, reason=reason))
        blocked = ArchiveBlocked(reason, retry_after=block.cooldown)
        return self._redis_limiter.failed(permit, blocked)

    def suspect(self, permit: Permit, error: ArchiveUnreadable) -> None:
        """Cool down an egress that gave an unparsable response, unless it is the only egress."""
        self._redis_limiter.suspect(permit, error)

    def charge(self, egress: str) -> None:
        """Count a follow-up request that was sent without a permit, delaying later requests."""
        self._redis_limiter.charge(egress)
        if self._limits.per_day:
            with suppress(DatabaseUnavailable), self._transaction() as connection:
                count_request(connection, database_time(connection))

    def is_on_trial(self, egress: str) -> bool:
        """Return whether this process is sending the egress's trial request."""
        return egress in self._egresses_on_trial

    def _cached_budget_wait(self, pool: Pool) -> timedelta | None:
        """Return the time until the budget resets, if it was recently found to be exhausted."""
        if pool not in self._exhausted_budgets:
            return None
        checked_at, seconds_to_reset = self._exhausted_budgets[pool]
        age = self._clock.monotonic() - checked_at
        is_fresh = age < min(seconds_to_reset, _BUDGET_RECHECK_SECONDS)
        return timedelta(seconds=seconds_to_reset - age) if is_fresh else None

    def _store_block(
        self, egress: str, reason: str, first_cooldown: timedelta, retry_after: timedelta
    ) -> BlockStatus:
        """Record a block in the database, and return the resulting cooldown and slowdown."""
        of_previews = self._request_kind.is_preview
        # The fallback if the database is down: the first cooldown, then half the rate.
        block = BlockStatus(max(first_cooldown, retry_after), rate_fraction=0.5)
        with suppress(DatabaseUnavailable), self._transaction() as connection:
            record_block(
                connection,
                egress,
                of_previews=of_previews,
                first_cooldown=first_cooldown,
                retry_after=retry_after,
                reason=reason,
            )
            now = database_time(connection)
            block = read_block_statuses(connection, now, of_previews=of_previews)[egress]
        return block

    def _back_off(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Apply the ordinary short backoff, and record an outage if no egress remains usable."""
        if cooldown := self._redis_limiter.failed(permit, error):
            self._outage_ended_at = -inf
            with suppress(DatabaseUnavailable), self._transaction() as connection:
                record_outage(connection, self._request_kind, error, cooldown)
        return cooldown

    def _check_blocks_and_budget(self, egress: str, pool: Pool) -> tuple[BlockStatus, timedelta]:
        """Return the egress's block status, and the wait for the daily budget (zero if none).

        The request is counted, and any trial reserved, only if the request may be sent now.
        """
        limits, of_previews = self._limits, self._request_kind.is_preview
        trial_timeout = self._redis_limiter.trial_timeout
        with translate_db_errors(), self._database.connect() as connection:
            now = database_time(connection)
            block = BlockStatus()
            if self._first_cooldown:
                statuses = read_block_statuses(connection, now, of_previews=of_previews)
                block = statuses.get(egress, block)
            if block.cooldown:
                return block, ZERO_DELAY
            # If another call is already testing the egress, wait as if it were cooling down.
            if block.needs_trial and not claim_trial(
                connection, egress, of_previews=of_previews, timeout=trial_timeout
            ):
                return replace(block, cooldown=trial_timeout, needs_trial=False), ZERO_DELAY
            daily_limit = limits.allowance(self._request_kind, pool)
            if limits.per_day and not count_request(connection, now, daily_limit):
                return block, next_midnight(now) - now
            # Each early return above rolls back, which also releases a claimed trial.
            connection.commit()
        if block.needs_trial:
            self._egresses_on_trial.add(egress)
        return block, ZERO_DELAY

    @contextmanager
    def _transaction(self) -> Iterator[Connection]:
        with translate_db_errors(), self._database.begin() as connection:
            yield connection
