"""Keep leases alive, and only those that deserve it.

A daemon thread with its own connections: it dies with the process, no handler can starve it,
and it is the last thing to stop. The database comes first, because the row decides; Redis then
learns that the delivery is still being worked on.
"""

from collections.abc import Callable, Sequence
from time import monotonic

import structlog

from ppcfetch.errors import DatabaseUnavailable, NameLost, StreamUnavailable
from ppcfetch.queue.lease import Limits
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLease, ActiveLeases
from workers.threads import Signal

EXIT_STUCK = 70


class Heartbeat:
    """Renews all leases of the process, every `limits.renew`."""

    def __init__(self, ports: WorkerPorts, *, leases: ActiveLeases, limits: Limits) -> None:
        """Prepare; nothing is sent before the first round."""
        self._leases = leases
        self._jobs = ports.beat_jobs
        self._acks = ports.renewing_acks
        self._name = ports.name
        self._limits = limits
        self._clock = ports.clock
        self._refunded: set[str] = set()
        self._refunds = True
        self._round_began: float | None = None

    def round(self, *, stopping: bool) -> None:
        """Renew once: rows, deliveries, our name, in this order.

        Raises: NameLost. An unavailable database or Redis changes nothing: handlers continue until
        their local deadline.
        """
        self._round_began = monotonic()
        try:
            self._round(stopping=stopping)
        finally:
            self._round_began = None

    def is_blocked(self) -> bool:
        """Return whether the current round has taken half a lease; any thread may ask."""
        began = self._round_began
        return began is not None and monotonic() - began > self._limits.lease.total_seconds() / 2

    def _round(self, *, stopping: bool) -> None:
        held = self._leases.all()
        alive = self._alive(held)
        if stopping and self._refunds:
            # Not for revoked leases: if a handler hangs and the process ends, that start counts.
            self._refund_starts(alive)
        self._beat(alive)
        try:
            self._renew(alive)
            self._name.keep()
        except StreamUnavailable as silent:
            structlog.get_logger().warning("renewal.unknown", error=str(silent))

    def stuck(self) -> Sequence[ActiveLease]:
        """Return the leases whose handler still runs a lease length after it was revoked."""
        return [held for held in self._leases.all() if held.is_unresponsive()]

    def keep_starts(self) -> None:
        """Stop refunding starts: the process ends by a fault that a job may have caused."""
        self._refunds = False

    def _alive(self, held: Sequence[ActiveLease]) -> list[ActiveLease]:
        for one in held:
            if one.is_stalled() and not one.ended:
                one.revoke(f"no progress for {self._limits.stall.total_seconds():g} s")
        return [one for one in held if one.revoked_at is None]

    def _beat(self, alive: Sequence[ActiveLease]) -> None:
        if not alive:
            return
        sent = self._clock.monotonic()
        try:
            still_ours = self._jobs.beat([one.lease for one in alive])
        except DatabaseUnavailable as silent:
            structlog.get_logger().warning("heartbeat.unknown", error=str(silent))
            return
        for one in alive:
            if one.lease.job.id in still_ours:
                one.beaten(sent)
            elif not one.ended:
                one.revoke(f"job {one.lease.job.id} was leased again or cancelled")

    def _renew(self, alive: Sequence[ActiveLease]) -> None:
        if alive:
            # Losing a delivery stops no handler: the fence protects its work, and the new holder of
            # the delivery will settle it.
            self._acks.renew([one.delivery.token for one in alive])

    def _refund_starts(self, held: Sequence[ActiveLease]) -> None:
        """Take back the starts before anything else, so that a kill at the end costs nothing."""
        due = [one.lease for one in held if _key(one) not in self._refunded]
        if not due:
            return
        try:
            self._jobs.refund_starts(due)
        except DatabaseUnavailable as silent:
            structlog.get_logger().warning("starts.unknown", error=str(silent))
            return
        self._refunded |= {_key(one) for one in held}


def beat_until(
    finished: Signal,
    *,
    heartbeat: Heartbeat,
    stopping: Signal,
    limits: Limits,
    leave: Callable[[int], None],
) -> None:
    """Renew until finished; the body of the daemon thread.

    Wakes at once when the process is asked to stop, and asks it to when another process has our
    consumer name. `leave` gets the exit code when a handler does not stop; while it hands back the
    other jobs, they are renewed.
    """
    has_left = False
    while not finished.is_set():
        try:
            heartbeat.round(stopping=stopping.is_set())
        except NameLost as lost:
            if not stopping.is_set():
                structlog.get_logger().error("name.lost", error=str(lost))
                stopping.set()
                continue  # the next round refunds the starts, which must not wait
        if not has_left and (stuck := heartbeat.stuck()):
            has_left = True
            structlog.get_logger().error(
                "handler.stuck", jobs=[held.lease.job.id for held in stuck]
            )
            leave(EXIT_STUCK)
        (finished if stopping.is_set() else stopping).wait(limits.renew.total_seconds())


def _key(held: ActiveLease) -> str:
    return f"{held.lease.job.id} {held.lease.request}"
