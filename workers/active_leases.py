"""The leases that a process holds, and what is known of each.

All threads of a worker meet here; times are monotonic seconds of this process.
"""

import threading
from collections.abc import Callable, Sequence
from dataclasses import replace

from ppcfetch.errors import LeaseLost
from ppcfetch.queue.job import Job, JobState
from ppcfetch.queue.lease import Delivery, Lease, Limits


class ActiveLease:
    """One lease, as its handler and the heartbeat see it (port `Run`)."""

    def __init__(
        self,
        lease: Lease,
        delivery: Delivery,
        *,
        limits: Limits,
        now: Callable[[], float],
        asked: float,
    ) -> None:
        """Begin a lease; asked is when `take_lease` was sent, the first accepted heartbeat."""
        self._lease = lease
        self.delivery = delivery
        self.pages = 0
        self.began = asked
        self.revoked_at: float | None = None
        self._reason = ""
        self._accepted = asked
        self._progressed = asked
        self._limits = limits
        self._now = now

    @property
    def lease(self) -> Lease:
        """The lease as after the last stored step."""
        return self._lease

    @property
    def ended(self) -> bool:
        """Whether the last stored step was the job's last."""
        return self._lease.job.state is JobState.DONE

    @property
    def is_suspect(self) -> bool:
        """Whether the job may have killed several workers lately, or one since its last step."""
        return self._lease.job.starts > 1 or self._lease.crashes_often

    @property
    def has_had_its_turn(self) -> bool:
        """Whether a suspect has stored a step and run long enough to let the next suspect run."""
        is_long = self._now() - self.began >= self._limits.renew.total_seconds()
        return self._lease.crashes_often and self.pages > 0 and is_long

    def check(self) -> None:
        """Return while the lease may be relied on. Raises: LeaseLost."""
        if self.revoked_at is not None:
            raise LeaseLost(self._reason)
        silence = self._now() - self._accepted
        if silence > self._limits.local_deadline.total_seconds():
            message = f"no heartbeat of job {self._lease.job.id} was accepted for {silence:.1f} s"
            raise LeaseLost(message)

    def advanced(self, job: Job) -> None:
        """Note a stored step; the write was fenced, so it proves the lease as a heartbeat does."""
        self._lease = replace(self._lease, job=job)
        self.pages += 1
        self._progressed = self._now()

    def beaten(self, sent: float) -> None:
        """Note that a heartbeat sent at that time was accepted."""
        self._accepted = max(self._accepted, sent)

    def revoke(self, reason: str) -> None:
        """Make the handler stop at its next step."""
        if self.revoked_at is None:
            self._reason = reason
            self.revoked_at = self._now()

    def is_stalled(self) -> bool:
        """Return whether the handler has stored nothing for the stall limit."""
        return self._now() - self._progressed > self._limits.stall.total_seconds()

    def is_unresponsive(self) -> bool:
        """Return whether the handler still runs a lease length after it was revoked."""
        revoked = self.revoked_at
        return revoked is not None and self._now() - revoked > self._limits.lease.total_seconds()


class ActiveLeases:
    """All leases of a process, from `take_lease` until their outcome is settled."""

    def __init__(self) -> None:
        """Begin without any."""
        self.suspects: dict[int, tuple[float, Delivery]] = {}
        """Jobs that wait here because they may have killed a worker, and when each last ran."""
        self.needs_repair = False
        """A lease was lost or a server has failed, so a row or a message may be left behind."""
        self._lock = threading.Lock()
        self._held: dict[int, ActiveLease] = {}
        self._older: list[ActiveLease] = []

    def add(self, held: ActiveLease) -> None:
        """Add a lease; an older one of the same job is revoked, and stays until it is dropped."""
        job_id = held.lease.job.id
        with self._lock:
            older = self._held.get(job_id)
            if older is not None:
                # Its handler may hang in its slot: forgotten, it would never be noticed.
                older.revoke(f"job {job_id} was leased again by this process")
                self._older.append(older)
            self._held[job_id] = held

    def drop(self, held: ActiveLease) -> None:
        """Remove a lease; a newer lease of the same job stays."""
        with self._lock:
            if self._held.get(held.lease.job.id) is held:
                del self._held[held.lease.job.id]
            elif held in self._older:
                self._older.remove(held)

    def all(self) -> Sequence[ActiveLease]:
        """Return the leases held now."""
        with self._lock:
            return (*self._older, *self._held.values())

    def of(self, job_id: int) -> ActiveLease | None:
        """Return the newest lease of a job, None when there is none."""
        with self._lock:
            return self._held.get(job_id)

    def message_ids(self) -> frozenset[str]:
        """Return the messages whose jobs are leased, or wait here as suspects.

        Other workers can claim those that wait, since nobody renews them.
        """
        waiting = [delivery for _, delivery in self.suspects.values()]
        deliveries = [*waiting, *(held.delivery for held in self.all())]
        return frozenset(delivery.token.message_id for delivery in deliveries)
