"""The worker thread that wakes jobs that are waiting for the archive's rate limit."""

from collections.abc import Callable
from datetime import timedelta

import structlog

from ppcfetch.errors import Unavailable
from workers.threads import Signal

WAKE_RETRY_DELAY = timedelta(seconds=1)


def run_wake_loop(
    wake_next: Callable[[], timedelta | None], *, woken: Signal, idle: timedelta
) -> None:
    """Run `wake_next` forever; it wakes the jobs that may send a request now.

    Between calls, wait for the delay that it returns, or for `idle` if it returns None. `woken`
    ends the wait when another job starts waiting. Every worker serves both pools, so the queue
    moves while any worker is alive.
    """
    while True:
        woken.clear()
        try:
            delay = wake_next()
        except Unavailable as error:
            structlog.get_logger().warning("admission.failed", error=str(error))
            delay = WAKE_RETRY_DELAY
        woken.wait((idle if delay is None else delay).total_seconds())
