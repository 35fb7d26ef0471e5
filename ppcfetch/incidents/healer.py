"""Replay an outage in which a repair task floods the queue, for `ppcfetch incident healer`.

The naive task republishes every job that has waited long. ppcfetch's periodic repair, the sweep,
publishes only the jobs that have no message.
"""

import time
from collections import Counter
from datetime import timedelta

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.incidents.evidence import (
    Figures,
    Replay,
    count_losses,
    read_check_evidence,
    wait_until_all_ended,
)
from ppcfetch.incidents.naive import NaiveQueue
from ppcfetch.incidents.rig import Rig
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.postgres.sweep import PostgresSweepStore
from ppcfetch.queue.sweep import sweep

DOMAINS = [f"ads-{number}.example" for number in range(11, 114)]
"""These domains differ from the other replays', because `incident all` uses one database."""
ROUNDS = 200
SWEEPERS = [LeaseHolder(f"bulk.{number}", f"healer {number}") for number in (1, 2, 3)]
ROUND_INTERVAL_LEASES = 0.02
"""The time between repair rounds, as a fraction of a lease period; jobs wait far longer."""
STORY = (
    f"{len(DOMAINS)} jobs wait while no worker is running. {ROUNDS} times, the usual repair"
    " publishes every job again that has waited too long. Ours first looks at which messages exist."
)


def replay(rig: Rig) -> Replay:
    """Repair a queue of 103 jobs without workers in both ways, then let our worker run them."""
    naive = _run_naive(rig)
    ours = _run_ppcfetch(rig)
    is_reproduced = naive["messages"] > len(DOMAINS) * ROUNDS
    return Replay("healer", STORY, naive, ours, is_reproduced)


def _run_naive(rig: Rig) -> Figures:
    queue = NaiveQueue(rig.redis, "healer")
    queue.create_group(at="0")
    queue.publish(DOMAINS)
    for _ in range(ROUNDS):
        time.sleep(rig.lease * ROUND_INTERVAL_LEASES)
        # The usual mistake: a job that has not started by now "must have lost its message".
        started = queue.started()
        queue.publish([name for name in DOMAINS if name not in started])
    messages = queue.messages()
    return {
        "jobs": len(messages),
        "rounds_of_healing": ROUNDS,
        "messages": sum(messages.values()),
        "most_messages_of_one_job": max(messages.values()),
        "lost": len(DOMAINS) - len(messages),
        "doubled": sum(messages.values()) - len(messages),
    }


def _run_ppcfetch(rig: Rig) -> Figures:
    services, settings = rig.services, rig.settings
    store = PostgresSweepStore(services.writing, settings.limits, window=settings.window)
    rig.request(DOMAINS, CheckReason.IMPORT)
    for number in range(ROUNDS):
        time.sleep(rig.lease * ROUND_INTERVAL_LEASES)
        sweep(
            SWEEPERS[number % len(SWEEPERS)],
            store=store,
            publisher=services.publisher,
            maintenance=services.maintenance,
            lock_ttl=timedelta(0),  # The lock expires immediately, so every sweeper gets to sweep.
        )
    _due_jobs, live_messages = services.read_ledger()
    messages = Counter(message.job_id for message in live_messages)
    rig.print_line("Starting a worker for our queue …")
    workers = rig.start_workers("bulk")
    wait_until_all_ended(rig, DOMAINS)
    rig.stop(workers)
    checks = read_check_evidence(services.reading, DOMAINS)
    return {
        "jobs": len(checks),
        "rounds_of_healing": ROUNDS,
        "messages": messages.total(),
        "most_messages_of_one_job": max(messages.values(), default=0),
        **count_losses(rig, DOMAINS),
    }
