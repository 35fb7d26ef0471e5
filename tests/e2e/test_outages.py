"""Servers that stop, lose everything or hang during a fetch."""

import signal

import pytest
from redis import Redis

from ppcfetch.infrastructure.database.connection import PROMPT_SECONDS
from ppcfetch.infrastructure.embedded.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.embedded.valkey import EmbeddedValkey
from tests.e2e.loopback import ask
from tests.e2e.plant import SHORT_LEASES, SLOW_PAGE_MS, Plant, assert_truth
from tests.e2e.test_fetches import DOMAIN, LAP, PAGES
from tests.support.servers.embedded import frozen, heal
from tests.support.waiting import wait_until
from workers.heartbeat import EXIT_STUCK


@pytest.mark.proof
def test_flushall_in_the_middle_loses_nothing(plant: Plant) -> None:
    """Running jobs continue, and waiting ones are published again."""
    visitor = plant.visitor()
    plant.behave(latency_ms=SLOW_PAGE_MS)
    plant.start_worker(threads=1)
    visitor.refresh(DOMAIN)
    plant.wait_for_pages(DOMAIN, 2)
    visitor.refresh("ads-250.example")

    with Redis.from_url(plant.redis) as client:
        client.flushall()
    plant.behave(latency_ms=0)
    plant.wait_for_end(DOMAIN)
    plant.wait_for_end("ads-250.example")

    assert_truth(plant, DOMAIN)
    assert_truth(plant, "ads-250.example")
    assert plant.requests()["total"] == PAGES + 3 + 2 * LAP
    wait_until(lambda: plant.messages() == 0, describe="the stream is empty")


@pytest.mark.proof
def test_a_request_while_redis_is_stopped_runs_when_it_is_back(
    plant: Plant, valkey_server: EmbeddedValkey
) -> None:
    """The request is in the database, and a sweeper publishes it later."""
    visitor = plant.visitor()
    worker = plant.start_worker()
    valkey_server.stop()

    answer = visitor.refresh(DOMAIN)
    asked = plant.one("SELECT count(*) FROM fetches WHERE state = 'active'")
    readable = ask(f"{plant.site}/domains/{DOMAIN}")
    heal(valkey_server)
    plant.wait_for_end(DOMAIN)

    assert answer.is_success
    assert (asked, readable.status_code) == (1, 200)
    assert worker.popen.poll() is None
    assert_truth(plant, DOMAIN)


@pytest.mark.proof
def test_a_worker_that_slept_past_its_lease_writes_nothing(plant: Plant) -> None:
    """Another worker has taken over in the meantime, so its write is refused."""
    plant.settings |= SHORT_LEASES
    visitor = plant.visitor()
    plant.behave(latency_ms=SLOW_PAGE_MS)
    sleeper = plant.start_worker()
    visitor.refresh(DOMAIN)
    plant.wait_for_pages(DOMAIN, 2)

    sleeper.signal(signal.SIGSTOP)
    rescuer = plant.start_worker()
    wait_until(lambda: rescuer.events("lease.taken"), describe="the job is rescued")
    sleeper.signal(signal.SIGCONT)
    plant.behave(latency_ms=0)
    fetch = plant.wait_for_end(DOMAIN)

    wait_until(lambda: sleeper.events("lease.lost", "name.lost"), describe="it has noticed")
    assert fetch["pages"] == PAGES + LAP
    fences = plant.query("SELECT page, fence FROM page_log WHERE job_id = 1 ORDER BY page")
    assert [row["fence"] for row in fences] == sorted(row["fence"] for row in fences)
    assert_truth(plant, DOMAIN)


@pytest.mark.proof
def test_a_worker_that_is_asked_to_stop_ends_though_the_database_hangs(
    plant: Plant, postgres_server: EmbeddedPostgres
) -> None:
    """It does not wait for statements forever; its jobs are leased again later.

    A worker that gives up on the database first ends in order. So the stall limit is shorter than
    any wait for a server, and the many threads bring enough connections that none waits for one.
    """
    seconds = str(PROMPT_SECONDS - 2)
    visitor = plant.visitor()
    plant.behave(latency_ms=SLOW_PAGE_MS)
    worker = plant.start_worker(
        threads=16, PPCFETCH_LEASE_SECONDS=seconds, PPCFETCH_STALL_SECONDS=seconds
    )
    visitor.refresh(DOMAIN)
    plant.wait_for_pages(DOMAIN, 2)

    with frozen(postgres_server):
        worker.signal(signal.SIGTERM)
        code = worker.wait()
    plant.behave(latency_ms=0)
    plant.start_worker(**SHORT_LEASES)
    plant.wait_for_end(DOMAIN)

    assert code == EXIT_STUCK
    assert worker.events("worker.stuck")
    assert_truth(plant, DOMAIN)
