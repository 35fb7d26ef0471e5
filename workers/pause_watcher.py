"""Whether a worker's pool may work, as an operator last said.

A thread of its own asks twice a second, since a blocking read may last longer than a pause may
take to begin. A worker without jobs has nothing to pause, so it asks rarely, and once more before
it takes a job.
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
    """Watches one pool: `paused` is set while it is paused, and before the first answer."""

    def __init__(self, pauses: Pauses, *, pool: Pool, paused: Signal) -> None:
        """Begin paused, so that a worker started during a pause takes nothing."""
        self.paused = paused
        self.paused.set()
        self._pauses = pauses
        self._pool = pool
        self._answered = False
        self._answered_at = monotonic()
        self._error = ""
        self._skipped = 0

    def database_problem(self, patience: timedelta) -> str:
        """Return why no poll has succeeded for so long, or an empty text; any thread may ask."""
        if monotonic() - self._answered_at <= patience.total_seconds():
            return ""
        return self._error or "the database gave no answer"

    def has_failed(self) -> bool:
        """Return whether the last poll got no answer; any thread may ask."""
        return bool(self._error)

    def poll(self) -> None:
        """Ask once; without an answer the last one still holds."""
        try:
            pause = self._pauses.pause_of(self._pool)
        except Unavailable as error:
            self._error = str(error)
            return
        self._answered_at, self._error = monotonic(), ""
        log = structlog.get_logger().bind(pool=str(self._pool))
        if pause is None:
            if self._answered and self.paused.is_set():
                log.info("pool.resumed")
            self.paused.clear()
        elif not (self._answered and self.paused.is_set()):
            log.info("pool.paused", by=pause.by, reason=pause.reason)
            self.paused.set()
        self._answered, self._skipped = True, 0

    def is_paused(self) -> bool:
        """Return whether the pool is paused, after asking again if polls have been skipped."""
        if self._skipped:
            self.poll()
        return self.paused.is_set()

    def watch(
        self,
        stopping: Signal,
        every: timedelta,
        *,
        is_idle: Callable[[], bool] = lambda: False,
        while_idle: timedelta = timedelta(0),
    ) -> None:
        """Poll until asked to stop, but only every `while_idle` without jobs; a thread's body."""
        self.poll()
        while not stopping.wait(every.total_seconds()):
            may_skip = is_idle() and not (self.paused.is_set() or self._error)
            if may_skip and (self._skipped + 1) * every < while_idle:
                self._skipped += 1
            else:
                self.poll()
