"""A worker that is idle for several leases stays connected and ready."""

import pytest
from redis import Redis

from tests.e2e.deployment import Deployment
from tests.e2e.loopback import ask
from tests.support.archives.sources import environment_for
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAIN = "ads-150.example"
LEASES = 3
LEASE_SECONDS = 8.0
"""A worker warns of a server that takes a quarter of this to answer."""


def test_an_idle_worker_keeps_its_connections_and_logs_no_trouble(deployment: Deployment) -> None:
    deployment.settings["PPCFETCH_LEASE_SECONDS"] = str(LEASE_SECONDS)
    visitor = deployment.visitor()
    worker = deployment.start_worker()
    visitor.refresh("ads-250.example")
    deployment.wait_for_end("ads-250.example")
    turn = wait_until(lambda: sweepers_turn(deployment), describe="the worker has swept")
    said, before = len(worker.events()), connections(deployment)

    wait_until(
        lambda: sweepers_turn(deployment) - turn >= LEASES * LEASE_SECONDS,
        describe=f"the worker has swept for {LEASES} leases",
    )
    idle, after = worker.events()[said:], connections(deployment)
    visitor.refresh(DOMAIN)
    deployment.wait_for_end(DOMAIN)

    assert before.keys() <= after.keys(), "a connection was lost"
    # Pools give spare connections back. Where threads share one, any of its connections may stay.
    assert all(before[name] & after[name] for name in before.keys() - {"ppcfetch interactive"})
    assert [e for e in idle if e.get("level") in {"warning", "error", "critical"}] == []
    assert {event["subject"] for event in worker.events("lease.taken")} == {
        "ads-250.example",
        DOMAIN,
    }


def test_an_idle_site_spends_nothing_of_a_plan_and_warns_before_it_runs_out(
    deployment: Deployment,
) -> None:
    plan = f"{deployment.archive}/_emulator/plan"
    ask(plan, method="PUT", json={"per_month": 250, "left": 26}).raise_for_status()
    deployment.settings |= environment_for("serpapi", deployment.archive)
    deployment.settings["PPCFETCH_LEASE_SECONDS"] = str(LEASE_SECONDS)
    deployment.start_site()
    worker = deployment.start_worker()
    turn = wait_until(lambda: sweepers_turn(deployment), describe="the worker has swept")
    wait_until(lambda: deployment.one("SELECT read_at FROM quota"), describe="the account was read")
    wait_until(lambda: sweepers_turn(deployment) - turn >= 3, describe="it has swept some more")

    assert ask(plan).json()["billed"] == 0
    assert "plan: searches left at SerpApi: 26" in deployment.run("doctor")[1]
    assert "password" not in ask(f"{deployment.site}/register").text

    deployment.ask(DOMAIN)
    deployment.wait_for_end(DOMAIN)

    [alarm] = wait_until(lambda: worker.events("alarm.began"), describe="an alarm has begun")
    assert (alarm["alarm"], ask(plan).json()["billed"]) == ("plan_low", 2)
    assert "about to run out, searches left at SerpApi: 24" in deployment.run("doctor")[1]


def connections(deployment: Deployment) -> dict[str, set[int]]:
    """Return the IDs of the connections: to Redis one by one, and to PostgreSQL by pool."""
    with Redis.from_url(deployment.redis) as client:
        own = client.client_id()
        redis = {int(one["id"]) for one in client.client_list()} - {own}
    rows = deployment.query(
        "SELECT application_name AS pool, array_agg(pid) AS ids FROM pg_stat_activity"
        " WHERE application_name LIKE 'ppcfetch%%interactive'"
        " AND datname = current_database() GROUP BY 1"
    )
    return {f"redis {one}": {one} for one in redis} | {row["pool"]: set(row["ids"]) for row in rows}


def sweepers_turn(deployment: Deployment) -> float:
    """Return when the sweeper's turn expires, in seconds."""
    rows = deployment.query("SELECT expires_at FROM turns WHERE name = 'sweeper'")
    return rows[0]["expires_at"].timestamp() if rows else 0
