"""Jobs that wait in line for the rate limit, while workers and Redis fail."""

import pytest
from redis import Redis

from ppcfetch.checks.lifecycle.check import CheckReason
from tests.e2e.deployment import SHORT_LEASES, Deployment, assert_truth
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

LOOK_UPS = ["ads-950.example", "ads-550.example"]
LISTED = [f"ads-{250 + number}.example" for number in range(4)]
PAGES = 11 + 7 + 4 * 4
STORED = "SELECT count(*) FROM page_log"


def test_kills_and_an_emptied_redis_lose_and_double_nothing(deployment: Deployment) -> None:
    deployment.settings |= {**SHORT_LEASES, "PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND": "5"}
    deployment.ask(*LISTED, reason=CheckReason.IMPORT)
    deployment.ask(*LOOK_UPS)
    waits = 0

    for pages in (5, 12, 20):
        workers = [deployment.start_worker(pool) for pool in ("interactive", "bulk")]
        wait_until(lambda least=pages: deployment.one(STORED) >= least, describe="the line moves")
        for worker in workers:
            worker.kill()
            waits += len(worker.events("job.waited"))
    for pool in ("interactive", "bulk"):
        deployment.start_worker(pool)
    with Redis.from_url(deployment.redis) as client:
        client.flushall()

    for domain in LOOK_UPS + LISTED:
        deployment.wait_for_end(domain)
        assert_truth(deployment, domain)
    assert (waits > 0, deployment.one(STORED)) == (True, PAGES)
    wait_until(lambda: deployment.messages() == 0, describe="the streams are empty")
