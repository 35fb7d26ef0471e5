"""Replay an outage in which every deployment loses jobs, for `ppcfetch incident deploys`.

A naive worker reads Redis under a new consumer name after each restart, so the messages pending
under its old name are never processed. The replay restarts workers in mid-job, first the naive ones
and then ppcfetch's, and returns the same measurements for both. Each job reads one domain's ads
from an emulated archive; `Rig` provides the temporary servers.
"""

import signal
import time
from datetime import timedelta

from ppcfetch.incidents.evidence import (
    Figures,
    Replay,
    count_losses,
    read_check_evidence,
    unfinished_domains,
    wait_until_all_ended,
)
from ppcfetch.incidents.naive import NaiveQueue
from ppcfetch.incidents.rig import Rig
from ppcfetch.operations.alarms.queue import STANDSTILL_LEASES
from ppcfetch.pool import Pool

DEPLOYS = 5
EARLY_DOMAINS = [f"ads-{number}.example" for number in range(401, 404)]
"""These are requested before the first worker starts. `ads-401.example` has 401 ads."""
LOAD_DOMAINS = [f"ads-{number}.example" for number in range(404, 404 + 2 * DEPLOYS + 2)]
"""These domains are requested two at a time, whenever a worker starts."""
DOMAINS = [*EARLY_DOMAINS, *LOAD_DOMAINS]
LATENCY_LEASES = 0.15
"""The archive's response time, as a fraction of the lease period."""
SIGNALS = (signal.SIGKILL, signal.SIGTERM)
HOST = "deploys"
STORY = (
    f"{DEPLOYS} deployments under load, each in the middle of a job. The usual worker is named"
    " after host and process ID, reads only new messages, and its group began at $, after the jobs"
    " that were already waiting."
)


def replay(rig: Rig) -> Replay:
    """Redeploy the naive worker several times under load, then do the same with ppcfetch's."""
    rig.configure_emulator(latency_ms=round(rig.lease * LATENCY_LEASES * 1000))
    naive = _run_naive(rig)
    ours = _run_ppcfetch(rig)
    rig.configure_emulator()  # Restore the emulator's normal speed.
    is_reproduced = naive["lost"] >= len(EARLY_DOMAINS) + DEPLOYS
    return Replay("deploys", STORY, naive, ours, is_reproduced)


def _run_naive(rig: Rig) -> Figures:
    queue = NaiveQueue(rig.redis, "deploys")
    queue.publish(EARLY_DOMAINS)
    queue.create_group(at="$")
    remaining = list(LOAD_DOMAINS)
    for number in range(DEPLOYS):
        worker = rig.start_naive("deploys", f"{HOST}-{number}")
        started_count = len(queue.started())
        queue.publish([remaining.pop(), remaining.pop()])
        _wait_for_job_start(rig, queue, started_count)
        rig.stop([worker], stop_signal=SIGNALS[number % len(SIGNALS)])
    # Let a final worker finish all that it can, and then count what is left behind.
    last_consumer = f"{HOST}-{DEPLOYS}"
    worker = rig.start_naive("deploys", last_consumer)
    queue.publish(remaining)
    rig.wait(
        lambda: queue.is_fully_delivered() and queue.pending().get(last_consumer) == 0,
        "the last worker is idle",
    )
    rig.stop([worker])
    pending, threshold = queue.pending(), _alarm_threshold(rig)
    rig.wait(lambda: queue.overdue(threshold) == sum(pending.values()), "the alarm is set off")
    done_count = len(queue.finished())
    return {
        "deploys": DEPLOYS,
        "jobs": len(DOMAINS),
        "jobs_done": done_count,
        "pending_for_ever": sum(pending.values()),
        "pending_that_set_off_the_alarm": queue.overdue(threshold),
        "never_delivered": len(DOMAINS) - len(queue.started()),
        "consumer_names": len(pending),
        "lost": len(DOMAINS) - done_count,
        "doubled": queue.repeated_pages(),
    }


def _wait_for_job_start(rig: Rig, queue: NaiveQueue, started_count: int) -> None:
    rig.wait(lambda: len(queue.started()) > started_count, "a usual worker has started a job")


def _run_ppcfetch(rig: Rig) -> Figures:
    inspector, started_at = rig.services.inspector, time.monotonic()
    rig.request(EARLY_DOMAINS)
    remaining, requested = list(LOAD_DOMAINS), list(EARLY_DOMAINS)
    for number in range(DEPLOYS):
        workers = rig.start_workers("interactive")
        stop_signal = SIGNALS[number % len(SIGNALS)]
        if stop_signal == signal.SIGKILL:  # real deployments are more than a lease apart
            rig.wait(lambda: len(inspector.owners()) == 1, "the last killed worker's name is free")
        batch = [remaining.pop(), remaining.pop()]
        requested.extend(batch)
        rig.request(batch)
        rig.wait(lambda: _is_time_to_deploy(rig, requested), "a job is in the middle")
        rig.stop(workers, stop_signal=stop_signal)
    workers = rig.start_workers("interactive")
    rig.request(remaining)
    wait_until_all_ended(rig, DOMAINS)
    rig.stop(workers)
    checks = read_check_evidence(rig.services.reading, DOMAINS)
    elapsed = timedelta(seconds=time.monotonic() - started_at)
    # Ignore the consumers that earlier replays left in the same Redis.
    consumers = [
        consumer
        for consumer in inspector.consumers()
        if consumer.idle is not None and consumer.idle < elapsed
    ]
    return {
        "deploys": DEPLOYS,
        "jobs": len(DOMAINS),
        "jobs_done": sum(check.state == "done" for check in checks),
        "pending_for_ever": sum(consumer.held for consumer in consumers),
        "pending_that_set_off_the_alarm": sum(
            inspector.overdue(pool, _alarm_threshold(rig)) for pool in Pool
        ),
        "never_delivered": sum(not check.leases for check in checks),
        "consumer_names": len(consumers),
        **count_losses(rig, DOMAINS),
    }


def _alarm_threshold(rig: Rig) -> timedelta:
    return timedelta(seconds=rig.lease) * STANDSTILL_LEASES


def _is_time_to_deploy(rig: Rig, domains: list[str]) -> bool:
    """Return whether a job is partly done, or all jobs have ended."""
    checks = read_check_evidence(rig.services.reading, domains)
    is_partly_done = any(check.pages and check.state == "active" for check in checks)
    return is_partly_done or not unfinished_domains(rig, domains)
