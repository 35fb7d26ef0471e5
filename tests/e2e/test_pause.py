"""A pause of a pool stops its jobs at once and loses nothing."""

import json

import pytest

from tests.e2e.plant import SLOW_PAGE_MS, Plant, assert_truth
from tests.support.waiting import wait_until

DOMAIN = "ads-2350.example"
PAGES = 24
LAPS = 2
"""After each of the two walks, the first page is read again."""


@pytest.mark.proof
def test_a_pause_hands_a_running_job_back_until_the_pool_is_resumed(plant: Plant) -> None:
    """Nobody takes a lease during the pause, and nothing is lost or doubled."""
    plant.behave(latency_ms=2 * SLOW_PAGE_MS)
    worker = plant.start_worker()
    plant.run("fetch", DOMAIN)
    plant.wait_for_pages(DOMAIN, 1)

    code, output = plant.run("pause", "interactive", "--reason", "a look", "--json")
    wait_until(lambda: worker.events("job.handed_back"), describe="the job is handed back")
    plant.behave(latency_ms=0)
    pages = plant.pages(DOMAIN)
    plant.run("fetch", "ads-250.example")
    plant.start_worker()
    ends = plant.query("SELECT state, starts FROM jobs ORDER BY id")
    waiting = plant.messages()
    code_after, _ = plant.run("resume", "interactive")
    plant.wait_for_end(DOMAIN)
    plant.wait_for_end("ads-250.example")

    assert (code, json.loads(output)["paused"]["reason"], code_after) == (0, "a look", 0)
    assert pages < PAGES
    assert ends == [{"state": "queued", "starts": 0}] * 2
    assert waiting == 2
    for process in plant.processes:
        assert taken_while_paused(process.events("lease.taken", "pool.paused", "pool.resumed")) == 0
    assert plant.requests()["total"] == PAGES + 3 + LAPS
    assert_truth(plant, DOMAIN)
    assert_truth(plant, "ads-250.example")
    wait_until(lambda: plant.messages() == 0, describe="the stream is empty")


def taken_while_paused(events: list[dict[str, object]]) -> int:
    """Count the leases that a process took between a pause and the next resume."""
    paused, taken = False, 0
    for event in events:
        if event["event"] == "lease.taken":
            taken += paused
        else:
            paused = event["event"] == "pool.paused"
    return taken
