"""Real processes with a provider that fails: the key stays secret, and a worker stops in time."""

import gzip
import signal

import pytest
from redis import Redis

from tests.e2e.loopback import ask
from tests.e2e.plant import SECRET
from tests.e2e.visitor import PASSWORD, Visitor
from tests.support.archives.sources import KEY, PROVIDERS, environment_for
from tests.support.waiting import wait_until

OPERATOR = "operator@mail.example"
ERRORS = "SELECT error FROM jobs WHERE kind = 'walk' AND error IS NOT NULL"
WITH_ALL_LOGS = """
import logging, runpy
logging.basicConfig(level=logging.DEBUG)
logging.getLogger("httpx").setLevel(logging.DEBUG)
runpy.run_module("ppcfetch", run_name="__main__")
"""


def misbehave(plant, **behaviour):
    address = f"{plant.archive}/_emulator/behaviour/providers"
    ask(address, method="PUT", json=behaviour).raise_for_status()


def fail_with(plant, fault, domain, error):
    misbehave(plant, fault=fault, domain=domain)
    plant.ask(domain)
    wait_until(
        lambda: any(error in row["error"] for row in plant.query(ERRORS)),
        describe=f"a job has failed with {fault}",
    )


@pytest.mark.proof
@pytest.mark.parametrize("provider", PROVIDERS)
def test_the_key_is_in_no_log_page_error_row_backup_or_metric(plant, provider):
    plant.settings |= environment_for(provider, plant.archive) | {
        "PPCFETCH_METRICS_TOKEN": SECRET,
        "PPCFETCH_USER_PASSWORD": PASSWORD,
    }
    plant.start_site()
    worker = plant.start_worker()
    plant.ask("ads-7.example")
    plant.wait_for_end("ads-7.example")
    fail_with(plant, "quoted_request", "ads-8.example", "rejects the request: Cannot serve")
    probe = plant.start("probe", "-c", WITH_ALL_LOGS, "archive", "probe", "ads-8.example")
    assert probe.wait() != 0
    assert "***" in probe.log.read_text()
    assert plant.run("archive", "verify", "--save", "answers")[0] == 0
    fail_with(plant, "reset", "ads-9.example", "connection")
    misbehave(plant, fault="bad_key")
    plant.ask("ads-10.example")
    wait_until(lambda: worker.events("provider.refused"), describe="the key is refused")

    assert plant.run("user", "add", OPERATOR, "--operator")[0] == 0
    operator = Visitor(plant.site)
    plant.visitors.append(operator)
    operator.log_in(OPERATOR, PASSWORD)
    jobs = [row["id"] for row in plant.query("SELECT id FROM jobs")]
    pages = [
        *(f"/domains/ads-{number}.example" for number in range(7, 11)),
        *(f"/ops{part}" for part in ("", "/jobs", "/dead", "/workers", "/audit")),
        *(f"/ops/jobs/{job}" for job in jobs),
        "/about/data",
        "/status",
    ]
    seen = {page: operator.client.get(page).raise_for_status().content for page in pages}
    metrics = ask(f"{plant.site}/metrics", headers={"Authorization": f"Bearer {SECRET}"})
    seen["metrics"] = metrics.raise_for_status().content
    for command in (["doctor"], ["status"], ["dead", "list"], ["explain", "ads-8.example"]):
        assert plant.run(*command)[1]
    assert plant.run("backup", "ads.backup")[0] == 0
    seen["backup"] = gzip.decompress((plant.folder / "ads.backup").read_bytes())
    with Redis.from_url(plant.redis) as redis:
        redis.config_set("rdbcompression", "no")
        seen |= {name: redis.dump(name) or b"" for name in redis.scan_iter()}
    seen |= {path: path.read_bytes() for path in plant.folder.rglob("*") if path.is_file()}

    assert b"Cannot serve" in seen["backup"]
    assert b"Cannot serve" in seen["/ops/dead"]
    secrets = (KEY[:12].encode(), b"owner@customer.example")
    assert [where for where, text in seen.items() if any(one in text for one in secrets)] == []


@pytest.mark.proof
def test_a_worker_that_waits_for_a_slow_provider_stops_and_loses_nothing(plant):
    plant.settings |= environment_for("serpapi", plant.archive)
    # The time to stop follows the lease, as the 60 seconds of a deployment do.
    worker = plant.start_worker(PPCFETCH_LEASE_SECONDS="8", PPCFETCH_STALL_SECONDS="600")
    misbehave(plant, latency_ms=600_000, domain="ads-7.example")
    plant.ask("ads-7.example")
    wait_until(
        lambda: any("ads-7" in one["target"] for one in plant.requests()["others"]),
        describe="the search has reached the provider",
    )

    worker.signal(signal.SIGTERM)

    assert worker.wait() == 0
    [job] = plant.query("SELECT state, attempts, starts, error FROM jobs WHERE kind = 'walk'")
    assert (job["state"], job["attempts"], job["starts"]) == ("queued", 0, 0)
    assert "worker stopped" in job["error"]
    misbehave(plant)
    plant.start_worker()
    assert plant.wait_for_end("ads-7.example")["found"] == 7
