"""A backup taken while everything works holds everything, and work continues from it."""

import pytest
from redis import Redis

from ppcfetch.infrastructure.redis.keys import Keys
from tests.e2e.deployment import SHORT_LEASES, SLOW_PAGE_MS, Deployment, assert_truth
from tests.support.servers.embedded import Databases
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

BUSY, READ = "ads-4700.example", "bluebird-outdoor.example"


def test_a_check_that_was_running_continues_elsewhere_with_nothing_missing(
    deployment: Deployment, databases: Databases
) -> None:
    deployment.settings |= SHORT_LEASES
    worker = deployment.start_worker()
    deployment.ask(READ)
    deployment.wait_for_end(READ)
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    deployment.ask(BUSY)
    deployment.wait_for_pages(BUSY, 2)

    saved, said = deployment.run("backup", "ads.backup")
    assert saved == 0, said
    deployment.behave(latency_ms=0)
    deployment.wait_for_end(BUSY)
    worker.kill()
    deployment.database = databases.empty()
    filled, said = deployment.run("restore", "ads.backup")

    assert filled == 0, said
    pages = deployment.pages(BUSY)
    assert pages >= 2
    # Redis still holds what belongs to the lost database, and for a lease its worker seems alive.
    with Redis.from_url(deployment.redis) as client:
        name = Keys().consumer("interactive.1")
        wait_until(lambda: not client.exists(name), describe="the worker counts as gone")
    deployment.start_worker()
    assert deployment.run("db", "dismiss-restore", "--keep")[0] == 0
    assert deployment.wait_for_end(BUSY)["pages"] > pages
    assert_truth(deployment, BUSY)
    assert_truth(deployment, READ)
