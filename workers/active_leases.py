"""A worker's in-memory record of the jobs that it is running, shared by all of its threads.

A job's handler reports each step that it saves, and the heartbeat thread renews or revokes its
lease. Times are monotonic seconds of this process, unless stated otherwise.
"""

import threading
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import NamedTuple

from ppcfetch.errors import LeaseLost
from ppcfetch.queue.job import Job, JobState
from ppcfetch.queue.lease import Delivery, Lease, LeaseLimits


class ActiveLease:
    """The state of one running job's lease. Handlers see it through the `JobRun` protocol."""

    def __init__(
        self,
        lease: Lease,
        delivery: Delivery,
        *,
        limits: LeaseLimits,
        now: Callable[[], float],
        requested_at: float,
    ) -> None:
        """The request for the lease, at `requested_at`, counts as its first heartbeat."""
        self.lease = lease  # Holds the job as of its last saved step.
        self.delivery = delivery
        self.saved_steps = 0  # Under this lease only.
        self.started_at = requested_at
        self.revoked_at: float | None = None
        self._revoke_reason = ""
        self._last_heartbeat_at = requested_at
        self._last_progress_at = requested_at
        self._limits = limits
        self._now = now

    @property
    def is_done(self) -> bool:
        """Whether the job has saved its final step."""
        return self.lease.job.state is JobState.DONE

    @property
    def is_suspect(self) -> bool:
        """Whether the job may crash workers: it lost one since its last step, or several lately."""
        # `starts` counts this lease, and those lost to a crash or hang since the last saved step.
        return self.lease.job.starts > 1 or self.lease.crashes_often

    @property
    def should_yield_to_suspects(self) -> bool:
        """Whether a job that often crashes workers should now let the next suspect run."""
        ran_long_enough = self._now() - self.started_at >= self._limits.renew.total_seconds()
        return self.lease.crashes_often and self.saved_steps > 0 and ran_long_enough

    def check(self) -> None:
        """Raise LeaseLost if the lease was revoked or its last accepted heartbeat is too old."""
        if self.revoked_at is not None:
            raise LeaseLost(self._revoke_reason)
        elapsed = self._now() - self._last_heartbeat_at
        if elapsed > self._limits.local_deadline.total_seconds():
            message = f"no heartbeat of job {self.lease.job.id} was accepted for {elapsed:.1f} s"
            raise LeaseLost(message)

    def advanced(self, job: Job) -> None:
        """Record a saved step and restart the stall timer; `job` is the updated job."""
        self.lease = replace(self.lease, job=job)
        self.saved_steps += 1
        self._last_progress_at = self._now()

    def record_heartbeat(self, sent_at: float) -> None:
        """Record that the database accepted the heartbeat that was sent at `sent_at`."""
        self._last_heartbeat_at = max(self._last_heartbeat_at, sent_at)

    def revoke(self, reason: str) -> None:
        """Make the handler stop at its next step."""
        if self.revoked_at is None:
            self._revoke_reason = reason
            self.revoked_at = self._now()

    def is_stalled(self) -> bool:
        """Return whether the handler has stored nothing for the stall limit."""
        return self._now() - self._last_progress_at > self._limits.stall.total_seconds()

    def is_unresponsive(self) -> bool:
        """Return whether the handler still runs a full lease period after the revocation."""
        if self.revoked_at is None:
            return False
        return self._now() - self.revoked_at > self._limits.lease.total_seconds()


class WaitingSuspect(NamedTuple):
    """A job that may have crashed earlier workers. A worker runs only one such job at a time."""

    last_leased_at: float  # Unix time
    delivery: Delivery


class ActiveLeases:
    """All leases of a worker, from when they are granted until their outcome is recorded."""

    def __init__(self) -> None:
        self.suspects: dict[int, WaitingSuspect] = {}
        """The suspects that this worker has received but not yet leased, by job ID."""
        self.needs_repair = False
        """Set after a lost lease or a server failure, so that stranded jobs are looked for."""
        self._lock = threading.Lock()
        self._by_job_id: dict[int, ActiveLease] = {}
        self._superseded: list[ActiveLease] = []

    def add(self, active: ActiveLease) -> None:
        """Add a lease; an older one of the same job is revoked, and stays until it is dropped."""
        job_id = active.lease.job.id
        with self._lock:
            previous = self._by_job_id.get(job_id)
            if previous is not None:
                # Keep tracking the old lease, or a hang of its handler would go unnoticed.
                previous.revoke(f"job {job_id} was leased again by this process")
                self._superseded.append(previous)
            self._by_job_id[job_id] = active

    def drop(self, active: ActiveLease) -> None:
        """Remove a lease; a newer lease of the same job stays."""
        with self._lock:
            if self._by_job_id.get(active.lease.job.id) is active:
                del self._by_job_id[active.lease.job.id]
            elif active in self._superseded:
                self._superseded.remove(active)

    def all(self) -> Sequence[ActiveLease]:
        """Return all leases, including superseded ones that have not been dropped yet."""
        with self._lock:
            return (*self._superseded, *self._by_job_id.values())

    def get(self, job_id: int) -> ActiveLease | None:
        """Return the newest lease of a job, None when there is none."""
        with self._lock:
            return self._by_job_id.get(job_id)

    def message_ids(self) -> frozenset[str]:
        """Return the message IDs of the leased jobs and of the waiting suspects.

        The messages of waiting suspects are not renewed, so other workers can take them over.
        """
        waiting = [suspect.delivery for suspect in self.suspects.values()]
        deliveries = [*waiting, *(active.delivery for active in self.all())]
        return frozenset(delivery.token.message_id for delivery in deliveries)
