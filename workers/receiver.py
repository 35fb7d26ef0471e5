"""Find work for a worker's free threads: first abandoned Redis messages, then new messages.

A delivery is a stream message that a consumer has received but not acknowledged. About once a
second, the receiver scans the deliveries of all consumers, and takes over those whose worker has
died or let the lease on the job expire. The main loop in `workers.pool` then leases the jobs.
"""

import math
from collections.abc import Sequence
from datetime import timedelta

from ppcfetch.errors import Unavailable
from ppcfetch.queue.lease import Delivery, DeliveryToken, LeaseLimits, PendingDelivery
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLeases
from workers.deaths import GRACE_SECONDS, DeathWatch
from workers.repair import Repair

PENDING_BATCH_SIZE = 100
MAX_BLOCK = timedelta(seconds=2)
_MIN_BLOCK = timedelta(milliseconds=10)
_QUICK_POLL_FRACTION = 0.25
"""The fraction of the scan interval to wait when a change is expected soon."""
_MAX_STARTUP_WAIT_SECONDS = 2.0
_MAX_FIRST_LOOK_AGE_SECONDS = 3.0
"""A slower start may have waited out an outage, and an absence before an outage does not count."""


class Receiver:
    """Receives and recovers deliveries for one worker. Not thread-safe."""

    def __init__(self, ports: WorkerPorts, *, leases: ActiveLeases, limits: LeaseLimits) -> None:
        self._deliveries = ports.deliveries
        self._jobs = ports.jobs
        self._consumer = ports.holder.consumer
        self._leases = leases
        self._limits = limits
        self._clock = ports.clock
        self._is_starting = True
        self._startup_deadline: float | None = None
        self._next_scan_at = self._clock.monotonic()
        self._first_seen: dict[DeliveryToken, float] = {}
        self._scan_interval = min(limits.renew.total_seconds(), GRACE_SECONDS)
        self._deaths = DeathWatch(ports)
        self._repair = Repair(ports, leases=leases, limits=limits)
        look = ports.first_look
        if look and self._clock.monotonic() - look.ended_at <= _MAX_FIRST_LOOK_AGE_SECONDS:
            self._deaths.continue_from(look)
            self._next_scan_at = look.ended_at + self._scan_interval

    def receive(self, free: int) -> Sequence[Delivery]:
        """Return at most `free` deliveries, waiting a moment if there are none.

        Raises: StreamUnavailable, DatabaseUnavailable.
        """
        try:
            recovered = self._recover(free) or self._recover_at_startup(free)
            return recovered or self._deliveries.receive(free, self._read_timeout())
        except Unavailable:
            # An outage can strand jobs, and make live workers look dead. So request a repair,
            # restart the detection of deaths, and scan again as soon as possible.
            self._leases.needs_repair = True
            self._deaths.begin_look()
            self._next_scan_at = -math.inf
            raise

    def _recover_at_startup(self, free: int) -> Sequence[Delivery]:
        """At start-up, wait briefly to confirm another worker's death, and recover its jobs.

        Otherwise new jobs would fill every thread, and a worker without a free thread never scans.
        """
        if self._startup_deadline is None:
            self._startup_deadline = self._clock.monotonic() + _MAX_STARTUP_WAIT_SECONDS
        while (remaining := self._startup_deadline - self._clock.monotonic()) > 0:
            # Wait only while a worker seems dead but is unconfirmed (`needs_second_look`), or has
            # lost its database sessions and its Redis key may yet expire (`is_in_doubt`).
            may_expire_in_time = self._deaths.is_in_doubt and remaining > GRACE_SECONDS
            if not (self._deaths.needs_second_look or may_expire_in_time):
                break
            self._clock.sleep(min(self._read_timeout().total_seconds(), remaining))
            if claimed := self._recover(free):
                return claimed
        self._startup_deadline = -math.inf  # Never wait again.
        return ()

    def _read_timeout(self) -> timedelta:
        """Return how long a read may block: until the next scan is due, within fixed bounds."""
        remaining = timedelta(seconds=self._next_scan_at - self._clock.monotonic())
        # Jobs suspected of crashing workers wait in memory, so no message will wake us for them.
        if self._leases.suspects:
            remaining = min(
                remaining, timedelta(seconds=self._scan_interval * _QUICK_POLL_FRACTION)
            )
        return min(max(remaining, _MIN_BLOCK), MAX_BLOCK)

    def _recover(self, free: int) -> Sequence[Delivery]:
        """Take over up to `free` abandoned deliveries, if a scan is due.

        All recovery goes through here. The scan may have to read the whole pending list, because
        any number of running jobs can precede an abandoned job.
        """
        now = self._clock.monotonic()
        if now < self._next_scan_at:
            return ()
        claimed: list[Delivery] = []
        pending_tokens: set[DeliveryToken] = set()
        after = "0"
        self._deaths.begin_look()
        self._repair.run_if_needed()
        while len(claimed) < free and (
            batch := self._deliveries.pending(after, PENDING_BATCH_SIZE)
        ):
            after = batch[-1].delivery.token.message_id
            pending_tokens |= {entry.delivery.token for entry in batch}
            self._record_first_seen(batch)  # First, because the database query may fail.
            abandoned = self._find_abandoned(batch, now)[: free - len(claimed)]
            claimed += self._deliveries.claim(abandoned) if abandoned else ()
        if claimed:
            self._repair.note_claimed(claimed)
            self._first_seen |= dict.fromkeys(
                (delivery.token for delivery in claimed), self._clock.monotonic()
            )
        else:
            # Nothing is left to recover. Forget the deliveries that are gone, and plan the next
            # scan.
            self._is_starting = False
            self._first_seen = {
                token: seen_at
                for token, seen_at in self._first_seen.items()
                if token in pending_tokens
            }
            fraction = _QUICK_POLL_FRACTION if self._deaths.is_in_doubt else 1
            self._next_scan_at = self._clock.monotonic() + self._scan_interval * fraction
        return claimed

    def _record_first_seen(self, batch: Sequence[PendingDelivery]) -> None:
        """Record when each delivery was first seen under its current owner and count.

        At start-up, deliveries under our consumer name were left by an earlier process, so they
        count as infinitely old.
        """
        now = self._clock.monotonic()
        for token in (entry.delivery.token for entry in batch):
            is_inherited = self._is_starting and token.consumer == self._consumer
            self._first_seen.setdefault(token, -math.inf if is_inherited else now)

    def _find_abandoned(self, batch: Sequence[PendingDelivery], now: float) -> list[Delivery]:
        """Return the deliveries that are a lease period old and whose job has no valid lease.

        Redis reports the age; `_first_seen` is the fallback in case its clock was set back. Age is
        ignored for a dead worker's deliveries, and for our own after a server failure.
        """
        active_ids = self._leases.message_ids()
        batch = [entry for entry in batch if entry.delivery.token.message_id not in active_ids]
        deliveries = [entry.delivery for entry in batch]
        abandoned_early = self._deaths.abandoned(deliveries) + self._repair.left_behind(deliveries)
        early_tokens = {delivery.token for delivery in abandoned_early}
        cutoff = now - self._limits.lease.total_seconds()
        candidates = [
            entry.delivery
            for entry in batch
            if entry.delivery.token in early_tokens
            or (entry.is_idle or self._first_seen[entry.delivery.token] <= cutoff)
        ]
        if not candidates:
            return []
        leased_ids = self._jobs.actively_held(
            [delivery.job_id for delivery in candidates if delivery.job_id is not None]
        )
        return [delivery for delivery in candidates if delivery.job_id not in leased_ids]
