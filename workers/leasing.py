"""Lease the jobs named by the Redis messages (deliveries) that a worker has received.

A *suspect* is a job that may have crashed earlier workers. When a job is not leased, the reason
decides what happens to its message:

- Another worker has the job: leave the message pending.
- The job is in the other pool: move the message there, even if the job is running.
- The job has ended, or is not yet due or admitted to the stream: delete the message.
- The job crashed too often or does not exist, or the message is malformed: dead-letter it.
- The job's kind is unknown: delete the message; the job is published again after a minute.
- The job is a suspect: keep the message until no other suspect runs here, or pass it on.
- The format version is unknown: leave the message for a newer worker, for up to 20 deliveries.
"""

import math
import uuid
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import Any

import structlog

from ppcfetch.errors import DatabaseUnavailable, StreamUnavailable
from ppcfetch.infrastructure.logs import batched_logs
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery, Lease, LeaseLimits, LeaseRefusal, RefusalReason
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.settle import handle_refusals
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLease, ActiveLeases, WaitingSuspect
from workers.admitter import Admitter

MAX_DELIVERIES_OF_UNKNOWN_VERSION = 20
"""Deliveries after which a message of a version that no worker knows is dead-lettered."""

RETRY_SECONDS = 0.1


class Leasing:
    """Takes leases on behalf of a worker's main loop."""

    def __init__(
        self,
        ports: WorkerPorts,
        *,
        leases: ActiveLeases,
        pool: Pool,
        limits: LeaseLimits,
        admitter: Admitter,
        keep_alive: Callable[[], AbstractContextManager[None]] = nullcontext,
    ) -> None:
        """`keep_alive` keeps the worker marked as alive in Redis during a lease request."""
        self._jobs = ports.jobs
        self._acks = ports.acks
        self._leases = leases
        self._holder = ports.holder
        self._pool = pool
        self._limits = limits
        self._clock = ports.clock
        self._admitter = admitter
        self._keep_alive = keep_alive
        self._next_offer_at = -math.inf

    def lease(self, deliveries: Sequence[Delivery]) -> Sequence[ActiveLease]:
        """Try to lease the deliveries' jobs, and return the granted leases.

        Raises: StreamUnavailable, DatabaseUnavailable. Unhandled deliveries then stay pending under
        this consumer until they are recovered.
        """
        by_job: dict[int, Delivery] = {}
        for delivery in deliveries:
            if delivery.job_id is None:
                self._handle_unreadable(delivery)
            else:
                by_job.setdefault(delivery.job_id, delivery)
        if not by_job:
            return ()
        with self._keep_alive():
            return self._lease_jobs(by_job, accepts_suspects=False)

    def lease_suspect(self) -> Sequence[ActiveLease]:
        """Lease one waiting suspect, unless this worker is already running a suspect.

        A crash makes suspects of innocent jobs too. Running suspects singly keeps the next crash
        from counting against them, and lets them save a step. The least recently leased job goes
        first, so that no job waits twice for the real culprit.
        """
        suspects = self._leases.suspects
        if not suspects or self._is_running_suspect():
            return ()
        job_id = min(suspects, key=lambda job_id: suspects[job_id].last_leased_at)
        delivery = suspects.pop(job_id).delivery
        with self._keep_alive():
            return self._lease_jobs({job_id: delivery}, accepts_suspects=True)

    def offer_suspects(self) -> None:
        """Republish the waiting suspects for other workers, at most once per heartbeat.

        Call this only when the stream is empty, so that the jobs lose no queue position. If no
        other worker is free, this worker receives them again immediately.
        """
        suspects = self._leases.suspects
        now = self._clock.monotonic()
        if not suspects or now < self._next_offer_at or not self._is_running_suspect():
            return
        self._next_offer_at = now + self._limits.renew.total_seconds()
        oldest_first = sorted(suspects.values(), key=lambda suspect: suspect.last_leased_at)
        with suppress(StreamUnavailable):  # The suspects then keep waiting here.
            self._acks.move([suspect.delivery for suspect in oldest_first], self._pool)
            suspects.clear()

    def _is_running_suspect(self) -> bool:
        return any(active.is_suspect for active in self._leases.all())

    def _lease_jobs(
        self, by_job: Mapping[int, Delivery], *, accepts_suspects: bool
    ) -> Sequence[ActiveLease]:
        requested_at = self._clock.monotonic()
        results = self._request_leases(list(by_job), accepts_suspects=accepts_suspects)
        log = structlog.get_logger().bind(pool=str(self._pool), consumer=self._holder.consumer)
        granted = []
        refused = []
        with batched_logs():
            for job_id, delivery in by_job.items():
                match results[job_id]:
                    case Lease() as lease:
                        granted.append(self._register_lease(lease, delivery, requested_at))
                        _log_lease(log, lease)
                    case LeaseRefusal() as refusal:
                        refused.append((delivery, refusal))
        self._handle_refusals(refused)
        if granted:
            self._admitter.wake()  # Leasing has made room in the stream for more jobs.
        return granted

    def _register_lease(self, lease: Lease, delivery: Delivery, requested_at: float) -> ActiveLease:
        active = ActiveLease(
            lease,
            delivery,
            limits=self._limits,
            now=self._clock.monotonic,
            requested_at=requested_at,
        )
        self._leases.add(active)
        return active

    def _request_leases(
        self, job_ids: Sequence[int], *, accepts_suspects: bool
    ) -> Mapping[int, Lease | LeaseRefusal]:
        """Request leases, retrying under the same lease ID for up to half a lease period."""
        lease_id = uuid.uuid4().hex
        requests = [LeaseRequest(job_id, lease_id) for job_id in job_ids]
        deadline = self._clock.monotonic() + self._limits.lease.total_seconds() / 2
        while True:
            try:
                return self._jobs.take_lease(
                    requests,
                    holder=self._holder,
                    pool=self._pool,
                    accepts_suspects=accepts_suspects,
                )
            except DatabaseUnavailable:
                if self._clock.monotonic() > deadline:
                    raise
                self._clock.sleep(RETRY_SECONDS)

    def _handle_refusals(self, refused: Sequence[tuple[Delivery, LeaseRefusal]]) -> None:
        for delivery, refusal in refused:
            if refusal.reason is RefusalReason.SUSPECT:
                self._leases.suspects[refusal.job_id] = WaitingSuspect(refusal.leased_at, delivery)
            elif refusal.reason is RefusalReason.HELD:
                running = self._leases.get(refusal.job_id)
                if running is not None:
                    # Redis lost the first message of a job that we are running, so this delivery
                    # becomes the one to renew and to acknowledge.
                    running.delivery = delivery
        try:
            handle_refusals(refused, acks=self._acks)
        except StreamUnavailable as error:
            # Do not raise: the other jobs of this batch are leased and must still run.
            structlog.get_logger().warning("deliveries.left", count=len(refused), error=str(error))

    def _handle_unreadable(self, delivery: Delivery) -> None:
        """Dead-letter a message without a job ID, unless a newer worker may be able to read it."""
        if delivery.version is None:
            self._acks.dead_letter(delivery, "the message cannot be read")
        elif delivery.token.deliveries > MAX_DELIVERIES_OF_UNKNOWN_VERSION:
            reason = f"no worker knows version {delivery.version} of the message"
            self._acks.dead_letter(delivery, reason)


def _log_lease(log: Any, lease: Lease) -> None:
    if lease.recovered_from:
        log.warning(
            "job.recovered",
            job=lease.job.id,
            kind=lease.job.kind,
            subject=lease.job.subject,
            last_holder=lease.recovered_from,
            page=lease.job.pages,
        )
    log.info(
        "lease.taken",
        job=lease.job.id,
        kind=lease.job.kind,
        subject=lease.job.subject,
        fence=lease.fence,
        starts=lease.job.starts,
        page=lease.job.pages,
    )
