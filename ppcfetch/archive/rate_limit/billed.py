"""The rate limiter for paid providers, which sends nothing while their plan allows no search."""

from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta

import structlog

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.postgres.quota import (
    QuotaPause,
    read_quota,
    record_poll_error,
    record_provider_account,
    record_provider_refusal,
    reserve_account_poll,
)
from ppcfetch.archive.rate_limit.polite import DATABASE_DOWN_DELAY, PoliteRateLimiter
from ppcfetch.archive.rate_limit.shared import ZERO_DELAY
from ppcfetch.archive.sources.source import ProviderAccount
from ppcfetch.errors import (
    AgreementNeeded,
    AllowanceUsed,
    DatabaseUnavailable,
    HourlyLimitReached,
    KeyRefused,
    NoPermit,
    PpcFetchError,
    ProviderRefused,
    Retryable,
    WaitReason,
)
from ppcfetch.infrastructure.database.engine import Engine, translate_db_errors
from ppcfetch.pool import Pool

_RETRY_DELAY = timedelta(minutes=1)
"""The quota is rechecked this often, since searches may resume at any time, say after a payment."""


class BilledRateLimiter(PoliteRateLimiter):
    """A thread-safe `RateLimiter` that grants permits only while the provider's quota allows."""

    def acquire(self, pool: Pool) -> Permit | timedelta:
        """Return a permit, or how long to wait. `billing.meter` counts the search."""
        try:
            with translate_db_errors(), self._database.connect() as connection:
                quota = read_quota(connection)
        except DatabaseUnavailable:
            return DATABASE_DOWN_DELAY
        if quota is None or quota.hold():  # Searches are paused, say because the plan is used up.
            return _RETRY_DELAY
        return super().acquire(pool)

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Report a failed call. A provider's refusal causes no cooldown; the job queues again."""
        is_rate_limited = isinstance(error, NoPermit) or error.reason is WaitReason.RATE_LIMIT
        if is_rate_limited or isinstance(error, AgreementNeeded | AllowanceUsed):
            return None  # our own limits say nothing about the connection
        if not isinstance(error, ProviderRefused):
            return super().failed(permit, error)
        self.succeeded(permit)  # The provider has responded, so the connection works.
        with suppress(DatabaseUnavailable):
            _record_refusal(self._database, error)
        return ZERO_DELAY


def update_quota(
    database: Engine, read_account: Callable[[], ProviderAccount], *, force: bool = False
) -> None:
    """Poll the provider's account, which is a free request, unless a worker did so recently.

    Raises: DatabaseUnavailable, and the errors of `read_account` other than a refusal.
    """
    with translate_db_errors(), database.begin() as connection:
        if not reserve_account_poll(connection, force=force):
            return
    try:
        account = read_account()
    except ProviderRefused as refusal:
        _record_refusal(database, refusal)
        return
    except PpcFetchError as error:  # `doctor` and the alarm quote it.
        with translate_db_errors(), database.begin() as connection:
            record_poll_error(connection, str(error))
        raise
    with translate_db_errors(), database.begin() as connection:
        record_provider_account(connection, account)


def _record_refusal(database: Engine, refusal: ProviderRefused) -> None:
    pause = QuotaPause.USED_UP
    if isinstance(refusal, KeyRefused):
        pause = QuotaPause.KEY
    elif isinstance(refusal, HourlyLimitReached):
        pause = QuotaPause.HOURLY
    structlog.get_logger().warning("provider.refused", reason=pause.value)
    with translate_db_errors(), database.begin() as connection:
        record_provider_refusal(connection, pause, refusal.retry_after)
