"""The rate limit of a provider: its account sets the pace, and how many searches are left."""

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

_RETRY = timedelta(minutes=1)
"""A hold can end at any time, such as after a payment."""


class BilledRateLimiter(PoliteRateLimiter):
    """The protocol `RateLimiter` for the searches of a provider; threads can share it."""

    def acquire(self, pool: Pool) -> Permit | timedelta:
        """Return a permit, or how long to wait. `permits.meter` counts the search."""
        try:
            with translated(), self._database.connect() as connection:
                quota = read_quota(connection)
        except DatabaseUnavailable:
            return WITHOUT_DATABASE
        return _RETRY if quota is None or quota.hold() else super().acquire(pool)

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Report a failed call. A refusal is no block: its job asks again, and waits in line."""
        if isinstance(error, NeedsConsent | AllowanceUsed):
            return None  # the meter's limits say nothing about the egress
        if not isinstance(error, ProviderRefused):
            return super().failed(permit, error)
        self.succeeded(permit)
        with suppress(DatabaseUnavailable):
            _note(self._database, error)
        return NO_TIME


def update_quota(database: Engine, read: Callable[[], Account], *, force: bool = False) -> None:
    """Read the provider's account if no worker has lately; that is free.

    Raises: DatabaseUnavailable, and the errors of `read` other than a refusal.
    """
    with translated(), database.begin() as connection:
        if not claim_reading(connection, force=force):
            return
    try:
        account = read()
    except ProviderRefused as refusal:
        _note(database, refusal)
        return
    with translated(), database.begin() as connection:
        note_account(connection, account)


def _note(database: Engine, refusal: ProviderRefused) -> None:
    hold = Hold.USED_UP
    if isinstance(refusal, KeyRefused):
        hold = Hold.KEY
    elif isinstance(refusal, HourlyLimitReached):
        hold = Hold.HOURLY
    structlog.get_logger().warning("provider.refused", reason=hold.value)
    with translated(), database.begin() as connection:
        note_refusal(connection, hold, refusal.retry_after)
