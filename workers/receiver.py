"""Find jobs for a worker's free threads: first those that were abandoned, then new ones.

A Redis message that a worker has received but not acknowledged is a *delivery*, and stays in the
stream's pending list. Suppose that worker A is killed while it runs job 7. No new message for that
job will come. But about once a second, worker B's receiver *scans* the pending list, finds A's
delivery and claims it. `workers.pool` then leases job 7.

A delivery is *abandoned* if its job has no valid lease, and one of these holds:

- Its worker is dead. `DeadWorkerDetector` confirms that by seeing no trace of the worker in
  successive scans for `GRACE_SECONDS`.
- It is our own, and a server failure made us lose track of it; see `Repair`.
- It is *overdue*: it has been left alone for a whole lease period.
"""

import math
from collections.abc import Collection, Sequence
from datetime import timedelta

from ppcfetch.errors import Unavailable
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.queue.lease import Delivery, DeliveryToken, LeaseLimits, PendingDelivery
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLeases
from workers.dead_workers import GRACE_SECONDS, DeadWorkerDetector
from workers.repair import Repair

PENDING_BATCH_SIZE = 100
_MAX_READ_TIMEOUT = timedelta(seconds=2)
_MIN_READ_TIMEOUT = timedelta(milliseconds=10)
_MAX_STARTUP_WAIT_SECONDS = 2.0
_MAX_STARTUP_SCAN_AGE_SECONDS = 3.0
"""An older start-up scan is ignored: an outage may lie in between, and make workers look dead."""
_LONG_AGO = -math.inf
"""A time on the monotonic clock that is before every other."""
_FAST_SCANS_PER_INTERVAL = 4


class Receiver:
    """Receives new deliveries and recovers abandoned ones for one worker. Not thread-safe."""

    def __init__(self, ports: WorkerPorts, *, leases: ActiveLeases, limits: LeaseLimits) -> None:
        self._stream = ports.deliveries
        self._jobs = ports.jobs
        self._clock = ports.clock
        self._leases = leases
        self._ages = _DeliveryAges(ports.clock, ports.holder.consumer, limits.lease)
        self._dead_workers = DeadWorkerDetector(ports)
        self._repair = Repair(ports, leases=leases, limits=limits)

        self._scan_interval = min(limits.renew.total_seconds(), GRACE_SECONDS)
        self._fast_scan_interval = self._scan_interval / _FAST_SCANS_PER_INTERVAL
        self._next_scan_at = self._clock.monotonic()
        self._startup_deadline: float | None = None  # Set when the wait at start-up begins.
        self._has_waited_at_startup = False

        # A worker must look dead in two scans. To save time, the first may have run while this
        # process was still starting.
        scan = ports.startup_scan
        if scan and self._clock.monotonic() - scan.ended_at <= _MAX_STARTUP_SCAN_AGE_SECONDS:
            self._dead_workers.continue_from(scan)
            self._next_scan_at = scan.ended_at + self._scan_interval

    def receive(self, limit: int) -> Sequence[Delivery]:
        """Return at most `limit` deliveries, waiting a moment if there are none.

        Raises: StreamUnavailable, DatabaseUnavailable.
        """
        try:
            recovered = self._recover(limit) or self._recover_at_startup(limit)
            return recovered or self._stream.receive(limit, self._read_timeout())
        except Unavailable:
            # An outage can strand jobs, and make live workers look dead. So request a repair,
            # and scan again as soon as possible. Beginning a scan that sees nothing makes the
            # detector forget which workers looked dead before the outage.
            self._leases.needs_repair = True
            self._dead_workers.begin_scan()
            self._next_scan_at = _LONG_AGO
            raise

    def _recover(self, limit: int) -> Sequence[Delivery]:
        """If a scan is due, claim up to `limit` abandoned deliveries. All recovery happens here."""
        now = self._clock.monotonic()
        if now < self._next_scan_at:
            return ()
        self._dead_workers.begin_scan()
        self._repair.run_if_needed()

        claimed: list[Delivery] = []
        still_pending: set[DeliveryToken] = set()
        last_id = "0"
        # Any number of running jobs can precede an abandoned job, so we may read the whole list.
        while len(claimed) < limit:
            batch = self._stream.pending(last_id, PENDING_BATCH_SIZE)
            if not batch:
                break
            tokens = [entry.delivery.token for entry in batch]
            last_id = tokens[-1].message_id
            still_pending.update(tokens)
            self._ages.record_seen(tokens)  # Before the database query, which may fail.
            abandoned = self._find_abandoned(batch, now)
            if abandoned:
                claimed += self._stream.claim(abandoned[: limit - len(claimed)])

        if claimed:  # There may be more, so the next call scans again.
            self._repair.record_claimed(claimed)
            self._ages.record_claimed(claimed)
        else:
            self._ages.end_scan(still_pending)
            self._schedule_next_scan()
        return claimed

    def _find_abandoned(self, batch: Sequence[PendingDelivery], now: float) -> list[Delivery]:
        """Return the deliveries that nobody works on, and whose job has no valid lease."""
        active_ids = self._leases.message_ids()
        entries = [entry for entry in batch if entry.delivery.token.message_id not in active_ids]
        deliveries = [entry.delivery for entry in entries]

        # A dead worker's deliveries, and our own after a server failure, need not be overdue.
        of_dead_workers = self._dead_workers.expire_dead_leases(deliveries)
        our_own = self._repair.stranded_deliveries(deliveries)
        tokens_to_claim_early = {delivery.token for delivery in of_dead_workers + our_own}
        candidates = [
            entry.delivery
            for entry in entries
            if entry.delivery.token in tokens_to_claim_early or self._ages.is_overdue(entry, now)
        ]
        if not candidates:
            return []

        # The database has the last word: a job with a recent heartbeat is still running.
        job_ids = [delivery.job_id for delivery in candidates if delivery.job_id is not None]
        leased_ids = self._jobs.actively_held(job_ids)
        return [delivery for delivery in candidates if delivery.job_id not in leased_ids]

    def _schedule_next_scan(self) -> None:
        interval = self._scan_interval
        if self._dead_workers.has_disconnected_worker:  # That worker may be about to look dead.
            interval = self._fast_scan_interval
        self._next_scan_at = self._clock.monotonic() + interval

    def _recover_at_startup(self, limit: int) -> Sequence[Delivery]:
        """At start-up, wait briefly to confirm another worker's death, and recover its jobs.

        Otherwise new jobs would fill every thread, and a worker without a free thread never scans.
        """
        if self._has_waited_at_startup:
            return ()
        if self._startup_deadline is None:
            self._startup_deadline = self._clock.monotonic() + _MAX_STARTUP_WAIT_SECONDS
        while True:
            seconds_left = self._startup_deadline - self._clock.monotonic()
            if seconds_left <= 0 or not self._may_confirm_death_within(seconds_left):
                self._has_waited_at_startup = True
                return ()
            self._clock.sleep(min(self._read_timeout().total_seconds(), seconds_left))
            claimed = self._recover(limit)
            if claimed:
                return claimed

    def _may_confirm_death_within(self, seconds: float) -> bool:
        if self._dead_workers.has_unconfirmed_death:
            return True
        # The grace period of a worker without a session begins only once its Redis key expires.
        return self._dead_workers.has_disconnected_worker and seconds > GRACE_SECONDS

    def _read_timeout(self) -> timedelta:
        """Return how long a read may block: until the next scan is due, within fixed bounds."""
        seconds = self._next_scan_at - self._clock.monotonic()
        # Jobs suspected of crashing workers wait in memory, so no message will wake us for them.
        if self._leases.suspects:
            seconds = min(seconds, self._fast_scan_interval)
        timeout = max(timedelta(seconds=seconds), _MIN_READ_TIMEOUT)
        return min(timeout, _MAX_READ_TIMEOUT)


class _DeliveryAges:
    """Our own record of each delivery's age, in case the Redis clock is set back.

    A delivery that is taken over gets a new token, so its age starts again.
    """

    def __init__(self, clock: Clock, our_consumer: str, lease: timedelta) -> None:
        self._clock = clock
        self._our_consumer = our_consumer
        self._lease_seconds = lease.total_seconds()
        self._first_seen_at: dict[DeliveryToken, float] = {}
        self._is_starting = True

    def record_seen(self, tokens: Sequence[DeliveryToken]) -> None:
        now = self._clock.monotonic()
        for token in tokens:
            # Consumer names are reused. At start-up, whatever is pending under ours was left by an
            # earlier process, and counts as infinitely old.
            is_inherited = self._is_starting and token.consumer == self._our_consumer
            if is_inherited:
                self._first_seen_at.setdefault(token, _LONG_AGO)
            else:
                self._first_seen_at.setdefault(token, now)

    def record_claimed(self, deliveries: Sequence[Delivery]) -> None:
        now = self._clock.monotonic()
        for delivery in deliveries:
            self._first_seen_at[delivery.token] = now

    def end_scan(self, still_pending: Collection[DeliveryToken]) -> None:
        """After a scan that claimed nothing, end the start-up and forget finished deliveries."""
        self._is_starting = False
        for token in self._first_seen_at.keys() - still_pending:
            del self._first_seen_at[token]

    def is_overdue(self, entry: PendingDelivery, now: float) -> bool:
        """Return whether a lease period has passed, by the Redis clock or by our own."""
        cutoff = now - self._lease_seconds
        return entry.is_idle or self._first_seen_at[entry.delivery.token] <= cutoff
