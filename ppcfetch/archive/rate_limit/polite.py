"""Adds long cooldowns and a daily request budget to the Redis rate limiter for the ad archive.

Suppose that the archive answers one of two proxies with a captcha. That *egress* (a proxy, or the
direct connection) then gets a long *cooldown*, in which only the other proxy is used. Afterwards,
one *trial* request tests whether the block is over. Milder failures, such as timeouts, get only the
Redis limiter's short backoff. If those leave no egress usable, an *outage* is stored for the site's
pages to show.

Cooldowns and the budget are stored in PostgreSQL and checked for each request that Redis allows, so
they survive a restart or the loss of Redis's data.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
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
"""Any process may have stored an outage, so every process deletes it after a success, but at most
this often. No cooldown is shorter."""
_FALLBACK_RATE_FRACTION = 0.5
"""The rate after a block that could not be stored. It equals the rate after a first block."""


@dataclass(frozen=True, slots=True)
class _ExhaustedBudget:
    """A daily budget that was found to be used up. The time is on the monotonic clock."""

    found_at: float
    seconds_to_reset: float


@dataclass(frozen=True, slots=True)
class _Clearance:
    """What PostgreSQL says about a request. It may be sent if neither field makes it wait."""

    block: BlockStatus
    budget_wait: timedelta = ZERO_DELAY
    """The time until midnight, if the daily budget is used up."""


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
        self._has_long_cooldowns = bool(limits.first_rest)
        self._outage_ended_at = -inf
        self._egresses_on_trial: set[str] = set()
        self._exhausted_budgets: dict[Pool, _ExhaustedBudget] = {}

    def acquire(self, pool: Pool) -> Permit | timedelta:
        """Count a call and return its permit, or return how long to wait."""
        needs_database = self._has_long_cooldowns or self._limits.per_day or self._limits.is_billed
        if not needs_database:
            return self._redis_limiter.acquire(pool)

        cached_wait = self._cached_budget_wait(pool)
        if cached_wait is not None:
            return cached_wait

        try:
            return self._acquire_unblocked_egress(pool)
        except DatabaseUnavailable:
            return DATABASE_DOWN_DELAY

    def _acquire_unblocked_egress(self, pool: Pool) -> Permit | timedelta:
        """Ask Redis for permits until PostgreSQL agrees to one, or either says to wait."""
        while True:
            permit_or_wait = self._redis_limiter.acquire(pool)
            if not isinstance(permit_or_wait, Permit):
                return permit_or_wait
            permit = permit_or_wait

            clearance = self._clear_request(permit.egress, pool)
            if clearance.budget_wait:
                self._exhausted_budgets[pool] = _ExhaustedBudget(
                    self._clock.monotonic(), clearance.budget_wait.total_seconds()
                )
                return clearance.budget_wait

            # Redis may have forgotten a block. Once it is told, it picks another egress.
            if self._has_long_cooldowns:
                self._redis_limiter.apply_block(permit.egress, clearance.block)
            if not clearance.block.cooldown:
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
        first_cooldown = self._limits.first_rest
        if first_cooldown is None or not is_refusal(error):
            return self._back_off(permit, error)

        egress = permit.egress
        reason = str(error)[:MAX_REASON_LENGTH]
        retry_after = error.retry_after or ZERO_DELAY
        block = self._store_block(egress, reason, first_cooldown, retry_after)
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
        budget = self._exhausted_budgets.get(pool)
        if budget is None:
            return None
        age = self._clock.monotonic() - budget.found_at
        if age >= min(budget.seconds_to_reset, _BUDGET_RECHECK_SECONDS):
            return None
        return timedelta(seconds=budget.seconds_to_reset - age)

    def _store_block(
        self, egress: str, reason: str, first_cooldown: timedelta, retry_after: timedelta
    ) -> BlockStatus:
        """Record a block in the database, and return the resulting cooldown and slowdown."""
        of_previews = self._request_kind.is_preview
        # This status applies if the database is down.
        block = BlockStatus(max(first_cooldown, retry_after), _FALLBACK_RATE_FRACTION)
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
        wait = self._redis_limiter.failed(permit, error)
        if wait:
            self._outage_ended_at = -inf  # The next success must end this outage at once.
            with suppress(DatabaseUnavailable), self._transaction() as connection:
                record_outage(connection, self._request_kind, error, wait)
        return wait

    def _clear_request(self, egress: str, pool: Pool) -> _Clearance:
        """Test a request against the stored blocks and the daily budget.

        The transaction commits only if the request may be sent. Every earlier return rolls back, so
        that a request that must wait is not counted and does not keep the egress's trial.
        """
        of_previews = self._request_kind.is_preview
        with translate_db_errors(), self._database.connect() as connection:
            now = database_time(connection)
            block = BlockStatus()
            if self._has_long_cooldowns:
                statuses = read_block_statuses(connection, now, of_previews=of_previews)
                block = statuses.get(egress, block)
            if block.cooldown:
                return _Clearance(block)

            if block.needs_trial:
                timeout = self._redis_limiter.trial_timeout
                if not claim_trial(connection, egress, of_previews=of_previews, timeout=timeout):
                    # Another call is sending the trial. Avoid the egress until that has timed out.
                    return _Clearance(replace(block, cooldown=timeout, needs_trial=False))

            if self._limits.per_day:
                daily_limit = self._limits.allowance(self._request_kind, pool)
                if not count_request(connection, now, daily_limit):
                    return _Clearance(block, budget_wait=next_midnight(now) - now)

            connection.commit()

        if block.needs_trial:
            self._egresses_on_trial.add(egress)
        return _Clearance(block)

    @contextmanager
    def _transaction(self) -> Iterator[Connection]:
        with translate_db_errors(), self._database.begin() as connection:
            yield connection
