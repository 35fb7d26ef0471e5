"""A backup taken while everything works holds everything, and work continues from it."""

import pytest
from redis import Redis

from ppcfetch.infrastructure.redis.keys import Keys
from tests.e2e.plant import SHORT_LEASES, SLOW_PAGE_MS, Plant, assert_truth
from tests.support.servers.embedded import Databases
from tests.support.waiting import wait_until

BUSY, READ = "ads-4700.example", "bluebird-outdoor.example"


@pytest.mark.proof
def test_a_check_that_was_running_continues_elsewhere_with_nothing_missing(
    plant: Plant, databases: Databases
) -> None:
    plant.settings |= SHORT_LEASES
    worker = plant.start_worker()
    plant.ask(READ)
    plant.wait_for_end(READ)
    plant.behave(latency_ms=SLOW_PAGE_MS)
    plant.ask(BUSY)
    plant.wait_for_pages(BUSY, 2)

    saved, said = plant.run("backup", "ads.backup")
    assert saved == 0, said
    plant.behave(latency_ms=0)
    plant.wait_for_end(BUSY)
    worker.kill()
    plant.database = databases.empty()
    filled, said = plant.run("restore", "ads.backup")

    assert filled == 0, said
    pages = plant.pages(BUSY)
    assert pages >= 2
    # Redis still holds what belongs to the lost database, and for a lease its worker seems alive.
    with Redis.from_url(plant.redis) as client:
        name = Keys().consumer("interactive.1")
        wait_until(lambda: not client.exists(name), describe="the worker counts as gone")
    plant.start_worker()
    assert plant.wait_for_end(BUSY)["pages"] > pages
    assert_truth(plant, BUSY)
    assert_truth(plant, READ)
