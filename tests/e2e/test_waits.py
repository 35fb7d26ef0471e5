"""A wait names its cause: an archive that cannot be reached, or the rate limit."""

import re
import signal

import pytest
from redis import Redis

from ppcfetch.wiring.local_stack import free_port
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAINS = [f"ads-{number}.example" for number in range(1, 8)]
RATE = "PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND"
PROMISE = re.compile(r"in a moment|in about|(Done|start) within|again in")


@pytest.mark.ci_cases("PPCFETCH_PROXIES-because our proxies fail")
@pytest.mark.parametrize(
    ("broken", "cause"),
    [
        ("PPCFETCH_ARCHIVE_URL", "cannot be reached, or gives no usable response"),
        ("PPCFETCH_PROXIES", "because our proxies fail"),
    ],
)
def test_every_waiting_page_names_an_outage_until_the_archive_answers(deployment, broken, cause):
    deployment.settings[RATE] = "5"
    visitor = deployment.visitor()
    deployment.ask(*DOMAINS)
    listed = visitor.create_list("Shops", " ".join(DOMAINS))
    paths = [listed, "/status", *(f"/domains/{domain}" for domain in DOMAINS)]
    worker = deployment.start_worker(**{broken: f"http://127.0.0.1:{free_port()}"})
    wait_until(lambda: deployment.query("SELECT 1 FROM outages"), describe="the outage is noticed")

    for path in paths:
        page = visitor.get(path).get_text(" ")
        assert cause in page, path
        assert not PROMISE.search(page), path
    assert "all requests to the archive fail" in deployment.run("explain", DOMAINS[-1])[1]

    worker.signal(signal.SIGTERM)
    worker.wait()
    with Redis.from_url(deployment.redis) as redis:  # which ends the rest
        redis.flushall()
    deployment.start_worker()
    deployment.ask("ads-8.example")
    deployment.wait_for_end("ads-8.example")

    assert "cannot be reached" not in visitor.get("/status").get_text(" ")


def test_status_and_explain_name_the_rate_of_the_workers_and_its_setting(deployment):
    deployment.start_worker(**{RATE: "0.001"})
    deployment.ask("ads-2000.example")
    in_line = "SELECT 1 FROM jobs WHERE needs_permit AND state = 'queued'"
    wait_until(lambda: deployment.query(in_line), describe="the job waits for a permit")

    rate = f"searches are limited to 0.001 a second, one every 1000 s ({RATE})"
    assert rate in deployment.run("status")[1]
    assert rate in deployment.run("explain", "ads-2000.example")[1]
