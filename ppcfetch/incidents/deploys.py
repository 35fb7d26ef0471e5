"""Jobs lost at every deployment: they belonged to consumer names that were never used again."""

import signal
import time
from datetime import timedelta

from ppcfetch.incidents.evidence import (
    Figures,
    Replay,
    fetches_of,
    losses,
    still_open,
    wait_until_all_ended,
)
from ppcfetch.incidents.naive import NaiveQueue
from ppcfetch.incidents.rig import Rig
from ppcfetch.operations.alarms.queue import STANDSTILL_LEASES
from ppcfetch.pool import Pool

DEPLOYS = 5
EARLY = [f"ads-{number}.example" for number in range(401, 404)]
"""Requested before the first worker starts."""
LOAD = [f"ads-{number}.example" for number in range(404, 404 + 2 * DEPLOYS + 2)]
JOBS = [*EARLY, *LOAD]
LATENCY = 0.15
SIGNALS = (signal.SIGKILL, signal.SIGTERM)
HOST = "deploys"
STORY = (
    f"{DEPLOYS} deployments under load, each in the middle of a job. The usual worker is named"
    " after host and process ID, reads only new messages, and its group began at $, after the jobs"
    " that were already waiting."
)


def replay(rig: Rig) -> Replay:
    """Deploy the usual worker several times under load, then ours."""
    rig.behave(latency_ms=round(rig.lease * LATENCY * 1000))
    naive = _naive(rig)
    ours = _ours(rig)
    rig.behave()
    shown = naive["lost"] >= len(EARLY) + DEPLOYS
    return Replay("deploys", STORY, naive, ours, shown)


def _naive(rig: Rig) -> Figures:
    queue = NaiveQueue(rig.redis, "deploys")
    queue.publish(EARLY)
    queue.join(at="$")
    load = list(LOAD)
    for number in range(DEPLOYS):
        worker = rig.start_naive("deploys", f"{HOST}-{number}")
        before = len(queue.started())
        queue.publish([load.pop(), load.pop()])
        _wait_for_a_job(rig, queue, before)
        rig.stop([worker], number=SIGNALS[number % len(SIGNALS)])
    last = f"{HOST}-{DEPLOYS}"
    worker = rig.start_naive("deploys", last)
    queue.publish(load)
    rig.wait(lambda: queue.is_read() and queue.pending().get(last) == 0, "the last worker is idle")
    rig.stop([worker])
    pending, limit = queue.pending(), _overdue_after(rig)
    rig.wait(lambda: queue.overdue(limit) == sum(pending.values()), "the alarm is set off")
    done = len(queue.finished())
    return {
        "deploys": DEPLOYS,
        "jobs": len(JOBS),
        "jobs_done": done,
        "pending_for_ever": sum(pending.values()),
        "pending_that_set_off_the_alarm": queue.overdue(limit),
        "never_delivered": len(JOBS) - len(queue.started()),
        "consumer_names": len(pending),
        "archive_pages_asked_again": rig.pages_asked_again(JOBS),
        "lost": len(JOBS) - done,
        "doubled": queue.pages_again(),
    }


def _wait_for_a_job(rig: Rig, queue: NaiveQueue, before: int) -> None:
    rig.wait(lambda: len(queue.started()) > before, "a usual worker has started a job")


def _ours(rig: Rig) -> Figures:
    inspector, began = rig.services.inspector, time.monotonic()
    rig.request(EARLY)
    load, asked = list(LOAD), list(EARLY)
    for number in range(DEPLOYS):
        workers, stop = rig.start_workers("interactive"), SIGNALS[number % len(SIGNALS)]
        if stop == signal.SIGKILL:  # real deployments are more than a lease apart
            rig.wait(lambda: len(inspector.owners()) == 1, "the last killed worker's name is free")
        new = [load.pop(), load.pop()]
        asked.extend(new)
        rig.request(new)
        rig.wait(lambda: _is_time_to_deploy(rig, asked), "a job is in the middle")
        rig.stop(workers, number=stop)
    workers = rig.start_workers("interactive")
    rig.request(load)
    wait_until_all_ended(rig, JOBS)
    rig.stop(workers)
    fetches = fetches_of(rig.services.reading, JOBS)
    took = timedelta(seconds=time.monotonic() - began)
    names = [one for one in inspector.consumers() if one.idle is not None and one.idle < took]
    return {
        "deploys": DEPLOYS,
        "jobs": len(JOBS),
        "jobs_done": sum(one.state == "done" for one in fetches),
        "pending_for_ever": sum(one.held for one in names),
        "pending_that_set_off_the_alarm": sum(
            inspector.overdue(pool, _overdue_after(rig)) for pool in Pool
        ),
        "never_delivered": sum(not one.leases for one in fetches),
        "consumer_names": len(names),
        "archive_pages_asked_again": rig.pages_asked_again(JOBS),
        **losses(rig, JOBS),
    }


def _overdue_after(rig: Rig) -> timedelta:
    return timedelta(seconds=rig.lease) * STANDSTILL_LEASES


def _is_time_to_deploy(rig: Rig, asked: list[str]) -> bool:
    """Return whether a job is in the middle, or all have ended."""
    fetches = fetches_of(rig.services.reading, asked)
    return any(one.pages and one.state == "active" for one in fetches) or not still_open(rig, asked)
