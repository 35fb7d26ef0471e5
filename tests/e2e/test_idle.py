"""A worker that is idle for several leases stays connected and ready."""

import pytest
from redis import Redis

from tests.e2e.plant import Plant
from tests.support.waiting import wait_until

DOMAIN = "ads-150.example"
LEASES = 3
LEASE_SECONDS = 8.0
"""A worker warns of a server that takes a quarter of this to answer."""


@pytest.mark.proof
def test_an_idle_worker_keeps_its_connections_and_logs_no_trouble(plant: Plant) -> None:
    plant.settings["PPCFETCH_LEASE_SECONDS"] = str(LEASE_SECONDS)
    visitor = plant.visitor()
    worker = plant.start_worker()
    visitor.refresh("ads-250.example")
    plant.wait_for_end("ads-250.example")
    turn = wait_until(lambda: sweepers_turn(plant), describe="the worker has swept")
    said, before = len(worker.events()), connections(plant)

    wait_until(
        lambda: sweepers_turn(plant) - turn >= LEASES * LEASE_SECONDS,
        describe=f"the worker has swept for {LEASES} leases",
    )
    idle, after = worker.events()[said:], connections(plant)
    visitor.refresh(DOMAIN)
    plant.wait_for_end(DOMAIN)

    assert before.keys() <= after.keys(), "a connection was lost"
    # Pools give spare connections back. Where threads share one, any of its connections may stay.
    assert all(before[name] & after[name] for name in before.keys() - {"ppcfetch interactive"})
    assert [e for e in idle if e.get("level") in {"warning", "error", "critical"}] == []
    assert {event["subject"] for event in worker.events("lease.taken")} == {
        "ads-250.example",
        DOMAIN,
    }


def connections(plant: Plant) -> dict[str, set[int]]:
    """Return the IDs of the connections: to Redis one by one, and to PostgreSQL by pool."""
    with Redis.from_url(plant.redis) as client:
        own = client.client_id()
        redis = {int(one["id"]) for one in client.client_list()} - {own}
    rows = plant.query(
        "SELECT application_name AS pool, array_agg(pid) AS ids FROM pg_stat_activity"
        " WHERE application_name LIKE 'ppcfetch%%interactive'"
        " AND datname = current_database() GROUP BY 1"
    )
    return {f"redis {one}": {one} for one in redis} | {row["pool"]: set(row["ids"]) for row in rows}


def sweepers_turn(plant: Plant) -> float:
    """Return when the sweeper's turn expires, in seconds."""
    rows = plant.query("SELECT expires_at FROM turns WHERE name = 'sweeper'")
    return rows[0]["expires_at"].timestamp() if rows else 0
