"""A killed worker's job goes on long before its lease ends, and a living worker keeps its own."""

import os
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress
from itertools import pairwise
from time import monotonic

import pytest

from ppcfetch.fetching.refresh.fetch import FetchReason
from tests.e2e.deployment import SLOW_PAGE_MS, assert_truth
from tests.support.servers.embedded import heal
from tests.support.tiers import IS_SOAK, first_only, sample
from tests.support.waiting import wait_until

LONG = "ads-200000.example"
AN_HOUR = {"PPCFETCH_LEASE_SECONDS": "3600"}
"""No test waits so long, so a takeover proves evidence of a death."""
LOOKS = sample(3, soak=30)
"""Seconds for which a fault lasts. Two looks, a second apart, would take a job over."""
REASONS = {"interactive": FetchReason.PERSON, "bulk": FetchReason.IMPORT}
SPIN = "import os\nparent = os.getppid()\nwhile os.getppid() == parent: pass"
POISONED = """
import os, sys
from dataclasses import replace
from contextlib import contextmanager
from ppcfetch.infrastructure import logs
from ppcfetch.pool import Pool
from ppcfetch.settings import load_settings
from ppcfetch.wiring.worker import open_worker
from workers.main import run_worker

@contextmanager
def poisoned(*arguments, **options):
    with open_worker(*arguments, **options) as ports:
        def walk(run):
            if run.lease.job.subject == sys.argv[1]:
                os.kill(os.getpid(), 9)
            return ports.handlers["walk"](run)
        yield replace(ports, handlers={**ports.handlers, "walk": walk})

logs.configure(pool="interactive")
run_worker(load_settings(), pool=Pool.INTERACTIVE, threads=4, opening=poisoned)
"""


def begin(deployment, pool="interactive"):
    """Return a worker that runs a long check, and an idle one beside it."""
    deployment.settings |= AN_HOUR | {"PPCFETCH_BULK_SECONDS": "3600"}
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    holder = deployment.start_worker(pool)
    deployment.ask(LONG, reason=REASONS[pool])
    deployment.wait_for_pages(LONG, 1)
    return holder, deployment.start_worker(pool)


def let_pass(seconds):
    until = monotonic() + seconds
    wait_until(lambda: monotonic() > until, describe="the fault has lasted", timeout=seconds + 60)


def assert_kept(deployment, holder, other):
    deployment.wait_for_pages(LONG, deployment.pages(LONG) + 2)
    assert other.events("lease.taken", "worker.absent") == holder.events("lease.lost") == []
    assert deployment.one("SELECT count(*) FROM recoveries") == 0


@pytest.mark.parametrize("pool", first_only(REASONS))
def test_a_killed_workers_job_goes_on_without_waiting_for_its_lease(deployment, pool):
    holder, other = begin(deployment, pool)

    for kills in range(1, sample(1, soak=10) + 1):
        holder.kill()
        (recovered,) = wait_until(lambda o=other: o.events("job.recovered"), describe="a takeover")
        deployment.wait_for_pages(LONG, recovered["page"] + 1)
        assert deployment.one("SELECT count(*) FROM recoveries") == kills
        if IS_SOAK:
            holder, other = other, deployment.start_worker(pool)

    pages = [row["page"] for row in deployment.query("SELECT page FROM page_log ORDER BY page")]
    assert pages == list(range(1, len(pages) + 1))


@pytest.mark.proof
def test_status_names_the_only_worker_as_dead_and_its_successor_goes_on(deployment):
    holder, other = begin(deployment)
    other.signal(signal.SIGTERM)
    other.wait()
    before, doctor = deployment.run("status")[1], deployment.run("doctor")[1]

    holder.kill()
    wait_until(lambda: "is dead" in deployment.run("status")[1], describe="status says so")
    after, workers = deployment.run("status")[1], deployment.run("status", "--workers")[1]
    successor = deployment.start_worker()

    wait_until(lambda: successor.events("job.recovered"), describe="the job is taken over")
    assert "Worker " not in before
    assert "jobs of interactive.1 are taken over within seconds if killed" in doctor
    assert f"pid {holder.popen.pid} " in after.splitlines()[0]
    assert after.splitlines()[1].startswith(f"  job 1, walk {LONG}: page")
    assert "interactive.1: gone" in workers
    assert "No worker is running." in workers


@pytest.mark.proof
def test_a_living_worker_keeps_its_job_through_a_freeze_and_restarts_of_both_servers(
    deployment, postgres_server, valkey_server
):
    """It is frozen through the restarts, so that it cannot hurry to show that it lives."""
    holder, other = begin(deployment)

    def connections_of_other():
        return deployment.one(
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()"
            " AND application_name = 'ppcfetch lease interactive'"
        )

    holder.signal(signal.SIGSTOP)
    let_pass(LOOKS)  # under SOAK=1, half of the default lease
    for server in (valkey_server, postgres_server):
        server.stop()
        heal(server)
        wait_until(connections_of_other, describe="the other worker looks again")
        let_pass(LOOKS)
    holder.signal(signal.SIGCONT)

    assert_kept(deployment, holder, other)


@pytest.mark.proof
def test_a_worker_keeps_its_job_beside_ten_busy_processes_for_each_core(deployment):
    """They share one core with the holder. Under SOAK=1 they have all cores."""
    holder, other = begin(deployment)
    cores = sorted(os.sched_getaffinity(0))[: sample(1, soak=None)]
    for thread in os.listdir(f"/proc/{holder.popen.pid}/task"):  # noqa: PTH208 - only the names
        with suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread), cores)

    with ExitStack() as stack:
        for _ in range(10 * len(cores)):
            busy = stack.enter_context(subprocess.Popen([sys.executable, "-IS", "-c", SPIN]))
            stack.callback(busy.kill)
            os.sched_setaffinity(busy.pid, cores)
        let_pass(LOOKS)

    assert_kept(deployment, holder, other)


@pytest.mark.proof
def test_a_job_that_kills_its_workers_dies_alone_and_no_faster_than_leases_pass(deployment):
    lease, starts, poison = 2, sample(3, soak=5), "ads-99.example"
    healthy = [f"ads-{size}.example" for size in (650, 750)]
    deployment.settings |= {
        "PPCFETCH_LEASE_SECONDS": str(lease),
        "PPCFETCH_STALL_SECONDS": "60",
        "PPCFETCH_MAX_STARTS": str(starts),
    }
    deployment.behave(latency_ms=100)
    deployment.ask(poison, *healthy)
    workers = []

    def supervise():
        if not workers or workers[-1].popen.poll() is not None:
            workers.append(deployment.start("poisoned", "-c", POISONED, poison))
        return not deployment.one("SELECT count(*) FROM fetches WHERE state = 'active'")

    wait_until(supervise, describe="all checks have ended", timeout=300)

    jobs = deployment.query("SELECT state, finished_at FROM jobs WHERE kind = 'walk' ORDER BY id")
    takeovers = deployment.query("SELECT recovered_at FROM recoveries WHERE job_id = 1 ORDER BY 1")
    times = [row["recovered_at"] for row in takeovers] + [jobs[0]["finished_at"]]
    assert [job["state"] for job in jobs] == ["dead", "done", "done"]
    assert len(times) == starts
    assert all((later - earlier).total_seconds() >= lease for earlier, later in pairwise(times))
    for domain in healthy:
        assert_truth(deployment, domain)
