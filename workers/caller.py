"""Call the jobs that wait for the rate limit when their turn comes; a thread of its own."""

from collections.abc import Callable
from datetime import timedelta

import structlog

from ppcfetch.errors import Unavailable
from workers.threads import Signal

AFTER_FAILURE = timedelta(seconds=1)


def call_in_turn(
    call_next: Callable[[], timedelta | None], *, woken: Signal, idle: timedelta
) -> None:
    """Look when a permit comes free or a job joins the line, and after `idle` at the latest.

    Every worker does this for both pools, so the line moves while any of them is alive.
    """
    while True:
        woken.clear()
        try:
            wait = call_next()
        except Unavailable as silent:
            structlog.get_logger().warning("admission.failed", error=str(silent))
            wait = AFTER_FAILURE
        woken.wait((idle if wait is None else wait).total_seconds())
