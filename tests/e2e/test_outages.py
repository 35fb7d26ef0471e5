"""Servers that stop, lose everything or hang during a check."""

import signal

import pytest
from redis import Redis

from ppcfetch.infrastructure.database.connection import SHORT_TIMEOUT_SECONDS
from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.e2e.deployment import SHORT_LEASES, SLOW_PAGE_MS, Deployment, assert_truth
from tests.e2e.loopback import ask
from tests.e2e.test_checks import DOMAIN, LAP, PAGES
from tests.support.servers.embedded import frozen, heal
from tests.support.waiting import wait_until
from workers.heartbeat import EXIT_STUCK

pytestmark = pytest.mark.proof


def test_flushall_in_the_middle_loses_nothing(deployment: Deployment) -> None:
    """Running jobs continue, and waiting ones are published again."""
    visitor = deployment.visitor()
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    deployment.start_worker(threads=1)
    visitor.refresh(DOMAIN)
    deployment.wait_for_pages(DOMAIN, 2)
    visitor.refresh("ads-250.example")

    with Redis.from_url(deployment.redis) as client:
        client.flushall()
    deployment.behave(latency_ms=0)
    deployment.wait_for_end(DOMAIN)
    deployment.wait_for_end("ads-250.example")

    assert_truth(deployment, DOMAIN)
    assert_truth(deployment, "ads-250.example")
    assert deployment.requests()["total"] == PAGES + 3 + 2 * LAP
    wait_until(lambda: deployment.messages() == 0, describe="the stream is empty")


def test_a_request_while_redis_is_stopped_runs_when_it_is_back(
    deployment: Deployment, valkey_server: EmbeddedValkey
) -> None:
    """The request is in the database, and a sweeper publishes it later."""
    visitor = deployment.visitor()
    worker = deployment.start_worker()
    valkey_server.stop()

    answer = visitor.refresh(DOMAIN)
    asked = deployment.one("SELECT count(*) FROM fetches WHERE state = 'active'")
    readable = ask(f"{deployment.site}/domains/{DOMAIN}")
    heal(valkey_server)
    deployment.wait_for_end(DOMAIN)

    assert answer.is_success
    assert (asked, readable.status_code) == (1, 200)
    assert worker.popen.poll() is None
    assert_truth(deployment, DOMAIN)


def test_a_worker_that_slept_past_its_lease_writes_nothing(deployment: Deployment) -> None:
    """Another worker has taken over in the meantime, so its write is refused."""
    deployment.settings |= SHORT_LEASES
    visitor = deployment.visitor()
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    sleeper = deployment.start_worker()
    visitor.refresh(DOMAIN)
    deployment.wait_for_pages(DOMAIN, 2)

    sleeper.signal(signal.SIGSTOP)
    rescuer = deployment.start_worker()
    wait_until(lambda: rescuer.events("lease.taken"), describe="the job is rescued")
    sleeper.signal(signal.SIGCONT)
    deployment.behave(latency_ms=0)
    check = deployment.wait_for_end(DOMAIN)

    wait_until(lambda: sleeper.events("lease.lost", "name.lost"), describe="it has noticed")
    assert check["pages"] == PAGES + LAP
    fences = deployment.query("SELECT page, fence FROM page_log WHERE job_id = 1 ORDER BY page")
    assert [row["fence"] for row in fences] == sorted(row["fence"] for row in fences)
    assert_truth(deployment, DOMAIN)


def test_a_worker_that_is_asked_to_stop_ends_though_the_database_hangs(
    deployment: Deployment, postgres_server: EmbeddedPostgres
) -> None:
    """It does not wait for statements forever; its jobs are leased again later.

    A worker that gives up on the database first ends in order. So the stall limit is shorter than
    any wait for a server, and the many threads bring enough connections that none waits for one.
    """
    seconds = str(SHORT_TIMEOUT_SECONDS - 2)
    visitor = deployment.visitor()
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    worker = deployment.start_worker(
        threads=16, PPCFETCH_LEASE_SECONDS=seconds, PPCFETCH_STALL_SECONDS=seconds
    )
    visitor.refresh(DOMAIN)
    deployment.wait_for_pages(DOMAIN, 2)

    with frozen(postgres_server):
        worker.signal(signal.SIGTERM)
        code = worker.wait()
    deployment.behave(latency_ms=0)
    deployment.start_worker(**SHORT_LEASES)
    deployment.wait_for_end(DOMAIN)

    assert code == EXIT_STUCK
    assert worker.events("worker.stuck")
    assert_truth(deployment, DOMAIN)
