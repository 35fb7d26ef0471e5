"""The rate limiter for paid providers, whose plan sets the rate and the number of searches left."""

from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta

import structlog

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.postgres.quota import (
    Hold,
    claim_reading,
    note_account,
    note_refusal,
    read_quota,
)
from ppcfetch.archive.rate_limit.polite import WITHOUT_DATABASE, PoliteRateLimiter
from ppcfetch.archive.rate_limit.shared import NO_TIME
from ppcfetch.archive.sources.source import Account
from ppcfetch.errors import (
    AllowanceUsed,
    DatabaseUnavailable,
    HourlyLimitReached,
    KeyRefused,
    NeedsConsent,
    ProviderRefused,
    Retryable,
)
from ppcfetch.infrastructure.database.engine import Engine, translated
from ppcfetch.pool import Pool

_RETRY_DELAY = timedelta(minutes=1)
"""The quota is rechecked this often, since searches may resume at any time, say after a payment."""


class BilledRateLimiter(PoliteRateLimiter):
    """A thread-safe `RateLimiter` that grants permits only while the provider's quota allows."""

    def acquire(self, pool: Pool) -> Permit | timedelta:
        """Return a permit, or how long to wait. `permits.meter` counts the search."""
        try:
            with translated(), self._database.connect() as connection:
                quota = read_quota(connection)
        except DatabaseUnavailable:
            return WITHOUT_DATABASE
        return _RETRY_DELAY if quota is None or quota.hold() else super().acquire(pool)

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Report a failed call. A provider's refusal causes no cooldown; the job queues again."""
        if isinstance(error, NeedsConsent | AllowanceUsed):
            return None  # our own spending limits say nothing about the connection
        if not isinstance(error, ProviderRefused):
            return super().failed(permit, error)
        self.succeeded(permit)
        with suppress(DatabaseUnavailable):
            _record_refusal(self._database, error)
        return NO_TIME


def update_quota(database: Engine, read: Callable[[], Account], *, force: bool = False) -> None:
    """Poll the provider's account with `read` (a free request), unless a worker did so recently.

    Raises: DatabaseUnavailable, and the errors of `read` other than a refusal.
    """
    with translated(), database.begin() as connection:
        if not claim_reading(connection, force=force):
            return
    try:
        account = read()
    except ProviderRefused as refusal:
        _record_refusal(database, refusal)
        return
    with translated(), database.begin() as connection:
        note_account(connection, account)


def _record_refusal(database: Engine, refusal: ProviderRefused) -> None:
    hold = Hold.USED_UP
    if isinstance(refusal, KeyRefused):
        hold = Hold.KEY
    elif isinstance(refusal, HourlyLimitReached):
        hold = Hold.HOURLY
    structlog.get_logger().warning("provider.refused", reason=hold.value)
    with translated(), database.begin() as connection:
        note_refusal(connection, hold, refusal.retry_after)
