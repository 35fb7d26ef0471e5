"""Retry an operation while PostgreSQL is merely slow or locked, as on a busy machine."""

import time
from collections.abc import Callable
from datetime import timedelta

from psycopg import errors
from sqlalchemy import exc

from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.formatting import duration
from ppcfetch.infrastructure.database import DB_WAIT_MESSAGE
from ppcfetch.infrastructure.database.connection import NoAnswer

_BACKOFF_SECONDS = 1.0
_OVERLOAD_ERRORS = (
    NoAnswer,
    errors.ConnectionTimeout,
    errors.DeadlockDetected,
    errors.IdleInTransactionSessionTimeout,
    errors.LockNotAvailable,
    errors.QueryCanceled,
    exc.TimeoutError,
)


def retry_while_busy(
    step: Callable[[], object], *, timeout: timedelta, say: Callable[[str], None]
) -> None:
    """Run an idempotent `step`, retrying after timeouts and deadlocks. `say` reports each retry.

    Other errors, such as a wrong password or a full disk, are raised immediately.
    Raises: DatabaseUnavailable with the last cause, once `timeout` has elapsed.
    """
    deadline = time.monotonic() + timeout.total_seconds()
    while True:
        try:
            step()
        except DatabaseUnavailable as error:
            if not _is_caused_by_overload(error):
                raise
            if time.monotonic() >= deadline:
                raise DatabaseUnavailable(
                    f"the database was still slow or locked after {duration(timeout)}: {error}"
                ) from error
            say(f"{DB_WAIT_MESSAGE}, for up to {duration(timeout)} in all. The cause: {error}")
            time.sleep(_BACKOFF_SECONDS)
        else:
            return


def _is_caused_by_overload(error: BaseException | None) -> bool:
    while error is not None and not isinstance(error, _OVERLOAD_ERRORS):
        error = error.__cause__ or error.__context__
    return error is not None
