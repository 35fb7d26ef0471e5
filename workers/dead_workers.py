"""Detect dead workers and expire their leases early, so that their jobs are recovered quickly.

A worker is dead if, for `GRACE_SECONDS`, it has neither a database session nor a sign of life (a
short-lived Redis key). `Receiver` calls this module in each scan of the pending messages.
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
        # Since when each lease's worker has seemed dead, as seen by this scan and the previous one.
        self._current_scan: dict[SessionlessLease, float] = {}
        self._previous_scan: dict[SessionlessLease, float] = {}

    def begin_scan(self) -> None:
        """Start a new scan, remembering only the leases that the previous scan saw."""
        self._previous_scan, self._current_scan = self._current_scan, {}
        self.has_disconnected_worker = False
        self.has_unconfirmed_death = False

    def continue_from(self, startup_scan: StartupScan) -> None:
        """Count the scan that this process ran while it was starting as the latest scan."""
        self._current_scan = dict.fromkeys(startup_scan.leases, startup_scan.ended_at)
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
        sessionless = self._presence.sessionless_leases(job_ids)
        seemingly_dead = self._without_sign_of_life(sessionless, self._signs)
        dead = self._confirm_deaths(seemingly_dead, queried_at)

        unexpired = [lease for lease in dead if not lease.is_expired]
        if unexpired:
            self._presence.expire(unexpired)
            structlog.get_logger().info(
                "worker.absent",
                holders=sorted({lease.consumer for lease in unexpired}),
                jobs=[lease.job_id for lease in unexpired],
            )
        dead_leases = {(lease.job_id, lease.consumer) for lease in dead}
        return [
            delivery
            for delivery in deliveries
            if (delivery.job_id, delivery.token.consumer) in dead_leases
        ]

    def _without_sign_of_life(
        self, leases: Sequence[SessionlessLease], signs: SignsOfLife
    ) -> list[SessionlessLease]:
        """Leave out the leases of workers that have an unexpired lease and may still be alive."""
        without_session = {lease.process_key for lease in leases if not lease.is_expired}
        alive = without_session - find_dead(without_session, signs)
        if alive:
            self.has_disconnected_worker = True
        return [lease for lease in leases if lease.process_key not in alive]

    def _confirm_deaths(
        self, leases: Sequence[SessionlessLease], queried_at: float
    ) -> list[SessionlessLease]:
        """Return the leases that have expired, or were seen in every scan of the grace period."""
        now = self._clock.monotonic()
        confirmed = []
        for lease in leases:
            first_seen_at = self._previous_scan.get(lease, now)
            self._current_scan[lease] = first_seen_at
            if lease.is_expired or queried_at - first_seen_at >= GRACE_SECONDS:
                confirmed.append(lease)
            else:
                self.has_unconfirmed_death = True
        return confirmed
