"""After a server has failed, do at once what would otherwise wait for a sweep or a lease.

A failover loses replies, messages and even commits. Jobs are then due without a message, or running
under a lease of ours that no thread holds, and messages are pending under our name in no slot.
"""

import math
from collections.abc import Sequence

import structlog

from ppcfetch.errors import Unavailable
from ppcfetch.queue.lease import Delivery, Limits
from ppcfetch.queue.sweep import admit, publish_due
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLeases


class Repair:
    """Repairs in every look for a while, since other processes may reconnect later than this."""

    def __init__(self, ports: WorkerPorts, *, leases: ActiveLeases, limits: Limits) -> None:
        self._ports = ports
        self._leases = leases
        self._length = limits.renew.total_seconds()
        self._until = -math.inf
        self._has_run = False
        self._claimed: set[str] = set()

    def run_if_needed(self) -> None:
        """Repair if something has gone wrong lately.

        Only the thread that takes leases may call this, so that none is being taken meanwhile.
        """
        ports, now = self._ports, self._ports.clock.monotonic()
        if self._leases.needs_repair:
            self._leases.needs_repair = False
            self._until = now + self._length
            self._claimed.clear()
        self._has_run = False
        if now >= self._until:
            return
        try:
            if ports.presence is not None:
                running = [held.lease for held in self._leases.all()]
                ports.presence.expire_dropped(ports.holder, running)
            admit(due=ports.due, publisher=ports.publisher)
            publish_due(ports.due, ports.publisher)
        except Unavailable as error:  # A full Redis takes no message, and must still be drained.
            structlog.get_logger().warning("repair.failed", error=str(error))
        else:
            self._has_run = True

    def left_behind(self, deliveries: Sequence[Delivery]) -> list[Delivery]:
        """Return those of some deliveries outside the slots that are ours and due for a repair."""
        return [
            delivery
            for delivery in (deliveries if self._has_run else ())
            if delivery.token.consumer == self._ports.holder.consumer
            and delivery.job_id is not None
            and delivery.token.message_id not in self._claimed
        ]

    def note_claimed(self, deliveries: Sequence[Delivery]) -> None:
        """Repair each message once, so that one that cannot be settled is not claimed in a loop."""
        if self._has_run:
            self._claimed |= {delivery.token.message_id for delivery in deliveries}
