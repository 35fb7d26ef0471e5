"""A killed worker's job goes on long before its lease ends, and a living worker keeps its own."""

import os
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress
from itertools import pairwise, product
from time import monotonic

import psutil
import pytest

from tests.e2e.deployment import SHORT_LEASES, assert_truth
from tests.e2e.successors import (
    LONG,
    REASONS,
    SUPERVISORS,
    age_recoveries,
    begin_long_check,
    hide_locks,
    supervised,
    wait_for_takeover,
)
from tests.support.servers.embedded import heal
from tests.support.tiers import IS_SOAK, sample
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

AN_HOUR = {"PPCFETCH_LEASE_SECONDS": "3600"}
"""No test waits so long, so a takeover proves evidence of a death."""
LOOKS = sample(3, soak=30)
"""Seconds for which a fault lasts. Two looks, a second apart, would take a job over."""
LOWEST_PRIORITY = 19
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
STOPPED_WHILE_STARTING = """
import signal, sys
from contextlib import contextmanager
from ppcfetch.pool import Pool
from ppcfetch.settings import load_settings
from ppcfetch.wiring.worker import open_worker
from workers.main import run_worker

@contextmanager
def stopped(*arguments, **options):
    with open_worker(*arguments, **options) as ports:
        signal.raise_signal(signal.SIGTERM)
        yield ports

sys.exit(run_worker(load_settings(), pool=Pool.INTERACTIVE, threads=1, opening=stopped))
"""


def begin(deployment, pool="interactive"):
    """Return a worker that runs a long check, and an idle one beside it."""
    deployment.settings |= AN_HOUR | {"PPCFETCH_BULK_SECONDS": "3600"}
    holder = deployment.start_worker(pool)
    begin_long_check(deployment, pool)
    return holder, deployment.start_worker(pool)


def let_pass(seconds):
    until = monotonic() + seconds
    wait_until(lambda: monotonic() > until, describe="the fault has lasted", timeout=seconds + 60)


@pytest.mark.quick_cases("interactive")
@pytest.mark.parametrize("pool", REASONS)
def test_a_killed_workers_job_goes_on_without_waiting_for_its_lease(deployment, pool):
    holder, other = begin(deployment, pool)

    for kills in range(1, sample(1, soak=10) + 1):
        holder.kill()
        (recovered,) = wait_until(lambda o=other: o.events("job.recovered"), describe="a takeover")
        deployment.wait_for_pages(LONG, recovered["page"] + 1)
        assert deployment.one("SELECT count(*) FROM recoveries") == kills
        if IS_SOAK:
            age_recoveries(deployment)
            holder, other = other, deployment.start_worker(pool)

    pages = [row["page"] for row in deployment.query("SELECT page FROM page_log ORDER BY page")]
    assert pages == list(range(1, len(pages) + 1))


def test_a_worker_that_is_stopped_while_it_starts_frees_its_name(deployment):
    """A name that is still taken would keep all workers from starting after a restore."""
    deployment.settings |= AN_HOUR

    code = deployment.start("stopped", "-c", STOPPED_WHILE_STARTING).wait()

    (started,) = deployment.start_worker().events("worker.started")
    assert (code, started["consumer"]) == (0, "interactive.1")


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
    assert after.splitlines()[1].startswith(f"  job 1, check {LONG}: page")
    assert "interactive.1: gone" in workers
    assert "No worker is running." in workers


@pytest.mark.parametrize(
    ("supervisor", "pool"),
    sample(
        [("systemd", "bulk"), ("Compose", "interactive")], soak=list(product(SUPERVISORS, REASONS))
    ),
)
def test_the_successor_of_the_only_worker_does_not_wait_for_the_lease(deployment, supervisor, pool):
    deployment.settings |= AN_HOUR

    with supervised(deployment, supervisor, pool) as replace_worker:
        replace_worker()
        wait_for_takeover(deployment, since=0)

    assert deployment.one("SELECT last_holder FROM recoveries") == f"{pool}.1"


def test_a_restarted_worker_takes_its_interrupted_jobs_before_those_that_wait(deployment):
    deployment.settings |= AN_HOUR | {"PPCFETCH_BULK_SECONDS": "3600"}
    deployment.behave(latency_ms=500)
    domains = [f"ads-{200_000 + number}.example" for number in range(8)]
    deployment.ask(*domains[:4], reason=REASONS["bulk"])
    holder = deployment.start_worker("bulk", threads=4)
    for domain in domains[:4]:
        deployment.wait_for_pages(domain, 2)
    deployment.ask(*domains[4:], reason=REASONS["bulk"])

    holder.kill()
    wait_until(lambda: "is dead" in deployment.run("status")[1], describe="both servers know")
    successor = deployment.start_worker("bulk", threads=4)

    wait_until(lambda: len(successor.events("lease.taken")) >= 4, describe="its threads are busy")
    assert sorted(event["subject"] for event in successor.events("lease.taken")[:4]) == domains[:4]


def test_a_job_that_is_taken_over_waits_for_the_rate_limit(deployment):
    """The killed worker's request has used up the only permit of an hour."""
    deployment.settings |= AN_HOUR | {"PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND": "0.0002"}
    deployment.behave(latency_ms=20_000)
    holder = deployment.start_worker()
    deployment.ask("ads-250.example")
    wait_until(lambda: deployment.requests()["searches"], describe="it has asked")

    holder.kill()
    other = deployment.start_worker()

    wait_until(lambda: other.events("job.waited"), describe="the job waits in line")
    assert len(other.events("job.recovered")) == len(deployment.requests()["searches"]) == 1


def test_the_lease_decides_where_logins_may_not_see_locks_and_doctor_says_so(deployment):
    deployment.settings |= SHORT_LEASES
    hide_locks(deployment)
    holder = deployment.start_worker(**AN_HOUR, PPCFETCH_STALL_SECONDS="10800")
    begin_long_check(deployment, "interactive")
    doctor = deployment.run("doctor")[1]

    holder.kill()
    other = deployment.start_worker()

    wait_for_takeover(deployment, since=0)
    assert other.events("worker.absent", "receiver.failed") == []
    assert "jobs of interactive.1 are taken over after the lease" in doctor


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

    deployment.wait_for_pages(LONG, deployment.pages(LONG) + 2)
    assert other.events("lease.taken", "worker.absent") == holder.events("lease.lost") == []
    assert deployment.one("SELECT count(*) FROM recoveries") == 0


def test_a_worker_keeps_its_job_beside_ten_busy_processes_for_each_core(deployment):
    """They share one core with the holder, or all cores under SOAK=1.

    Like the holder they have the lowest priority, so all ten weigh a seventh of another test.
    """
    deployment.settings |= AN_HOUR
    # Linux shares the cores between sessions first, and a forked worker would have its own.
    fork_server, deployment.fork_server = deployment.fork_server, None
    holder = deployment.start_worker()
    deployment.fork_server = fork_server
    begin_long_check(deployment, "interactive")
    other = deployment.start_worker()
    cores = sorted(os.sched_getaffinity(0))[: sample(1, soak=None)]

    def confine(thread):
        with suppress(ProcessLookupError):
            os.setpriority(os.PRIO_PROCESS, thread, LOWEST_PRIORITY)
            os.sched_setaffinity(thread, cores)

    for thread in psutil.Process(holder.popen.pid).threads():
        confine(thread.id)
    with ExitStack() as ended, ExitStack() as killed:
        for _ in range(10 * len(cores)):
            busy = ended.enter_context(subprocess.Popen([sys.executable, "-IS", "-c", SPIN]))
            killed.callback(busy.kill)
            confine(busy.pid)
        let_pass(LOOKS)
    while_alive = other.events("lease.taken", "worker.absent") + holder.events("lease.lost")
    holder.kill()

    assert while_alive == []
    wait_until(lambda: other.events("job.recovered"), describe="only its death is noticed")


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
