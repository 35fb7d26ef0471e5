"""A crash loop ends no other job, and a worker cut off from the database repeats nothing."""

import json
from contextlib import closing
from itertools import pairwise
from threading import Event

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason
from tests.contract.database_rig import RealRig
from tests.contract.notifications.messages_rig import Reader
from tests.contract.notifications.test_receivers import queue
from tests.e2e.deployment import assert_truth
from tests.e2e.successors import LONG
from tests.e2e.test_recovery import AN_HOUR, let_pass
from tests.support.logins import as_login
from tests.support.servers.embedded import short_folder
from tests.support.servers.link import POSTGRES, Link, dial_unix, unix_listener
from tests.support.servers.raw_server import serving
from tests.support.tiers import sample
from tests.support.waiting import PATIENCE, wait_until

pytestmark = pytest.mark.proof

SMALL = [f"ads-{size}.example" for size in (10, 20, 30)]
UNFINISHED = "SELECT count(*) FROM jobs WHERE state IN ('queued', 'running') AND subject <> %s"
# A supervisor and its workers. The large check kills each worker after two pages, and whatever
# runs beside it is too slow to save a page before that.
CRASHING = """
import os, sys, threading, time
from dataclasses import replace
from contextlib import contextmanager
from ppcfetch.infrastructure import logs
from ppcfetch.pool import Pool
from ppcfetch.settings import load_settings
from ppcfetch.wiring.worker import open_worker
from workers.main import run_worker

@contextmanager
def crashing(*arguments, **options):
    with open_worker(*arguments, **options) as ports:
        is_running, saved = threading.Lock(), []
        def walk(run):
            if run.lease.job.subject != sys.argv[1]:
                time.sleep(1.5)
                with is_running:
                    pass
                yield from ports.handlers["walk"](run)
                return
            with is_running:
                for progress in ports.handlers["walk"](run):
                    saved.extend(filter(None, [progress]))
                    if len(saved) == 2:
                        os.kill(os.getpid(), 9)
                    yield progress
        yield replace(ports, handlers={**ports.handlers, "walk": walk})

supervisor = os.getpid()
while os.fork():
    os.wait()

def end_with_supervisor():
    while os.getppid() == supervisor:
        time.sleep(0.05)
    os._exit(0)

threading.Thread(target=end_with_supervisor, daemon=True).start()
logs.configure(pool="bulk")
run_worker(load_settings(), pool=Pool.BULK, threads=4, opening=crashing)
"""


def test_a_job_that_crashes_after_progress_is_slow_and_told_and_its_neighbours_finish(deployment):
    lease = sample(2, soak=24)
    deployment.settings |= {
        "PPCFETCH_LEASE_SECONDS": str(lease),
        "PPCFETCH_STALL_SECONDS": "120",
        "PPCFETCH_SWEEP_SECONDS": "0.5",
    }

    def takeovers():
        rows = deployment.query("SELECT recovered_at FROM recoveries WHERE job_id = 1 ORDER BY 1")
        return [row["recovered_at"] for row in rows]

    def alarm():
        return deployment.one(
            "SELECT max(message) FROM alarms WHERE name = 'crash_loop' AND began_at IS NOT NULL"
        )

    deployment.ask(LONG, SMALL[0], reason=CheckReason.IMPORT)
    login = as_login(deployment.database, "workers")
    deployment.start("crashing", "-c", CRASHING, LONG, PPCFETCH_DATABASE_URL=login)
    wait_until(takeovers, describe="the first crash")
    deployment.ask(*SMALL[1:], reason=CheckReason.IMPORT)
    wait_until(lambda: not deployment.one(UNFINISHED, LONG), describe="the others end", timeout=600)

    jobs = deployment.query("SELECT state FROM jobs WHERE kind = 'walk' AND id > 1")
    assert [job["state"] for job in jobs] == ["done"] * len(SMALL)
    deployment.start_worker()  # The other pool's worker lives long enough to sweep.
    wait_until(lambda: "; job 1 " in (alarm() or ""), describe="an alarm names the job")
    assert min(b - a for a, b in pairwise(takeovers())).total_seconds() >= lease
    assert deployment.run("cancel", "1")[0] == 0
    wait_until(lambda: "job 1 " not in (alarm() or ""), describe="the alarm no longer names it")
    for domain in SMALL:
        assert_truth(deployment, domain)


@pytest.fixture
def webhook(deployment):
    """Queue a notification. Yield what its receiver gets, and an event that lets it reply."""
    received, may_reply = [], Event()

    def receive(connection):
        received.append(connection.request())
        may_reply.wait(PATIENCE)
        connection.send(b"HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n")

    deployment.settings |= AN_HOUR | {"PPCFETCH_WEBHOOK_NETWORKS": "127.0.0.1"}
    with serving(receive) as server, closing(RealRig(deployment.database)) as postgres:
        queue(Reader(postgres, port=1), server.address)
        yield received, may_reply
        may_reply.set()


def test_a_worker_whose_proxy_is_down_keeps_its_jobs_and_repeats_nothing(deployment, webhook):
    """A lock keeps the three pages from being saved before the proxy stops."""
    received, may_reply = webhook
    server = deployment.database.partition("?host=")[2].partition("&")[0]
    with short_folder() as folder, closing(RealRig(deployment.database)) as postgres:

        def proxy():
            (folder / POSTGRES).unlink(missing_ok=True)
            listener = unix_listener(f"{folder}/{POSTGRES}")
            return closing(Link(listener, dial_unix(f"{server}/{POSTGRES}")))

        with postgres.engine.connect() as lock, proxy():
            url = as_login(deployment.database.replace(server, str(folder)), "workers")
            deployment.ask(*SMALL, reason=CheckReason.IMPORT)
            lock.exec_driver_sql("SET LOCAL idle_in_transaction_session_timeout = 0")
            lock.exec_driver_sql("LOCK page_log IN SHARE MODE")
            holder = deployment.start_worker("bulk", threads=4, PPCFETCH_DATABASE_URL=url)
            wait_until(
                lambda: received and len(deployment.requests()["searches"]) == len(SMALL),
                describe="three searches and a webhook are under way",
            )
        may_reply.set()
        other = deployment.start_worker("bulk", threads=4)
        let_pass(sample(3, soak=8))
        workers = json.loads(deployment.run("status", "--workers", "--json")[1])["workers"]
        with proxy():
            wait_until(lambda: not deployment.one(UNFINISHED, ""), describe="all jobs end")

    assert (len(deployment.requests()["searches"]), len(received)) == (len(SMALL), 1)
    assert other.events("job.recovered", "worker.absent") == holder.events("lease.lost") == []
    assert [(worker["state"], worker["cut_off"]) for worker in workers] == [
        ("busy", True),
        ("idle", False),
    ]


def test_a_notification_waits_for_its_lease_while_a_check_beside_it_goes_on(deployment, webhook):
    received, _ = webhook
    deployment.behave(latency_ms=20_000)
    deployment.ask(LONG, reason=CheckReason.IMPORT)
    holder = deployment.start_worker("bulk")
    wait_until(lambda: received and deployment.requests()["searches"], describe="both jobs run")

    holder.kill()
    other = deployment.start_worker("bulk")

    (recovered,) = wait_until(lambda: other.events("job.recovered"), describe="a takeover")
    assert recovered["subject"] == LONG
    expired = {job for event in other.events("worker.absent") for job in event["jobs"]}
    assert expired == {recovered["job"]}
