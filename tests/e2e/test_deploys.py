"""Deploys that interrupt running jobs lose and double nothing.

`DEPLOYS=20` for more than the three of every run.
"""

import os
import signal
from datetime import timedelta

import pytest
from redis import Redis

from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance
from tests.e2e.deployment import SHORT_LEASES, SLOW_PAGE_MS, Deployment, Process, assert_truth
from tests.support.waiting import wait_until

DEPLOYS = int(os.environ.get("DEPLOYS", "3"))
PAGES_A_DEPLOY = 30
LARGE = f"ads-{DEPLOYS * PAGES_A_DEPLOY * 100 + 350}.example"
SMALL = [f"ads-{number}.example" for number in range(1, DEPLOYS + 1)]
STREAM = "{ppcfetch}:interactive"

pytestmark = [pytest.mark.proof, pytest.mark.timeout(300 * DEPLOYS)]


@pytest.fixture(autouse=True)
def _short_lives(deployment: Deployment) -> None:
    deployment.settings |= SHORT_LEASES
    deployment.behave(latency_ms=SLOW_PAGE_MS)


@pytest.mark.ci_cases("15")
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_deploys_that_interrupt_a_running_job_lose_and_double_nothing(
    deployment: Deployment, number: signal.Signals
) -> None:
    """The number of consumer names does not grow either."""
    visitor = deployment.visitor()
    old = deployment.start_worker()
    visitor.refresh(LARGE)

    for small in SMALL:
        visitor.refresh(small)
        old = deploy(deployment, old, number)
    deployment.behave(latency_ms=0)
    check = deployment.wait_for_end(LARGE)

    pages = deployment.query("SELECT page, fence FROM page_log WHERE job_id = 1 ORDER BY page")
    assert [row["page"] for row in pages] == list(range(1, check["pages"] + 1))
    assert [row["fence"] for row in pages] == sorted(row["fence"] for row in pages)
    assert pages[-1]["fence"] > DEPLOYS
    for domain in (LARGE, *SMALL):
        deployment.wait_for_end(domain)
        assert_truth(deployment, domain)
    wait_until(lambda: deployment.messages() == 0, describe="the stream is empty")
    # A killed process holds its name for a lease, so its successor may need a third one.
    assert len(names(deployment)) <= (2 if number == signal.SIGTERM else 3)


def test_names_of_an_older_release_are_emptied_and_forgotten(deployment: Deployment) -> None:
    """They began with the name of a host. Here they are removed after a second, not after a day."""
    visitor = deployment.visitor()
    with Redis.from_url(deployment.redis, protocol=2) as client:
        client.xgroup_create(STREAM, "workers", id="0", mkstream=True)
        visitor.refresh(SMALL[0])
        assert client.xreadgroup("workers", "host-0.interactive.1", {STREAM: ">"})
        deployment.start_worker()
        deployment.wait_for_end(SMALL[0])

        maintenance = RedisStreamMaintenance(client, Keys(), idle=timedelta(seconds=1))
        wait_until(
            lambda: maintenance.forget_consumers() is not None and len(names(deployment)) == 1,
            describe="only the living worker's name is left",
        )

    assert names(deployment) == {"interactive.1"}
    assert_truth(deployment, SMALL[0])


def deploy(deployment: Deployment, old: Process, number: signal.Signals) -> Process:
    """Start a new worker, then end the old one while it runs a job."""
    new = deployment.start_worker()
    before = deployment.pages(LARGE)
    old.signal(number)
    wait_until(lambda: old.popen.poll() is not None, describe="the old worker has ended")
    wait_until(
        lambda: any(event["job"] == 1 for event in new.events("lease.taken")),
        describe=f"the new worker has the job; see {new.log}",
    )
    deployment.wait_for_pages(LARGE, before + 2)
    return new


def names(deployment: Deployment) -> set[str]:
    """Return the consumer names in Redis."""
    with Redis.from_url(deployment.redis, protocol=2) as client:
        return {one["name"].decode() for one in client.xinfo_consumers(STREAM, "workers")}
