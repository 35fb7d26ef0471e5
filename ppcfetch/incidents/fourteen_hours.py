"""Replay a fourteen-hour outage in which all workers ended up running the same long job.

Naive workers never renew their Redis messages, so each takes the job over from a healthy worker.
`ppcfetch incident fourteen-hours` compares them with ppcfetch's workers.
"""

from ppcfetch.incidents.evidence import (
    Figures,
    Replay,
    count_losses,
    peak_workers,
    read_check_evidence,
    wait_until_all_ended,
)
from ppcfetch.incidents.naive import NaiveQueue
from ppcfetch.incidents.rig import Rig

WORKERS = 4
LONG_PAGES = 70
LONG_JOB_DOMAIN = f"ads-{LONG_PAGES * 100 - 1}.example"
"""The long job's domain. Its last page is one ad short: a full one would be requested twice."""
SHORT_JOB_DOMAINS = [f"ads-{number}.example" for number in range(1, 11)]
LATENCY_LEASES = 0.1
"""Each page takes this fraction of a lease period, so the long job takes about seven periods."""
INTERACTIVE_LEASES = 2.0
"""A long job must leave the interactive pool after this many lease periods."""
STORY = (
    "One job takes much longer than a lease. The usual workers take over every message that was"
    " delivered more than a lease ago, so in the end all of them run this job and none is left for"
    " the others. Ours moves the rest of the job to the bulk pool: it is delivered again, but never"
    " run by two workers at once."
)


def replay(rig: Rig) -> Replay:
    """Run one long and ten short jobs with the naive workers, then with ppcfetch's."""
    latency_ms = round(rig.lease * LATENCY_LEASES * 1000)
    rig.configure_emulator(latency_ms=latency_ms, domain=LONG_JOB_DOMAIN)
    naive = _run_naive(rig)
    ours = _run_ppcfetch(rig)
    rig.configure_emulator()  # Restore the emulator's normal speed.
    all_delayed = naive["others_that_waited_a_lease"] == naive["other_jobs"]
    is_reproduced = naive["workers_on_it_at_once"] == WORKERS and all_delayed
    return Replay("fourteen-hours", STORY, naive, ours, is_reproduced)


def _run_naive(rig: Rig) -> Figures:
    queue = NaiveQueue(rig.redis, "night")
    queue.create_group(at="0")
    workers = [
        rig.start_naive("night", f"host-{number}", claim_seconds=rig.lease)
        for number in range(WORKERS)
    ]
    rig.wait(lambda: len(queue.pending()) == WORKERS, "the usual workers have started")
    queue.publish([LONG_JOB_DOMAIN])
    # If the job ends before all workers have it, the replay reports that there was no incident.
    rig.wait(
        lambda: queue.peak_workers(LONG_JOB_DOMAIN) == WORKERS or queue.finished(),
        "all usual workers run the long job",
    )
    deliveries = queue.max_deliveries()
    queue.publish(SHORT_JOB_DOMAINS)
    job_count = 1 + len(SHORT_JOB_DOMAINS)
    rig.wait(lambda: len(queue.finished()) == job_count, "the usual workers have finished all jobs")
    rig.stop(workers)
    waits = [seconds for name, seconds in queue.waits().items() if name != LONG_JOB_DOMAIN]
    return {
        "workers": WORKERS,
        "deliveries_of_the_long_job": deliveries,
        "workers_on_it_at_once": queue.peak_workers(LONG_JOB_DOMAIN),
        **_wait_figures(rig, waits),
        "lost": job_count - len(queue.finished()),
        "doubled": queue.repeated_pages(),
    }


def _run_ppcfetch(rig: Rig) -> Figures:
    engine, jobs = rig.services.reading, [LONG_JOB_DOMAIN, *SHORT_JOB_DOMAINS]
    pools = ["interactive"] * (WORKERS - 1) + ["bulk"]
    workers = rig.start_workers(*pools, interactive_seconds=rig.lease * INTERACTIVE_LEASES)
    rig.request([LONG_JOB_DOMAIN])
    rig.wait(
        lambda: read_check_evidence(engine, [LONG_JOB_DOMAIN])[0].pages > 1,
        "the long job has started",
    )
    rig.request(SHORT_JOB_DOMAINS)
    wait_until_all_ended(rig, jobs)
    rig.stop(workers)
    short_checks = read_check_evidence(engine, SHORT_JOB_DOMAINS)
    waits = [check.waited for check in short_checks if check.waited is not None]
    return {
        "workers": len(workers),
        "deliveries_of_the_long_job": read_check_evidence(engine, [LONG_JOB_DOMAIN])[0].leases,
        "workers_on_it_at_once": peak_workers(engine, LONG_JOB_DOMAIN),
        **_wait_figures(rig, waits),
        **count_losses(rig, jobs),
    }


def _wait_figures(rig: Rig, seconds: list[float]) -> Figures:
    """Return how long the short jobs waited."""
    return {
        "other_jobs": len(seconds),
        "others_that_waited_a_lease": sum(wait > rig.lease for wait in seconds),
        "longest_wait_seconds": round(max(seconds), 2),
    }
