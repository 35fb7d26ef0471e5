"""Repeat a step while PostgreSQL is only slow or locked, as on a busy machine."""

import time
from collections.abc import Callable
from datetime import timedelta

from psycopg import errors
from sqlalchemy import exc

from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.database import WAITING
from ppcfetch.infrastructure.database.connection import NoAnswer
from ppcfetch.words import duration

_BACKOFF_SECONDS = 1.0
_SIGNS_OF_LOAD = (
    NoAnswer,
    errors.ConnectionTimeout,
    errors.DeadlockDetected,
    errors.IdleInTransactionSessionTimeout,
    errors.LockNotAvailable,
    errors.QueryCanceled,
    exc.TimeoutError,
)


def retry_while_busy(
    step: Callable[[], object], *, patience: timedelta, say: Callable[[str], None]
) -> None:
    """Run a step that is safe to repeat, and repeat the step after a timeout or a deadlock.

    Other errors, such as a wrong password or a full disk, are raised at once.
    Raises: DatabaseUnavailable with the last cause, when the patience has run out.
    """
    deadline = time.monotonic() + patience.total_seconds()
    while True:
        try:
            step()
        except DatabaseUnavailable as error:
            if not _is_from_load(error):
                raise
            if time.monotonic() >= deadline:
                raise DatabaseUnavailable(
                    f"the database was still slow or locked after {duration(patience)}: {error}"
                ) from error
            say(f"{WAITING}, for up to {duration(patience)} in all. The cause: {error}")
            time.sleep(_BACKOFF_SECONDS)
        else:
            return


def _is_from_load(error: BaseException | None) -> bool:
    while error is not None and not isinstance(error, _SIGNS_OF_LOAD):
        error = error.__cause__ or error.__context__
    return error is not None
