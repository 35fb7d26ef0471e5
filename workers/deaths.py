"""End the leases of processes that have died, so that their jobs need not wait for a lease."""

from collections.abc import Sequence

import structlog

from ppcfetch.queue.lease import Absence, Delivery
from ppcfetch.queue.worker_ports import WorkerPorts

GRACE_SECONDS = 1.0
"""How long a process must stay absent. A worker with jobs asks the database twice a second, so one
that has only lost its connections is back by then. The first look of a new worker does not
wait: a successor has already kept the jobs waiting while it started."""


class DeathWatch:
    """Remembers since when the holders of jobs have been absent; only one thread may use it."""

    def __init__(self, ports: WorkerPorts) -> None:
        self._presence = ports.presence
        self._clock = ports.clock
        self._looks = 0
        self._since: dict[Absence, float] = {}
        self._earlier: dict[Absence, float] = {}

    def begin_look(self) -> None:
        """Forget every absence that the last look did not see."""
        self._earlier, self._since = self._since, {}
        self._looks += 1

    def abandoned(self, deliveries: Sequence[Delivery]) -> list[Delivery]:
        """Expire the leases of dead processes, and return the deliveries that those still hold.

        A delivery that a living worker has claimed stays there, although its row names the dead
        holder until the job is leased again. Raises: DatabaseUnavailable.
        """
        job_ids = [delivery.job_id for delivery in deliveries if delivery.job_id is not None]
        if self._presence is None or not job_ids:
            return []
        asked = self._clock.monotonic()
        absences = self._presence.absences(job_ids)
        now = self._clock.monotonic()
        self._since |= {absence: self._earlier.get(absence, now) for absence in absences}
        is_first_look = self._looks == 1
        dead = [
            absence
            for absence in absences
            if is_first_look or absence.is_expired or asked - self._since[absence] >= GRACE_SECONDS
        ]
        if unexpired := [absence for absence in dead if not absence.is_expired]:
            self._presence.expire(unexpired)
            structlog.get_logger().info(
                "worker.absent",
                holders=sorted({absence.consumer for absence in unexpired}),
                jobs=[absence.job_id for absence in unexpired],
            )
        left = {(absence.job_id, absence.consumer) for absence in dead}
        return [held for held in deliveries if (held.job_id, held.token.consumer) in left]
