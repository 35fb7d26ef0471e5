"""Repair the queue right after a server failure, without waiting for a sweep or lease expiry.

A failover loses responses, messages and even commits. That can leave due jobs without a message,
and leases or pending messages that belong to this worker although none of its threads has them.
"""

import math
from collections.abc import Sequence

import structlog

from ppcfetch.errors import Unavailable
from ppcfetch.queue.lease import Delivery, LeaseLimits
from ppcfetch.queue.sweep import admit_and_publish, publish_due
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLeases


class Repair:
    """Repeats the repair for one heartbeat interval, as other workers may reconnect later."""

    def __init__(self, ports: WorkerPorts, *, leases: ActiveLeases, limits: LeaseLimits) -> None:
        self._ports = ports
        self._leases = leases
        self._repair_seconds = limits.renew.total_seconds()
        self._repair_until = -math.inf
        self._has_repaired_in_this_scan = False
        self._claimed_ids: set[str] = set()

    def run_if_needed(self) -> None:
        """After a recent failure, expire this worker's stray leases and republish due jobs.

        `Receiver` calls this at the start of each scan. Only the thread that takes leases may call
        it, so that no lease request is in progress.
        Raises: DatabaseUnavailable, so that a worker takes no messages while it cannot lease jobs.
        """
        ports = self._ports
        now = ports.clock.monotonic()
        if self._leases.needs_repair:
            self._leases.needs_repair = False
            self._repair_until = now + self._repair_seconds
            self._claimed_ids.clear()
        self._has_repaired_in_this_scan = False
        if now >= self._repair_until:
            return
        if ports.presence is not None:
            running = [active.lease for active in self._leases.all()]
            ports.presence.expire_dropped(ports.holder, running)
        try:
            admit_and_publish(store=ports.sweep_store, publisher=ports.publisher)
            publish_due(ports.sweep_store, ports.publisher)
        except Unavailable as error:  # A full Redis takes no message, and must still be drained.
            structlog.get_logger().warning("repair.failed", error=str(error))
        else:
            self._has_repaired_in_this_scan = True

    def stranded_deliveries(self, deliveries: Sequence[Delivery]) -> list[Delivery]:
        """Return the deliveries to recover now: this worker's own, while a repair is active.

        The caller must exclude the deliveries of running jobs.
        """
        if not self._has_repaired_in_this_scan:
            return []
        return [
            delivery
            for delivery in deliveries
            if delivery.token.consumer == self._ports.holder.consumer
            and delivery.job_id is not None
            and delivery.token.message_id not in self._claimed_ids
        ]

    def record_claimed(self, deliveries: Sequence[Delivery]) -> None:
        """Record recovered messages, so that one that stays pending is not recovered in a loop."""
        if self._has_repaired_in_this_scan:
            self._claimed_ids |= {delivery.token.message_id for delivery in deliveries}
