"""Detect dead workers and expire their leases early, so that their jobs are recovered quickly.

A worker is dead if, for `GRACE_SECONDS`, it has neither a database session nor a sign of life (a
short-lived Redis key). `Receiver` calls this module in each scan of the pending messages.

An *absence* is a lease whose worker has no database session; see `Presence.absences`.
"""

from collections.abc import Sequence

import structlog

from ppcfetch.queue.lease import Delivery, SessionlessLease
from ppcfetch.queue.liveness import SignsOfLife, StartupScan, find_dead
from ppcfetch.queue.worker_ports import WorkerPorts

GRACE_SECONDS = 1.0
"""How long a process must look dead. A worker with jobs calls each server at least twice a second,
so one that has only lost its connections is back by then."""


class DeadWorkerDetector:
    """Tracks how long the holders of leases have seemed dead. Not thread-safe."""

    def __init__(self, ports: WorkerPorts) -> None:
        self.has_disconnected_worker = False
        """In this scan, a worker had no session but a sign of life, which may soon expire."""
        self.has_unconfirmed_death = False
        """In this scan, a worker seemed dead, but not yet for long enough."""
        self._presence = ports.presence
        self._signs = ports.signs_of_life
        self._clock = ports.clock
        # When each absence was first seen: for those of this scan, and those of the previous scan.
        self._absent_since: dict[SessionlessLease, float] = {}
        self._last_scan: dict[SessionlessLease, float] = {}

    def begin_scan(self) -> None:
        """Start a new scan, keeping only the absences that the previous scan saw."""
        self._last_scan, self._absent_since = self._absent_since, {}
        self.has_disconnected_worker = False
        self.has_unconfirmed_death = False

    def continue_from(self, startup_scan: StartupScan) -> None:
        """Count the scan that this process ran while it was starting as the latest scan."""
        self._absent_since = dict.fromkeys(startup_scan.leases, startup_scan.ended_at)
        self.has_unconfirmed_death = True

    def expire_dead_leases(self, deliveries: Sequence[Delivery]) -> list[Delivery]:
        """Expire the leases of dead workers, and return the deliveries that they still hold.

        A delivery that a live worker has taken over is not returned, although the job's row names
        the dead worker until the job is leased again. Raises: DatabaseUnavailable.
        """
        job_ids = [delivery.job_id for delivery in deliveries if delivery.job_id is not None]
        if self._presence is None or self._signs is None or not job_ids:
            return []
        queried_at = self._clock.monotonic()
        absences = self._presence.absences(job_ids)
        seemingly_dead = self._without_sign_of_life(absences, self._signs)
        dead = self._confirm_deaths(seemingly_dead, queried_at)

        unexpired = [absence for absence in dead if not absence.is_expired]
        if unexpired:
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

    def _without_sign_of_life(
        self, absences: Sequence[SessionlessLease], signs: SignsOfLife
    ) -> list[SessionlessLease]:
        """Leave out the absences of workers that have an unexpired lease and may still be alive."""
        without_session = {absence.process_key for absence in absences if not absence.is_expired}
        alive = without_session - find_dead(without_session, signs)
        if alive:
            self.has_disconnected_worker = True
        return [absence for absence in absences if absence.process_key not in alive]

    def _confirm_deaths(
        self, absences: Sequence[SessionlessLease], queried_at: float
    ) -> list[SessionlessLease]:
        """Return the absences that have expired, or were seen in every scan of the grace period."""
        now = self._clock.monotonic()
        confirmed = []
        for absence in absences:
            self._absent_since[absence] = self._last_scan.get(absence, now)
            if absence.is_expired or queried_at - self._absent_since[absence] >= GRACE_SECONDS:
                confirmed.append(absence)
            else:
                self.has_unconfirmed_death = True
        return confirmed
