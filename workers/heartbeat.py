"""The heartbeat thread, which renews the leases of a worker's jobs while they make progress.

Each round first renews the leases in PostgreSQL, the source of truth, and then the jobs' pending
Redis messages (deliveries). The thread has its own connections, so no job handler can starve it. It
is a daemon thread, so it dies with the process, and it is the last thread to stop.

Each lease counts as a *start*, and a job with too many starts fails permanently, as it seems to
crash workers. So at shutdown the starts are *refunded*, before a SIGKILL can be blamed on the jobs.
"""

from collections.abc import Callable, Sequence
from time import monotonic

import structlog

from ppcfetch.errors import DatabaseUnavailable, NameLost, StreamUnavailable
from ppcfetch.queue.lease import LeaseLimits
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLease, ActiveLeases
from workers.threads import Signal

EXIT_STUCK = 70


class Heartbeat:
    """Renews all leases of the process, every `limits.renew`."""

    def __init__(self, ports: WorkerPorts, *, leases: ActiveLeases, limits: LeaseLimits) -> None:
        self._leases = leases
        self._jobs = ports.heartbeat_jobs
        self._acks = ports.renewing_acks
        self._name_lock = ports.name_lock
        self._limits = limits
        self._clock = ports.clock
        self._refunded: set[tuple[int, str]] = set()
        self._may_refund = True
        self._round_started_at: float | None = None

    def round(self, *, stopping: bool) -> None:
        """Renew the leases, the deliveries and the lock on the consumer name, in that order.

        An unavailable server is only logged; jobs continue until their leases nearly expire.
        Raises: NameLost if another process has taken the consumer name.
        """
        self._round_started_at = monotonic()
        try:
            self._renew_all(stopping=stopping)
        finally:
            self._round_started_at = None

    def is_blocked(self) -> bool:
        """Return whether the current round has taken over half a lease period. Thread-safe."""
        started_at = self._round_started_at  # Read once: the heartbeat thread may reset it.
        max_seconds = self._limits.lease.total_seconds() / 2
        return started_at is not None and monotonic() - started_at > max_seconds

    def stuck_runs(self) -> Sequence[ActiveLease]:
        """Return the leases whose handler still runs a full lease period after revocation."""
        return [run for run in self._leases.all() if run.is_unresponsive()]

    def disable_refunds(self) -> None:
        """Let the shutdown count as a crash of the running jobs, which may have caused it."""
        self._may_refund = False

    def _renew_all(self, *, stopping: bool) -> None:
        live_runs = self._revoke_stalled(self._leases.all())
        if stopping and self._may_refund:
            # Revoked leases get no refund, so that a hang counts against its job.
            self._refund_starts(live_runs)
        self._renew_leases(live_runs)
        try:
            self._renew_deliveries(live_runs)
            self._name_lock.keep()
        except StreamUnavailable as error:
            structlog.get_logger().warning("renewal.unknown", error=str(error))

    def _revoke_stalled(self, runs: Sequence[ActiveLease]) -> list[ActiveLease]:
        for run in runs:
            if run.is_stalled() and not run.is_done:
                run.revoke(f"no progress for {self._limits.stall.total_seconds():g} s")
        return [run for run in runs if run.revoked_at is None]

    def _renew_leases(self, live_runs: Sequence[ActiveLease]) -> None:
        if not live_runs:
            return
        sent_at = self._clock.monotonic()
        try:
            renewed_ids = self._jobs.renew_leases([run.lease for run in live_runs])
        except DatabaseUnavailable as error:
            structlog.get_logger().warning("heartbeat.unknown", error=str(error))
            return
        for run in live_runs:
            if run.lease.job.id in renewed_ids:
                run.record_heartbeat(sent_at)
            elif not run.is_done:
                run.revoke(f"job {run.lease.job.id} was leased again or cancelled")

    def _renew_deliveries(self, live_runs: Sequence[ActiveLease]) -> None:
        if live_runs:
            # A lost delivery stops no handler: the lease still guards the job's writes, and the
            # delivery's new holder will acknowledge it.
            self._acks.renew([run.delivery.token for run in live_runs])

    def _refund_starts(self, runs: Sequence[ActiveLease]) -> None:
        to_refund = [run.lease for run in runs if _refund_key(run) not in self._refunded]
        if not to_refund:
            return
        try:
            self._jobs.refund_starts(to_refund)
        except DatabaseUnavailable as error:
            structlog.get_logger().warning("starts.unknown", error=str(error))
            return
        self._refunded |= {_refund_key(run) for run in runs}


def beat_until(
    finished: Signal,
    *,
    heartbeat: Heartbeat,
    stopping: Signal,
    limits: LeaseLimits,
    shut_down: Callable[[int], None],
) -> None:
    """Send heartbeats until `finished` is set.

    Setting `stopping` triggers an immediate round; losing the consumer name sets `stopping`. If a
    handler is stuck, `shut_down` is called with an exit code. Heartbeats continue while the other
    jobs are requeued.
    """
    is_exiting = False
    while not finished.is_set():
        try:
            heartbeat.round(stopping=stopping.is_set())
        except NameLost as error:
            if not stopping.is_set():
                structlog.get_logger().error("name.lost", error=str(error))
                stopping.set()
                continue  # Start the next round at once, to refund the starts.
        if not is_exiting:
            stuck_job_ids = [run.lease.job.id for run in heartbeat.stuck_runs()]
            if stuck_job_ids:
                is_exiting = True
                structlog.get_logger().error("handler.stuck", jobs=stuck_job_ids)
                shut_down(EXIT_STUCK)
        # Sleep until the next round, but wake early when the shutdown begins or finishes.
        if stopping.is_set():
            finished.wait(limits.renew.total_seconds())
        else:
            stopping.wait(limits.renew.total_seconds())


def _refund_key(run: ActiveLease) -> tuple[int, str]:
    """Identify a lease by job ID and lease ID. Jobs that are leased together share the lease ID."""
    return run.lease.job.id, run.lease.lease_id
