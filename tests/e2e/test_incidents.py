"""Outages that other teams have described cannot happen here."""

import pytest
from redis import Redis

from ppcfetch.pool import Pool
from tests.e2e.plant import SHORT_LEASES, Plant, assert_truth
from tests.support.waiting import wait_until

STREAM = "{ppcfetch}:interactive"
LARGE = "ads-2350.example"
LARGE_PAGES = 24
LAP = 1
JOBS = 103


def walk_of(plant: Plant, domain: str) -> int:
    """Return the ID of the job that reads a domain."""
    return int(plant.one("SELECT job_id FROM fetches WHERE domain = %s", domain))


@pytest.mark.proof
def test_a_job_of_twenty_leases_runs_once_and_delays_nobody(plant: Plant) -> None:
    """Nobody takes over a job from a healthy worker."""
    plant.settings |= SHORT_LEASES | {"PPCFETCH_LEASE_SECONDS": "3.5"}
    plant.behave(latency_ms=2950)
    first, second = plant.start_worker(), plant.start_worker()
    plant.ask(LARGE)
    for number in range(1, 6):
        plant.wait_for_pages(LARGE, number * 2)
        plant.ask(f"ads-{number}.example")
    plant.wait_for_end(LARGE)

    taken = [e for worker in (first, second) for e in worker.events("lease.taken")]
    assert [event["fence"] for event in taken if event["job"] == walk_of(plant, LARGE)] == [1]
    (run,) = plant.query(
        "SELECT extract(epoch FROM max(written_at) - min(j.taken_at)) AS seconds,"
        " count(DISTINCT l.holder) AS holders"
        " FROM page_log l JOIN jobs j ON j.id = l.job_id WHERE j.id = %s",
        walk_of(plant, LARGE),
    )
    assert run["holders"] == 1
    assert run["seconds"] >= 20 * float(plant.settings["PPCFETCH_LEASE_SECONDS"])
    assert plant.one("SELECT domain FROM fetches ORDER BY finished_at DESC LIMIT 1") == LARGE
    assert plant.one("SELECT count(*) FROM fetches WHERE state = 'done'") == 6
    assert_truth(plant, LARGE)


@pytest.mark.proof
def test_the_interactive_budget_sends_the_rest_to_the_bulk_pool(plant: Plant) -> None:
    """One domain does not delay people for longer than that."""
    plant.settings["PPCFETCH_INTERACTIVE_PAGES"] = "3"
    interactive, bulk = plant.start_worker(threads=1), plant.start_worker("bulk", threads=1)

    plant.ask(LARGE)
    plant.wait_for_end(LARGE)

    assert [event["pages"] for event in interactive.events("job.spilled")] == [3]
    assert [event["page"] for event in bulk.events("lease.taken")] == [3]
    rows = plant.query("SELECT page, holder FROM page_log ORDER BY job_id, page")
    pools = [row["holder"].split(".")[0] for row in rows]
    assert pools == ["interactive"] * 3 + ["bulk"] * (LARGE_PAGES - 3 + LAP)
    assert plant.one("SELECT max(starts) FROM jobs") == 0
    assert_truth(plant, LARGE)


@pytest.mark.proof
def test_a_handler_that_hangs_loses_its_lease_though_its_heart_beats(plant: Plant) -> None:
    """Leases are renewed only with progress; the process exits and logs its stacks."""
    plant.behave(latency_ms=20_000)
    plant.settings |= SHORT_LEASES
    hung = plant.start_worker(PPCFETCH_STALL_SECONDS="2.5")
    plant.ask("ads-250.example")

    code = hung.wait()
    plant.behave(latency_ms=0)
    plant.start_worker()
    plant.wait_for_end("ads-250.example")

    assert code == 70
    assert hung.events("handler.stuck")
    assert "most recent call first" in hung.log.read_text()
    assert plant.one("SELECT min(fence) FROM page_log WHERE job_id = 1") > 1
    assert_truth(plant, "ads-250.example")


@pytest.mark.proof
def test_gone_messages_are_found_by_a_sweep(plant: Plant) -> None:
    """Every job runs exactly once."""
    plant.settings["PPCFETCH_WINDOW"] = str(2 * JOBS)
    plant.ask(*(f"ads-{number}.example" for number in range(1, JOBS + 1)))
    with Redis.from_url(plant.redis) as client:
        client.xtrim(STREAM, maxlen=10, approximate=False)

    plant.start_worker(threads=4)
    wait_until(
        lambda: plant.one("SELECT count(*) FROM fetches WHERE state = 'done'") == JOBS,
        describe="all have been fetched",
    )

    assert plant.one("SELECT max(fence) FROM jobs") == 1
    assert plant.one("SELECT count(*) FROM jobs WHERE pool <> %s", Pool.INTERACTIVE.value) == 0
    wait_until(lambda: plant.messages() == 0, describe="the stream is empty")
