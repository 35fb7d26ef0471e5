"""Poll the database to learn whether an operator has paused this worker's pool.

A separate thread polls twice a second, because the main loop's blocking reads would delay a pause
too long. An idle worker has nothing to pause, so it polls rarely, and once more before it takes a
job. The polls also show whether the database is reachable.
"""

from collections.abc import Callable
from datetime import timedelta
from time import monotonic

import structlog

from ppcfetch.errors import Unavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pauses
from workers.threads import Signal


class PauseWatcher:
    """Keeps the event `paused` set while the pool is paused, and until a poll first succeeds."""

    def __init__(self, pauses: Pauses, *, pool: Pool, paused: Signal) -> None:
        """Begin paused, so that a worker started during a pause takes nothing."""
        self.paused = paused
        self.paused.set()
        self._pauses = pauses
        self._pool = pool
        self._has_polled = False
        self._last_success_at = monotonic()
        self._error = ""
        self._skipped_polls = 0

    def database_problem(self, timeout: timedelta) -> str:
        """Return the error if no poll has succeeded within `timeout`, else "". Thread-safe."""
        if monotonic() - self._last_success_at <= timeout.total_seconds():
            return ""
        return self._error or "the database gave no answer"

    def has_last_poll_failed(self) -> bool:
        """Return whether the last poll failed. Thread-safe."""
        return bool(self._error)

    def poll(self) -> None:
        """Update `paused` from the database; on failure, keep the last known state."""
        try:
            pause = self._pauses.pause_of(self._pool)
        except Unavailable as error:
            self._error = str(error)
            return
        self._last_success_at = monotonic()
        self._error = ""
        log = structlog.get_logger().bind(pool=str(self._pool))
        # Before the first poll, `paused` is set only as a precaution.
        was_paused = self._has_polled and self.paused.is_set()
        if pause is None:
            if was_paused:
                log.info("pool.resumed")
            self.paused.clear()
        elif not was_paused:
            log.info("pool.paused", by=pause.by, reason=pause.reason)
            self.paused.set()
        self._has_polled = True
        self._skipped_polls = 0

    def is_paused(self) -> bool:
        """Return whether the pool is paused, polling first if any polls were skipped."""
        if self._skipped_polls:
            self.poll()
        return self.paused.is_set()

    def watch(
        self,
        stopping: Signal,
        interval: timedelta,
        *,
        is_idle: Callable[[], bool] = lambda: False,
        idle_interval: timedelta = timedelta(0),
    ) -> None:
        """Poll every `interval` until `stopping` is set, or every `idle_interval` while idle."""
        self.poll()
        while not stopping.wait(interval.total_seconds()):
            may_skip = is_idle() and not self.paused.is_set() and not self._error
            since_last_poll = (self._skipped_polls + 1) * interval
            if may_skip and since_last_poll < idle_interval:
                self._skipped_polls += 1
            else:
                self.poll()
