"""Find work for free slots: deliveries whose worker is gone, then new messages."""

import math
from collections.abc import Sequence
from datetime import timedelta

from ppcfetch.errors import Unavailable
from ppcfetch.queue.lease import Delivery, Limits, PendingDelivery, Token
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLeases
from workers.deaths import GRACE_SECONDS, DeathWatch
from workers.repair import Repair

LOOK = 100
MAX_BLOCK = timedelta(seconds=2)
_MIN_BLOCK = timedelta(milliseconds=10)
_SOON = 0.25
"""The share of the time between two looks after which something that is awaited is tested again."""
_MAX_HOLD_BACK_SECONDS = 2.0


class Receiver:
    """The receiving end of a worker; only one thread may use it."""

    def __init__(self, ports: WorkerPorts, *, leases: ActiveLeases, limits: Limits) -> None:
        """Start with what an earlier process of our consumer name left pending."""
        self._deliveries = ports.deliveries
        self._jobs = ports.jobs
        self._consumer = ports.holder.consumer
        self._leases = leases
        self._limits = limits
        self._clock = ports.clock
        self._is_starting = True
        self._hold_back_until: float | None = None
        self._look_at = self._clock.monotonic()
        self._seen_since: dict[Token, float] = {}
        self._look_every = min(limits.renew.total_seconds(), GRACE_SECONDS)
        self._deaths = DeathWatch(ports)
        self._repair = Repair(ports, leases=leases, limits=limits)

    def receive(self, free: int) -> Sequence[Delivery]:
        """Return at most `free` deliveries, waiting a moment if there are none.

        Raises: StreamUnavailable, DatabaseUnavailable.
        """
        try:
            recovered = self._recover(free) or self._await_interrupted(free)
            return recovered or self._deliveries.receive(free, self._until_next_look())
        except Unavailable:
            self._leases.needs_repair = True
            self._deaths.begin_look()
            self._look_at = -math.inf
            raise

    def _await_interrupted(self, free: int) -> Sequence[Delivery]:
        """At the start, hold back new jobs until a worker that seems dead has had its second look.

        New jobs would otherwise fill every slot, and a worker without a free slot does not look.
        """
        if self._hold_back_until is None:
            self._hold_back_until = self._clock.monotonic() + _MAX_HOLD_BACK_SECONDS
        while (left := self._hold_back_until - self._clock.monotonic()) > 0:
            may_expire_in_time = self._deaths.is_in_doubt and left > GRACE_SECONDS
            if not (self._deaths.needs_second_look or may_expire_in_time):
                break
            self._clock.sleep(min(self._until_next_look().total_seconds(), left))
            if claimed := self._recover(free):
                return claimed
        self._hold_back_until = -math.inf
        return ()

    def _until_next_look(self) -> timedelta:
        left = timedelta(seconds=self._look_at - self._clock.monotonic())
        if self._leases.suspects:  # No message announces their turn.
            left = min(left, timedelta(seconds=self._look_every * _SOON))
        return min(max(left, _MIN_BLOCK), MAX_BLOCK)

    def _recover(self, free: int) -> Sequence[Delivery]:
        """Claim deliveries that nobody works on: the one way back for all of them.

        Looks every second, and to the end of the list: any number of busy ones may come first.
        """
        now = self._clock.monotonic()
        if now < self._look_at:
            return ()
        claimed: list[Delivery] = []
        pending: set[Token] = set()
        after = "0"
        self._deaths.begin_look()
        self._repair.run_if_needed()
        while len(claimed) < free and (found := self._deliveries.pending(after, LOOK)):
            after = found[-1].delivery.token.message_id
            pending |= {one.delivery.token for one in found}
            self._note(found)  # before the database is asked, since it may be unavailable
            wanted = self._unattended(found, now)[: free - len(claimed)]
            claimed += self._deliveries.claim(wanted) if wanted else ()
        if claimed:
            self._repair.note_claimed(claimed)
            self._seen_since |= dict.fromkeys((d.token for d in claimed), self._clock.monotonic())
        else:
            self._is_starting = False
            self._seen_since = {t: at for t, at in self._seen_since.items() if t in pending}
            share = _SOON if self._deaths.is_in_doubt else 1
            self._look_at = self._clock.monotonic() + self._look_every * share
        return claimed

    def _note(self, found: Sequence[PendingDelivery]) -> None:
        """Remember since when each token has been the same.

        What our name holds when we start is from an earlier process, so it is old enough.
        """
        now = self._clock.monotonic()
        for token in (one.delivery.token for one in found):
            is_left = self._is_starting and token.consumer == self._consumer
            self._seen_since.setdefault(token, -math.inf if is_left else now)

    def _unattended(self, found: Sequence[PendingDelivery], now: float) -> list[Delivery]:
        """Return the deliveries that are a lease old and whose job nobody works on.

        Redis tells the age, but its clock may have been set back; then our own sightings do. Those
        of a dead process need not be old, and neither do our own after a server has failed.
        """
        in_slots = self._leases.message_ids()
        found = [seen for seen in found if seen.delivery.token.message_id not in in_slots]
        deliveries = [seen.delivery for seen in found]
        early = self._deaths.abandoned(deliveries) + self._repair.left_behind(deliveries)
        left = {delivery.token for delivery in early}
        seen_before = now - self._limits.lease.total_seconds()
        old = [
            one.delivery
            for one in found
            if one.delivery.token in left
            or (one.is_idle or self._seen_since[one.delivery.token] <= seen_before)
        ]
        if not old:
            return []
        held = self._jobs.actively_held([one.job_id for one in old if one.job_id is not None])
        return [one for one in old if one.job_id not in held]
