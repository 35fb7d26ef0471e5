"""End the leases of processes that have died, so that their jobs need not wait for a lease."""

from collections.abc import Sequence

import structlog

from ppcfetch.queue.lease import Absence, Delivery
from ppcfetch.queue.liveness import find_dead
from ppcfetch.queue.worker_ports import WorkerPorts

GRACE_SECONDS = 1.0
"""How long a process must look dead. A worker with jobs calls each server at least twice a second,
so one that has only lost its connections is back by then."""


class DeathWatch:
    """Remembers since when the holders of jobs have been absent; only one thread may use it."""

    def __init__(self, ports: WorkerPorts) -> None:
        self.is_in_doubt = False
        """In this look a holder had no session but a sign of life, which may be about to expire."""
        self.needs_second_look = False
        """In this look a holder seemed dead, but not yet for long enough."""
        self._presence = ports.presence
        self._signs = ports.signs_of_life
        self._clock = ports.clock
        self._since: dict[Absence, float] = {}
        self._earlier: dict[Absence, float] = {}

    def begin_look(self) -> None:
        """Forget every absence that the last look did not see."""
        self._earlier, self._since = self._since, {}
        self.is_in_doubt = self.needs_second_look = False

    def abandoned(self, deliveries: Sequence[Delivery]) -> list[Delivery]:
        """Expire the leases of dead processes, and return the deliveries that those still hold.

        A delivery that a living worker has claimed stays there, although its row names the dead
        holder until the job is leased again. Raises: DatabaseUnavailable.
        """
        job_ids = [delivery.job_id for delivery in deliveries if delivery.job_id is not None]
        if self._presence is None or self._signs is None or not job_ids:
            return []
        asked = self._clock.monotonic()
        absences = self._presence.absences(job_ids)
        without_session = {absence.process_key for absence in absences if not absence.is_expired}
        alive = without_session - find_dead(without_session, self._signs)
        self.is_in_doubt |= bool(alive)
        absences = [absence for absence in absences if absence.process_key not in alive]
        now = self._clock.monotonic()
        self._since |= {absence: self._earlier.get(absence, now) for absence in absences}
        dead = [
            absence
            for absence in absences
            if absence.is_expired or asked - self._since[absence] >= GRACE_SECONDS
        ]
        self.needs_second_look |= len(dead) < len(absences)
        if unexpired := [absence for absence in dead if not absence.is_expired]:
            self._presence.expire(unexpired)
            structlog.get_logger().info(
                "worker.absent",
                holders=sorted({absence.consumer for absence in unexpired}),
                jobs=[absence.job_id for absence in unexpired],
            )
        left = {(absence.job_id, absence.consumer) for absence in dead}
        return [held for held in deliveries if (held.job_id, held.token.consumer) in left]
