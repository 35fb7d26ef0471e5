"""Outages that other teams have described cannot happen here."""

import pytest
from redis import Redis

from ppcfetch.pool import Pool
from tests.e2e.deployment import SHORT_LEASES, Deployment, assert_truth
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

STREAM = "{ppcfetch}:interactive"
LARGE = "ads-2350.example"
LARGE_PAGES = 24
LAP = 1
JOBS = 103


def walk_of(deployment: Deployment, domain: str) -> int:
    """Return the ID of the job that reads a domain."""
    return int(deployment.one("SELECT job_id FROM fetches WHERE domain = %s", domain))


def test_a_job_of_twenty_leases_runs_once_and_delays_nobody(deployment: Deployment) -> None:
    """Nobody takes over a job from a healthy worker."""
    deployment.settings |= SHORT_LEASES | {"PPCFETCH_LEASE_SECONDS": "3.5"}
    deployment.behave(latency_ms=2950)
    first, second = deployment.start_worker(), deployment.start_worker()
    deployment.ask(LARGE)
    for number in range(1, 6):
        deployment.wait_for_pages(LARGE, number * 2)
        deployment.ask(f"ads-{number}.example")
    deployment.wait_for_end(LARGE)

    taken = [e for worker in (first, second) for e in worker.events("lease.taken")]
    assert [event["fence"] for event in taken if event["job"] == walk_of(deployment, LARGE)] == [1]
    (run,) = deployment.query(
        "SELECT extract(epoch FROM max(written_at) - min(j.taken_at)) AS seconds,"
        " count(DISTINCT l.holder) AS holders"
        " FROM page_log l JOIN jobs j ON j.id = l.job_id WHERE j.id = %s",
        walk_of(deployment, LARGE),
    )
    assert run["holders"] == 1
    assert run["seconds"] >= 20 * float(deployment.settings["PPCFETCH_LEASE_SECONDS"])
    assert deployment.one("SELECT domain FROM fetches ORDER BY finished_at DESC LIMIT 1") == LARGE
    assert deployment.one("SELECT count(*) FROM fetches WHERE state = 'done'") == 6
    assert_truth(deployment, LARGE)


def test_the_interactive_budget_sends_the_rest_to_the_bulk_pool(deployment: Deployment) -> None:
    """One domain does not delay people for longer than that."""
    deployment.settings["PPCFETCH_INTERACTIVE_PAGES"] = "3"
    interactive, bulk = (
        deployment.start_worker(threads=1),
        deployment.start_worker("bulk", threads=1),
    )

    deployment.ask(LARGE)
    deployment.wait_for_end(LARGE)

    assert [event["pages"] for event in interactive.events("job.spilled")] == [3]
    assert [event["page"] for event in bulk.events("lease.taken")] == [3]
    rows = deployment.query("SELECT page, holder FROM page_log ORDER BY job_id, page")
    pools = [row["holder"].split(".")[0] for row in rows]
    assert pools == ["interactive"] * 3 + ["bulk"] * (LARGE_PAGES - 3 + LAP)
    assert deployment.one("SELECT max(starts) FROM jobs") == 0
    assert_truth(deployment, LARGE)


def test_a_handler_that_hangs_loses_its_lease_though_its_heart_beats(
    deployment: Deployment,
) -> None:
    """Leases are renewed only with progress; the process exits and logs its stacks."""
    deployment.behave(latency_ms=20_000)
    deployment.settings |= SHORT_LEASES
    hung = deployment.start_worker(PPCFETCH_STALL_SECONDS="2.5")
    deployment.ask("ads-250.example")

    code = hung.wait()
    deployment.behave(latency_ms=0)
    deployment.start_worker()
    deployment.wait_for_end("ads-250.example")

    assert code == 70
    assert hung.events("handler.stuck")
    assert "most recent call first" in hung.log.read_text()
    assert deployment.one("SELECT min(fence) FROM page_log WHERE job_id = 1") > 1
    assert_truth(deployment, "ads-250.example")


def test_gone_messages_are_found_by_a_sweep(deployment: Deployment) -> None:
    """Every job runs exactly once."""
    deployment.settings["PPCFETCH_WINDOW"] = str(2 * JOBS)
    deployment.ask(*(f"ads-{number}.example" for number in range(1, JOBS + 1)))
    with Redis.from_url(deployment.redis) as client:
        client.xtrim(STREAM, maxlen=10, approximate=False)

    deployment.start_worker(threads=4)
    wait_until(
        lambda: deployment.one("SELECT count(*) FROM fetches WHERE state = 'done'") == JOBS,
        describe="all have been fetched",
    )

    assert deployment.one("SELECT max(fence) FROM jobs") == 1
    assert deployment.one("SELECT count(*) FROM jobs WHERE pool <> %s", Pool.INTERACTIVE.value) == 0
    wait_until(lambda: deployment.messages() == 0, describe="the stream is empty")
