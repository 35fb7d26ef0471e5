"""Real processes with a provider that fails: the key stays secret, and a worker stops in time."""

import gzip
import signal

import pytest
from redis import Redis

from tests.e2e.deployment import SECRET
from tests.e2e.loopback import ask
from tests.e2e.visitor import PASSWORD, Visitor
from tests.support.archives.sources import KEY, PROVIDERS, environment_for
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

OPERATOR = "operator@mail.example"
ERRORS = "SELECT error FROM jobs WHERE kind = 'walk' AND error IS NOT NULL"
WITH_ALL_LOGS = """
import logging, runpy
logging.basicConfig(level=logging.DEBUG)
logging.getLogger("httpx").setLevel(logging.DEBUG)
runpy.run_module("ppcfetch", run_name="__main__")
"""


def misbehave(deployment, **behaviour):
    address = f"{deployment.archive}/_emulator/behaviour/providers"
    ask(address, method="PUT", json=behaviour).raise_for_status()


def fail_with(deployment, fault, domain, error):
    misbehave(deployment, fault=fault, domain=domain)
    deployment.ask(domain)
    wait_until(
        lambda: any(error in row["error"] for row in deployment.query(ERRORS)),
        describe=f"a job has failed with {fault}",
    )


@pytest.mark.parametrize("provider", PROVIDERS)
def test_the_key_is_in_no_log_page_error_row_backup_or_metric(deployment, provider):
    deployment.settings |= environment_for(provider, deployment.archive) | {
        "PPCFETCH_METRICS_TOKEN": SECRET,
        "PPCFETCH_USER_PASSWORD": PASSWORD,
    }
    deployment.start_site()
    worker = deployment.start_worker()
    deployment.ask("ads-7.example")
    deployment.wait_for_end("ads-7.example")
    fail_with(deployment, "quoted_request", "ads-8.example", "rejects the request: Cannot serve")
    probe = deployment.start("probe", "-c", WITH_ALL_LOGS, "archive", "probe", "ads-8.example")
    assert probe.wait() != 0
    assert "***" in probe.log.read_text()
    assert deployment.run("archive", "verify", "--save", "answers")[0] == 0
    fail_with(deployment, "reset", "ads-9.example", "connection")
    misbehave(deployment, fault="bad_key")
    deployment.ask("ads-10.example")
    wait_until(lambda: worker.events("provider.refused"), describe="the key is refused")

    assert deployment.run("user", "add", OPERATOR, "--operator")[0] == 0
    operator = Visitor(deployment.site)
    deployment.visitors.append(operator)
    operator.log_in(OPERATOR, PASSWORD)
    jobs = [row["id"] for row in deployment.query("SELECT id FROM jobs")]
    pages = [
        *(f"/domains/ads-{number}.example" for number in range(7, 11)),
        *(f"/ops{part}" for part in ("", "/jobs", "/dead", "/workers", "/audit")),
        *(f"/ops/jobs/{job}" for job in jobs),
        "/about/data",
        "/status",
    ]
    seen = {page: operator.client.get(page).raise_for_status().content for page in pages}
    metrics = ask(f"{deployment.site}/metrics", headers={"Authorization": f"Bearer {SECRET}"})
    seen["metrics"] = metrics.raise_for_status().content
    for command in (["doctor"], ["status"], ["dead", "list"], ["explain", "ads-8.example"]):
        assert deployment.run(*command)[1]
    assert deployment.run("backup", "ads.backup")[0] == 0
    seen["backup"] = gzip.decompress((deployment.folder / "ads.backup").read_bytes())
    with Redis.from_url(deployment.redis) as redis:
        redis.config_set("rdbcompression", "no")
        seen |= {name: redis.dump(name) or b"" for name in redis.scan_iter()}
    seen |= {path: path.read_bytes() for path in deployment.folder.rglob("*") if path.is_file()}

    assert b"Cannot serve" in seen["backup"]
    assert b"Cannot serve" in seen["/ops/dead"]
    secrets = (KEY[:12].encode(), b"owner@customer.example")
    assert [where for where, text in seen.items() if any(one in text for one in secrets)] == []


def test_a_worker_that_waits_for_a_slow_provider_stops_and_loses_nothing(deployment):
    deployment.settings |= environment_for("serpapi", deployment.archive)
    # The time to stop follows the lease, as the 60 seconds of a deployment do.
    worker = deployment.start_worker(PPCFETCH_LEASE_SECONDS="8", PPCFETCH_STALL_SECONDS="600")
    misbehave(deployment, latency_ms=600_000, domain="ads-7.example")
    deployment.ask("ads-7.example")
    wait_until(
        lambda: any("ads-7" in one["target"] for one in deployment.requests()["others"]),
        describe="the search has reached the provider",
    )

    worker.signal(signal.SIGTERM)

    assert worker.wait() == 0
    [job] = deployment.query("SELECT state, attempts, starts, error FROM jobs WHERE kind = 'walk'")
    assert (job["state"], job["attempts"], job["starts"]) == ("queued", 0, 0)
    assert "worker stopped" in job["error"]
    misbehave(deployment)
    deployment.start_worker()
    assert deployment.wait_for_end("ads-7.example")["found"] == 7
