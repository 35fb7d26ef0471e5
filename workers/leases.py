"""Turn deliveries into leases, and answer those that got none.

When a delivery gets no lease, its message is treated as follows:

- Another worker has the job: it is left pending.
- The job is in the other pool: it is moved. That is tested first, so that a stray message leaves
  the wrong stream at once.
- The job has ended, or is not due or admitted: it is removed.
- No starts are left, there is no such job, or it is unreadable: it is dead-lettered.
- The kind of job is unknown: it is removed, and the job is offered again after a minute.
- This worker already runs a suspect job: it is kept, and now and then offered to other workers.
- Its format version is unknown: it is left for a newer worker, up to 20 deliveries.
"""

import math
import uuid
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import Any

import structlog

from ppcfetch.errors import DatabaseUnavailable, StreamUnavailable
from ppcfetch.infrastructure.logs import batched
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery, Lease, LeaseRefusal, Limits, RefusalReason
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.settle import answer
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLease, ActiveLeases
from workers.admitter import Admitter

MAX_DELIVERIES_OF_UNKNOWN_VERSION = 20
"""Deliveries after which a message of a version that no worker knows is dead-lettered."""

REPEAT_SECONDS = 0.1


class Leasing:
    """Leases jobs for the deliveries of a read."""

    def __init__(
        self,
        ports: WorkerPorts,
        *,
        leases: ActiveLeases,
        pool: Pool,
        limits: Limits,
        admitter: Admitter,
        showing_life: Callable[[], AbstractContextManager[None]] = nullcontext,
    ) -> None:
        """Keep the ports of one consumer in one pool."""
        self._jobs = ports.jobs
        self._acks = ports.acks
        self._leases = leases
        self._holder = ports.holder
        self._pool = pool
        self._limits = limits
        self._clock = ports.clock
        self._admitter = admitter
        self._showing_life = showing_life
        self._offer_at = -math.inf

    def lease(self, deliveries: Sequence[Delivery]) -> Sequence[ActiveLease]:
        """Lease what can be leased, and answer the rest.

        Raises: StreamUnavailable, DatabaseUnavailable. Deliveries without an answer stay pending
        under our name until they are recovered.
        """
        by_job: dict[int, Delivery] = {}
        for delivery in self._readable(deliveries):
            if delivery.job_id is not None:
                by_job.setdefault(delivery.job_id, delivery)
        if not by_job:
            return ()
        with self._showing_life():
            return self._lease(by_job, suspects=False)

    def lease_suspect(self) -> Sequence[ActiveLease]:
        """Lease one job that may have killed its last worker, unless such a job runs here.

        So a job that kills its workers never counts a start against another such job, and a healthy
        one that was beside it stores something before it is beside it again. The job whose last
        lease is oldest is first, so none waits twice for a job that keeps killing its workers.
        """
        suspects = self._leases.suspects
        if not suspects or self._runs_suspect():
            return ()
        job_id = min(suspects, key=lambda job_id: suspects[job_id][0])
        _, delivery = suspects.pop(job_id)
        with self._showing_life():
            return self._lease({job_id: delivery}, suspects=True)

    def offer_suspects(self) -> None:
        """Publish the waiting suspects again, once a heartbeat, for a worker that runs none.

        Call this only when the stream is empty, so that the jobs lose no place in line. Without
        another free worker they come back at once.
        """
        suspects, now = self._leases.suspects, self._clock.monotonic()
        if suspects and now >= self._offer_at and self._runs_suspect():
            self._offer_at = now + self._limits.renew.total_seconds()
            in_turn = sorted(suspects.values(), key=lambda waiting: waiting[0])
            with suppress(StreamUnavailable):  # They go on waiting here.
                self._acks.move([delivery for _, delivery in in_turn], self._pool)
                suspects.clear()

    def _runs_suspect(self) -> bool:
        return any(held.is_suspect for held in self._leases.all())

    def _lease(self, by_job: Mapping[int, Delivery], *, suspects: bool) -> Sequence[ActiveLease]:
        asked = self._clock.monotonic()
        answers = self._take(list(by_job), suspects=suspects)
        log = structlog.get_logger().bind(pool=str(self._pool), consumer=self._holder.consumer)
        held = []
        refused = []
        with batched():
            for job_id, delivery in by_job.items():
                match answers[job_id]:
                    case Lease() as lease:
                        held.append(self._begin(lease, delivery, asked))
                        _log_lease(log, lease)
                    case LeaseRefusal() as refusal:
                        refused.append((delivery, refusal))
        self._answer(refused)
        if held:
            # These messages no longer wait, so the stream has room for those whose turn is next.
            self._admitter.wake(())
        return held

    def _begin(self, lease: Lease, delivery: Delivery, asked: float) -> ActiveLease:
        held = ActiveLease(
            lease, delivery, limits=self._limits, now=self._clock.monotonic, asked=asked
        )
        self._leases.add(held)
        return held

    def _take(
        self, job_ids: Sequence[int], *, suspects: bool
    ) -> Mapping[int, Lease | LeaseRefusal]:
        """Request leases, again under the same request id while no answer comes."""
        request = uuid.uuid4().hex
        takings = [LeaseRequest(job_id, request) for job_id in job_ids]
        give_up = self._clock.monotonic() + self._limits.lease.total_seconds() / 2
        while True:
            try:
                return self._jobs.take_lease(
                    takings, holder=self._holder, pool=self._pool, suspects=suspects
                )
            except DatabaseUnavailable:
                if self._clock.monotonic() > give_up:
                    raise
                self._clock.sleep(REPEAT_SECONDS)

    def _answer(self, refused: Sequence[tuple[Delivery, LeaseRefusal]]) -> None:
        for delivery, refusal in refused:
            if refusal.why is RefusalReason.SUSPECT:
                self._leases.suspects[refusal.job_id] = refusal.leased_at, delivery
            mine = self._leases.of(refusal.job_id) if refusal.why is RefusalReason.HELD else None
            if mine is not None:
                # Redis lost the first message of a job that we are running: from now on this
                # delivery is the one to renew and to settle.
                mine.delivery = delivery
        try:
            answer(refused, acks=self._acks)
        except StreamUnavailable as silent:
            # The jobs leased by the same call must run all the same.
            structlog.get_logger().warning("deliveries.left", count=len(refused), error=str(silent))

    def _readable(self, deliveries: Sequence[Delivery]) -> list[Delivery]:
        readable = []
        for delivery in deliveries:
            if delivery.job_id is not None:
                readable.append(delivery)
            elif delivery.version is None:
                self._acks.dead_letter(delivery, "the message cannot be read")
            elif delivery.token.deliveries > MAX_DELIVERIES_OF_UNKNOWN_VERSION:
                reason = f"no worker knows version {delivery.version} of the message"
                self._acks.dead_letter(delivery, reason)
        return readable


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
