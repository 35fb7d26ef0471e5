"""PostgreSQL is read-only for a while, as a hosted database is when its disk has filled up."""

import time

import pytest
from redis import Redis
from sqlalchemy import make_url

from ppcfetch.infrastructure.redis.keys import CONSUMER_GROUP
from tests.e2e.deployment import SHORT_LEASES, SLOW_PAGE_MS, assert_truth
from tests.e2e.loopback import ask
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

RUNNING, WAITING, LATER = "ads-250.example", ["ads-8.example", "ads-7.example"], "ads-9.example"
"""Small domains, because the worker has one thread. A job that was delivered during the spell
raises the alarm `pending_interactive` if it must wait for that thread for a lease afterwards."""
PAGE_MS = 5 * SLOW_PAGE_MS
"""Leaves time to interrupt a check of so few pages."""
OTHER_SESSIONS = """
FROM pg_stat_activity WHERE datname = current_database() AND application_name LIKE 'ppcfetch%%'
"""
COUNT_OPENED = "SELECT sessions FROM pg_stat_database WHERE datname = current_database()"
MAX_RENEWALS_PER_SECOND = 2  # of each session, with short leases


def set_read_only(deployment, value):
    name = make_url(deployment.database).database
    deployment.execute(f"ALTER DATABASE {name} SET default_transaction_read_only = {value}")


def alarms(deployment, event):
    return [line["alarm"] for process in deployment.processes for line in process.events(event)]


def test_work_resumes_without_a_restart_and_only_the_database_is_blamed(deployment):
    deployment.settings |= SHORT_LEASES | {"PPCFETCH_SWEEP_SECONDS": "0.5"}
    visitor = deployment.visitor()
    deployment.behave(latency_ms=PAGE_MS)
    worker = deployment.start_worker(threads=1)
    deployment.ask(RUNNING, *WAITING)
    deployment.wait_for_pages(RUNNING, 1)

    opened, began = deployment.one(COUNT_OPENED), time.monotonic()
    set_read_only(deployment, "on")
    sessions = len(deployment.query(f"SELECT pg_terminate_backend(pid) {OTHER_SESSIONS}"))
    deployment.behave(latency_ms=0)
    is_long = "SELECT max(beat_at) < now() - interval '6 seconds' FROM jobs"
    wait_until(
        lambda: deployment.one(is_long) and alarms(deployment, "alarm.began"),
        describe="the spell has lasted for three leases",
    )
    assert visitor.refresh(LATER).status_code == 503
    assert ask(f"{deployment.site}/readyz").json()["status"] == "degraded"
    opened_per_second = (deployment.one(COUNT_OPENED) - opened) / (time.monotonic() - began)
    code, status = deployment.run("status")
    with Redis.from_url(deployment.redis) as redis:
        held = redis.xpending_range("{ppcfetch}:interactive", CONSUMER_GROUP, "-", "+", 9)
    set_read_only(deployment, "off")

    for domain in (RUNNING, *WAITING):
        deployment.wait_for_end(domain)
        assert_truth(deployment, domain)
    wait_until(lambda: visitor.refresh(LATER).is_success, describe="the site writes again")
    deployment.wait_for_end(LATER)
    wait_until(lambda: alarms(deployment, "alarm.ended"), describe="the alarm has ended")
    assert opened_per_second <= sessions * MAX_RENEWALS_PER_SECOND
    assert max(delivery["times_delivered"] for delivery in held) <= 2
    assert set(alarms(deployment, "alarm.began")) == {"database_away"}
    [alarm] = [line for line in status.splitlines() if line.startswith("ALARM")]
    assert (code, "read-only" in alarm) == (1, True)
    assert worker.events("job.retried", "job.died") == []
