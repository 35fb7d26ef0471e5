"""The rate limit with a memory: long rests after blocks, and the daily budget.

Redis spaces the requests. Each one that it allows is then checked against PostgreSQL, so neither a
restart nor an emptied Redis ends a rest or refills the budget.
"""

from contextlib import suppress
from datetime import timedelta
from math import inf

import structlog

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.pace import Lane, Plan
from ppcfetch.archive.postgres.blocks import (
    Standing,
    claim_trial,
    lift_block,
    note_block,
    read_standings,
)
from ppcfetch.archive.postgres.outages import end_outage, note_outage
from ppcfetch.archive.postgres.request_count import count_request, database_time, next_midnight
from ppcfetch.archive.rate_limit.shared import (
    MAX_REASON_LENGTH,
    NO_TIME,
    RedisRateLimiter,
    is_refusal,
)
from ppcfetch.errors import ArchiveBlocked, ArchiveUnreadable, DatabaseUnavailable, Retryable
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.engine import Engine, translated
from ppcfetch.pool import Pool

WITHOUT_DATABASE = timedelta(seconds=2)
"""No request is sent while nobody can tell whether it is allowed."""
RECHECK_SECONDS = 300.0
"""How long a spent budget is believed without asking."""
_END_OUTAGE_EVERY_SECONDS = 2.0
"""Any process may have noted an outage, but no rest is shorter than this."""


class PoliteRateLimiter:
    """The protocol `RateLimiter` for one lane; threads can share it."""

    def __init__(
        self, spacing: RedisRateLimiter, database: Engine, lane: Lane, plan: Plan, *, clock: Clock
    ) -> None:
        self._spacing = spacing
        self._database = database
        self._lane = lane
        self._plan = plan
        self._clock = clock
        self._outage_ended_at = -inf
        self._trials: set[str] = set()
        self._spent: dict[Pool, tuple[float, float]] = {}
        """When the budget was found spent, and for how many seconds."""

    def acquire(self, pool: Pool) -> Permit | timedelta:
        """Count a call and return its permit, or return how long to wait."""
        if not (self._plan.first_rest or self._plan.per_day or self._plan.is_billed):
            return self._spacing.acquire(pool)
        if spent := self._spent.get(pool):
            age = self._clock.monotonic() - spent[0]
            if age < min(spent[1], RECHECK_SECONDS):
                return timedelta(seconds=spent[1] - age)
        while isinstance(permit := self._spacing.acquire(pool), Permit):
            try:
                standing, budget_wait = self._admit(permit.egress, pool)
            except DatabaseUnavailable:
                return WITHOUT_DATABASE
            if budget_wait:
                self._spent[pool] = self._clock.monotonic(), budget_wait.total_seconds()
                return budget_wait
            if self._plan.first_rest:
                self._spacing.impose(permit.egress, standing.rest, standing.factor, standing.reason)
            if not standing.rest:
                break
        return permit

    def succeeded(self, permit: Permit) -> None:
        """Report an answered call; after a rest, that ends the block or the outage."""
        if self.is_on_trial(permit.egress):
            self._trials.discard(permit.egress)
            with suppress(DatabaseUnavailable), translated(), self._database.begin() as connection:
                lift_block(connection, permit.egress, of_previews=self._lane.is_preview)
        self._spacing.succeeded(permit)
        if (now := self._clock.monotonic()) - self._outage_ended_at >= _END_OUTAGE_EVERY_SECONDS:
            self._outage_ended_at = now
            with suppress(DatabaseUnavailable), translated(), self._database.begin() as connection:
                end_outage(connection, self._lane)

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Report a failed call; if its egress rests, return the time until any egress is free."""
        self._trials.discard(permit.egress)
        first, egress, of_previews = self._plan.first_rest, permit.egress, self._lane.is_preview
        if first is None or not is_refusal(error):
            return self._back_off(permit, error)
        asked, reason = error.retry_after or NO_TIME, str(error)[:MAX_REASON_LENGTH]
        standing = Standing(max(first, asked), 0.5)
        with suppress(DatabaseUnavailable), translated(), self._database.begin() as connection:
            note_block(
                connection, egress, of_previews=of_previews, first=first, asked=asked, reason=reason
            )
            now = database_time(connection)
            standing = read_standings(connection, now, of_previews=of_previews)[egress]
        seconds = round(standing.rest.total_seconds())
        structlog.get_logger().warning(
            "egress.blocked", egress=egress, lane=self._lane, rest_seconds=seconds, reason=reason
        )
        self._spacing.impose(egress, standing.rest, standing.factor, reason)
        return self._spacing.failed(permit, ArchiveBlocked(reason, retry_after=standing.rest))

    def suspect(self, permit: Permit, error: ArchiveUnreadable) -> None:
        """Rest the egress of an unreadable answer, if there is another one to use."""
        self._spacing.suspect(permit, error)

    def charge(self, egress: str) -> None:
        """Count a request that had to follow another at once; the next ones wait for it."""
        self._spacing.charge(egress)
        if self._plan.per_day:
            with suppress(DatabaseUnavailable), translated(), self._database.begin() as connection:
                count_request(connection, database_time(connection))

    def is_on_trial(self, egress: str) -> bool:
        """Return whether this process is finding out if a block is over."""
        return egress in self._trials

    def _back_off(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Report a failure that is no block, and note an outage if no egress is left."""
        if rest := self._spacing.failed(permit, error):
            self._outage_ended_at = -inf
            with suppress(DatabaseUnavailable), translated(), self._database.begin() as connection:
                note_outage(connection, self._lane, error, rest)
        return rest

    def _admit(self, egress: str, pool: Pool) -> tuple[Standing, timedelta]:
        """Return how an egress stands, and how long the budget makes the request wait."""
        plan, of_previews, trial = self._plan, self._lane.is_preview, self._spacing.trial
        with translated(), self._database.connect() as connection:
            now = database_time(connection)
            known = (
                read_standings(connection, now, of_previews=of_previews) if plan.first_rest else {}
            )
            standing = known.get(egress, Standing())
            if standing.rest:
                return standing, NO_TIME
            if standing.needs_trial and not claim_trial(
                connection, egress, of_previews=of_previews, trial=trial
            ):
                return Standing(trial, standing.factor, reason=standing.reason), NO_TIME
            if plan.per_day and not count_request(
                connection, now, plan.allowance(self._lane, pool)
            ):
                return standing, next_midnight(now) - now
            connection.commit()
        if standing.needs_trial:
            self._trials.add(egress)
        return standing, NO_TIME
