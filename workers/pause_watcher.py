"""Whether a worker's pool may work, as an operator last said.

A thread of its own asks twice a second, since a blocking read may last longer than a pause may
take to begin.
"""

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

    def database_problem(self, patience: timedelta) -> str:
        """Return why no poll has succeeded for so long, or an empty text; any thread may ask."""
        if monotonic() - self._answered_at <= patience.total_seconds():
            return ""
        return self._error or "the database gave no answer"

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
        self._answered = True

    def watch(self, stopping: Signal, every: timedelta) -> None:
        """Poll until asked to stop; the body of a daemon thread."""
        self.poll()
        while not stopping.wait(every.total_seconds()):
            self.poll()
