"""A pause of a pool stops its jobs at once and loses nothing."""

import json

import pytest

from tests.e2e.deployment import SLOW_PAGE_MS, Deployment, assert_truth
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAIN = "ads-2350.example"
PAGES = 24
LAPS = 2
"""After each of the two checks, the first page is read again."""


def test_a_pause_hands_a_running_job_back_until_the_pool_is_resumed(deployment: Deployment) -> None:
    """Nobody takes a lease during the pause, and nothing is lost or doubled."""
    deployment.behave(latency_ms=2 * SLOW_PAGE_MS)
    worker = deployment.start_worker()
    deployment.run("fetch", DOMAIN)
    deployment.wait_for_pages(DOMAIN, 1)

    code, output = deployment.run("pause", "interactive", "--reason", "a look", "--json")
    wait_until(lambda: worker.events("job.handed_back"), describe="the job is handed back")
    deployment.behave(latency_ms=0)
    pages = deployment.pages(DOMAIN)
    deployment.run("fetch", "ads-250.example")
    deployment.start_worker()
    ends = deployment.query("SELECT state, starts FROM jobs ORDER BY id")
    waiting = deployment.messages()
    code_after, _ = deployment.run("resume", "interactive")
    deployment.wait_for_end(DOMAIN)
    deployment.wait_for_end("ads-250.example")

    assert (code, json.loads(output)["paused"]["reason"], code_after) == (0, "a look", 0)
    assert pages < PAGES
    assert ends == [{"state": "queued", "starts": 0}] * 2
    assert waiting == 2
    for process in deployment.processes:
        assert taken_while_paused(process.events("lease.taken", "pool.paused", "pool.resumed")) == 0
    assert deployment.requests()["total"] == PAGES + 3 + LAPS
    assert_truth(deployment, DOMAIN)
    assert_truth(deployment, "ads-250.example")
    wait_until(lambda: deployment.messages() == 0, describe="the stream is empty")


def test_the_next_job_runs_after_a_cancelled_one_and_a_timed_pause(deployment):
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    deployment.start_worker(threads=1)
    deployment.ask("ads-200000.example", "ads-40.example")
    deployment.wait_for_pages("ads-200000.example", 1)

    assert deployment.run("cancel", "1")[0] == 0
    stopped = deployment.wait_for_end("ads-200000.example", "cancelled")
    deployment.wait_for_end("ads-40.example")
    assert deployment.run("pause", "interactive", "--for", "2s")[0] == 0
    deployment.ask("ads-50.example")

    deployment.wait_for_end("ads-50.example")
    wait_until(lambda: not deployment.query("SELECT pool FROM pauses"), describe="it has ended")
    wait_until(lambda: deployment.messages() == 0, describe="the stream is empty")
    assert len(deployment.stored("ads-200000.example")) == stopped["found"] > 0


def taken_while_paused(events: list[dict[str, object]]) -> int:
    """Count the leases that a process took between a pause and the next resume."""
    paused, taken = False, 0
    for event in events:
        if event["event"] == "lease.taken":
            taken += paused
        else:
            paused = event["event"] == "pool.paused"
    return taken
