"""`/metrics`: who may read it, and whether it tells the truth."""

from collections.abc import Mapping

import pytest
import redis
from prometheus_client.parser import text_string_to_metric_families

from ppcfetch.infrastructure import counts
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.monitoring.shared_counts import share_counts
from ppcfetch.operations.status import MAX_COUNTED_JOBS
from tests.support.routes import METRICS
from tests.support.site import Site, open_test_site

BEARER = METRICS.headers

QUEUE = """
INSERT INTO jobs (kind, pool, subject, requester, task, state, admitted, due_at, taken_at, beat_at,
    progressed_at, holder, finished_at)
SELECT 'walk', pool, 'shop.example', 'user:1', '{}', state, admitted,
    now() - age, now() - age, now() - age / 2, now() - age / 4, 'bulk.1', now()
FROM (VALUES
    ('bulk', 'queued', true, interval '12 s'),
    ('bulk', 'queued', false, interval '40 s'),
    ('bulk', 'queued', false, interval '-1 hour'),
    ('bulk', 'running', true, interval '80 s'),
    ('interactive', 'dead', true, interval '9 s')
) one (pool, state, admitted, age)
"""
MANY = """
INSERT INTO jobs (kind, pool, subject, requester, task, state, admitted, due_at)
SELECT 'walk', 'bulk', 'shop.example', 'user:1', '{}', 'queued', false, now()
FROM generate_series(1, :count)
"""


def read(site: Site) -> Mapping[str, float]:
    """Return the present value of each series."""
    text = site.visitor().get("/metrics", headers=BEARER).text
    return {
        " ".join((sample.name, *sample.labels.values())): sample.value
        for family in text_string_to_metric_families(text)
        for sample in family.samples
    }


@pytest.mark.proof
def test_metrics_are_off_until_there_is_a_token_and_then_need_it(site: Site) -> None:
    off = site.variant(metrics_token=None).visitor()
    on = site.variant(trusted_hosts=("a.test",), signed_in_only=True).visitor()

    answers = [off.get("/metrics", headers=BEARER)]
    answers += [on.get("/metrics", headers=given) for given in ({}, {"Authorization": "Bearer x"})]
    answers += [on.get("/metrics", headers=BEARER)]

    assert [one.status_code for one in answers] == [404, 401, 401, 200]
    assert not any("ppcfetch_jobs" in one.text for one in answers[:-1])
    assert "ppcfetch_jobs_waiting" in answers[-1].text
    assert answers[-1].headers["Cache-Control"] == "no-store"


def test_gauges_say_how_full_a_pool_is_and_whether_it_moves(site: Site) -> None:
    site.run(QUEUE)

    found = read(site)

    assert {name: round(found[f"ppcfetch_{name} bulk"]) for name in EXPECTED} == EXPECTED
    assert found["ppcfetch_dead_letters interactive"] == 1
    assert found["ppcfetch_last_page_age_seconds interactive"] == float("inf")
    assert found["ppcfetch_server_works database"] == found["ppcfetch_server_works redis"] == 1


EXPECTED = {
    "jobs_waiting": 2,
    "jobs_postponed": 1,
    "jobs_in_flight": 1,
    "dead_letters": 0,
    "oldest_waiting_seconds": 40,
    "last_page_age_seconds": 3,
    "lease_age_max_seconds": 80,
    "heartbeat_age_max_seconds": 40,
    "pool_paused": 0,
    "workers_alive": 0,
    "messages_undelivered": 0,
}


@pytest.mark.proof
def test_a_scrape_counts_no_more_than_a_part_of_a_long_line(site: Site) -> None:
    site.run(MANY, count=MAX_COUNTED_JOBS + 5)

    assert read(site)["ppcfetch_jobs_waiting bulk"] == MAX_COUNTED_JOBS
    site.run("DELETE FROM jobs")


@pytest.mark.proof
def test_counters_add_up_what_processes_have_counted(site: Site, redis_url: str) -> None:
    counts.take()
    with redis.from_url(redis_url) as client:
        for seconds in (0.2, 0.3, 60):
            counts.count_metric("jobs", "done", "bulk")
            counts.observe("http_request_seconds", seconds)
            share_counts(client, Keys())
        counts.count_metric("jobs", "lost", "bulk")
        share_counts(client, Keys())

    found = read(site)

    assert found["ppcfetch_jobs_finished_total done bulk"] == 3
    assert found["ppcfetch_leases_lost_total bulk"] == 1
    buckets = [found[f"ppcfetch_http_request_seconds_bucket {le}"] for le in ("0.1", "0.25", "0.5")]
    assert (*buckets, found["ppcfetch_http_request_seconds_bucket +Inf"]) == (0, 1, 2, 3)
    assert found["ppcfetch_http_request_seconds_sum"] == pytest.approx(60.5)


def test_what_could_not_be_shared_is_shared_later(redis_url: str) -> None:
    counts.take()
    counts.count_metric("jobs", "done", "bulk")
    with redis.from_url("redis://127.0.0.1:1") as away:
        share_counts(away, Keys())

    assert counts.take() == {"jobs:done:bulk": 1}


@pytest.mark.proof
def test_without_a_server_the_rest_is_still_told(
    database_url: str, valkey_server: EmbeddedValkey
) -> None:
    with open_test_site(database_url, "redis://127.0.0.1:1") as site:
        without_redis = read(site)
    nowhere = "postgresql://127.0.0.1:1/none"
    with open_test_site(nowhere, valkey_server.url, as_owner=True) as site:
        without_database = read(site)

    assert without_redis["ppcfetch_server_works redis"] == 0
    assert without_redis["ppcfetch_jobs_waiting bulk"] == 0
    assert "ppcfetch_workers_alive bulk" not in without_redis
    assert without_database["ppcfetch_server_works database"] == 0
    assert without_database["ppcfetch_messages_overdue bulk"] == 0
