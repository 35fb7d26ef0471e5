"""Operators see a worker's crash in the log, the metrics, the console and `status`."""

import json
import re
import signal

import pytest
from redis import Redis

from tests.e2e.deployment import SLOW_PAGE_MS
from tests.e2e.loopback import ask
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAIN = "ads-200000.example"
TOKEN = "token-for-the-metrics-" + "x" * 20


def status(deployment, *options):
    return json.loads(deployment.run("status", "--json", *options)[1].splitlines()[-1])


def counts(deployment, operator):
    """Return how many recovered jobs each instrument shows."""
    metrics = ask(f"{deployment.site}/metrics", headers={"Authorization": f"Bearer {TOKEN}"}).text
    counter = re.findall(r'ppcfetch_jobs_recovered_total{pool="interactive"} (\S+)', metrics)
    pages = {path: operator.get(path).get_text(" ") for path in ("/ops", "/ops/workers")}
    assert all("heartbeat" in page for page in pages.values())
    return {
        "log": sum(len(process.events("job.recovered")) for process in deployment.processes),
        "metric": float(counter[0]),
        "status": sum(pool["recovered_in_24_hours"] for pool in status(deployment)),
        "status --workers": status(deployment, "--workers")["recovered_in_24_hours"],
        **{
            path: sum(map(int, re.findall(r"(\d+) jobs? recovered", page)))
            for path, page in pages.items()
        },
    }


def test_a_kill_is_logged_and_counted_and_a_deploy_is_not(deployment):
    deployment.settings["PPCFETCH_METRICS_TOKEN"] = TOKEN
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    operator = deployment.visitor()
    deployment.query("UPDATE users SET operator = true RETURNING id")
    old = deployment.start_worker()
    deployment.ask(DOMAIN)
    deployment.wait_for_pages(DOMAIN, 1)

    new = deployment.start_worker(threads=3)
    old.signal(signal.SIGTERM)
    assert old.wait() == 0
    wait_until(lambda: new.events("lease.taken"), describe="the new worker has the job")
    after_deploy = counts(deployment, operator)
    workers = status(deployment, "--workers")["workers"]

    new.kill()
    rescuer = deployment.start_worker(PPCFETCH_LEASE_SECONDS="6")
    wait_until(lambda: rescuer.events("lease.taken"), describe="the job is taken over")
    after_kill = counts(deployment, operator)

    assert after_deploy == dict.fromkeys(after_deploy, 0)
    assert after_kill == dict.fromkeys(after_kill, 1)
    (warning,) = rescuer.events("job.recovered")
    assert (warning["level"], warning["subject"]) == ("warning", DOMAIN)
    assert warning["last_holder"] == "interactive.2"
    assert [
        (one["name"], one["state"], one["threads"], [job["subject"] for job in one["jobs"]])
        for one in workers
    ] == [("interactive.1", "gone", None, []), ("interactive.2", "busy", 3, [DOMAIN])]
    assert f"check {DOMAIN}, from interactive.2" in deployment.run("status", "--workers")[1]
    assert [one for one in old.events() if one["level"] != "info"] == []
    assert deployment.run("worker", "--pool", "interactive", "--check")[0] == 0


def test_a_worker_that_has_missed_a_heartbeat_is_silent_and_not_alive(deployment):
    deployment.start_worker(PPCFETCH_LEASE_SECONDS="600", PPCFETCH_STALL_SECONDS="1800").signal(
        signal.SIGSTOP
    )
    (before,) = status(deployment, "--workers")["workers"]
    with Redis.from_url(deployment.redis) as redis:  # as it is five minutes later
        redis.expire("{ppcfetch}:consumer:interactive.1", 300)

    (after,) = status(deployment, "--workers")["workers"]
    (consumer,) = json.loads(deployment.run("consumers", "list", "--json")[1])

    assert (before["state"], after["state"], consumer["alive"]) == ("idle", "silent", False)
    assert after["heartbeat_age_seconds"] >= 300
    assert re.search(r"Worker interactive.1 .* is silent", deployment.run("status")[1])
