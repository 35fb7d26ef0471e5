"""Detect dead workers and expire their leases early, so that their jobs are recovered quickly.

A worker is dead if, for `GRACE_SECONDS`, it has neither a database session nor a sign of life (a
short-lived Redis key). `Receiver` calls this in each scan ("look") of the pending messages.
"""

from collections.abc import Sequence

import structlog

from ppcfetch.queue.lease import Delivery, SessionlessLease
from ppcfetch.queue.liveness import FirstLook, find_dead
from ppcfetch.queue.worker_ports import WorkerPorts

GRACE_SECONDS = 1.0
"""How long a process must look dead. A worker with jobs calls each server at least twice a second,
so one that has only lost its connections is back by then."""


class DeathWatch:
    """Tracks how long the holders of leases have seemed dead. Not thread-safe."""

    def __init__(self, ports: WorkerPorts) -> None:
        self.is_in_doubt = False
        """In this scan, a worker had no session but a sign of life, which may soon expire."""
        self.needs_second_look = False
        """In this scan, a worker seemed dead, but not yet for long enough."""
        self._presence = ports.presence
        self._signs = ports.signs_of_life
        self._clock = ports.clock
        self._absent_since: dict[SessionlessLease, float] = {}
        self._last_scan: dict[SessionlessLease, float] = {}

    def begin_look(self) -> None:
        """Start a new scan, keeping only the absences that the previous scan saw."""
        self._last_scan, self._absent_since = self._absent_since, {}
        self.is_in_doubt = self.needs_second_look = False

    def continue_from(self, look: FirstLook) -> None:
        """Count a look that this process took during its start as the latest scan."""
        self._absent_since = dict.fromkeys(look.leases, look.ended_at)
        self.needs_second_look = True

    def abandoned(self, deliveries: Sequence[Delivery]) -> list[Delivery]:
        """Expire the leases of dead workers, and return the deliveries that they still hold.

        A delivery that a live worker has taken over is not returned, although the job's row names
        the dead worker until the job is leased again. Raises: DatabaseUnavailable.
        """
        job_ids = [delivery.job_id for delivery in deliveries if delivery.job_id is not None]
        if self._presence is None or self._signs is None or not job_ids:
            return []
        queried_at = self._clock.monotonic()
        # An absence is a lease whose worker has no database session. Redis may show that it lives.
        absences = self._presence.absences(job_ids)
        without_session = {absence.process_key for absence in absences if not absence.is_expired}
        alive = without_session - find_dead(without_session, self._signs)
        self.is_in_doubt |= bool(alive)
        absences = [absence for absence in absences if absence.process_key not in alive]
        # The other workers are dead once they have been absent in every scan of the grace period.
        now = self._clock.monotonic()
        self._absent_since |= {absence: self._last_scan.get(absence, now) for absence in absences}
        dead = [
            absence
            for absence in absences
            if absence.is_expired or queried_at - self._absent_since[absence] >= GRACE_SECONDS
        ]
        self.needs_second_look |= len(dead) < len(absences)
        if unexpired := [absence for absence in dead if not absence.is_expired]:
            self._presence.expire(unexpired)
            structlog.get_logger().info(
                "worker.absent",
                holders=sorted({absence.consumer for absence in unexpired}),
                jobs=[absence.job_id for absence in unexpired],
            )
        dead_leases = {(absence.job_id, absence.consumer) for absence in dead}
        return [
            entry for entry in deliveries if (entry.job_id, entry.token.consumer) in dead_leases
        ]
