"""The worker thread that refills the Redis streams with waiting jobs.

Only a few jobs per pool are kept ready in the stream; see `ppcfetch.queue.postgres.admission`.
"""

from collections import deque
from collections.abc import Iterable

import structlog

from ppcfetch.errors import Unavailable
from ppcfetch.queue.sweep import admit_and_publish
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.threads import Signal

IDLE_DELAY_SECONDS = 0.05
"""The delay after a poll that admitted nothing, so that many short jobs share the next poll."""


class Admitter:
    """Admits waiting jobs after others were leased or ended. Wake-ups are merged into one poll."""

    def __init__(self, ports: WorkerPorts, *, woken: Signal) -> None:
        self._store = ports.sweep_store
        self._publisher = ports.publisher
        self._clock = ports.clock
        self._woken = woken
        self._requeued: deque[int] = deque()

    def wake(self, requeued_ids: Iterable[int] = ()) -> None:
        """Request a poll. `requeued_ids` are jobs that may need a new message."""
        self._requeued.extend(requeued_ids)
        self._woken.set()

    def run(self) -> None:
        """Poll after each wake-up, forever."""
        while True:
            self._woken.wait()
            self._woken.clear()
            if not self.poll():
                self._clock.sleep(IDLE_DELAY_SECONDS)

    def poll(self) -> int:
        """Admit and publish jobs; return how many. After a failure, the next sweep catches up."""
        # Pop the IDs singly, because other threads may be appending more.
        job_ids = [self._requeued.popleft() for _ in range(len(self._requeued))]
        try:
            return admit_and_publish(
                store=self._store, publisher=self._publisher, requeued_ids=job_ids
            )
        except Unavailable as error:
            structlog.get_logger().warning("admission.failed", error=str(error))
            return 0
