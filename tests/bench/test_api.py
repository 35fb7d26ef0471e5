"""What a list of 10,000 domains costs a script, against release 0.17.1.

Both releases serve the same database in turn, under gunicorn. The CPU time is that of the site and
PostgreSQL together. Every checked domain has a year of daily counts in three formats, and each of
the 200 domains whose offers are shown has 300 ads that were read.
"""

from collections import defaultdict
from statistics import median

import httpx
import pytest

from ppcfetch.days import archive_today
from ppcfetch.events.activity import COUNTING_RULES
from ppcfetch.reports.report import MAX_COMPARED
from tests.bench.baseline import unpack_baseline
from tests.bench.test_browsing import cpu_seconds
from tests.e2e.deployment import Deployment
from tests.support.long_lists import store_long_list
from tests.support.site import ADA, open_test_site
from tests.support.source import ROOT

BASELINE = "e09aa1b5"
SIZE, ROUNDS = 10_000, 5
LIMIT = 1.15
"""No slower, with a margin for noise."""

PAGE, FILE, API = "/lists/1", "/lists/1/domains.csv", "/api/v1/lists/1"
PAIRS = {
    "the API without a period": (API, API),
    "the API with a period, against the file": (FILE, f"{API}?to={archive_today()}"),
    "the file": (FILE, FILE),
    "the page": (PAGE, PAGE),
}
_COUNT = """
INSERT INTO domain_activity
    (domain, fetch_id, running_ads, is_minimum, rules, checked_on, tracked_from, series)
SELECT domain, complete_fetch_id, 60, false, :rules, :today, :today, json_build_object(
    'running', json_build_object('text', 20, 'image', 20, 'video', 20),
    'levels', json_build_object('text', year, 'image', year, 'video', year),
    'starts', json_build_object('text', zeros, 'image', zeros, 'video', zeros),
    'regular', year, 'rare', zeros, 'ended', zeros, 'uncounted', ones
)
FROM domains, array_fill(20, ARRAY[365]) AS year, array_fill(0, ARRAY[365]) AS zeros,
    array_fill(1, ARRAY[365]) AS ones
WHERE checked_at IS NOT NULL
"""
_READ_ADS = """
WITH stored AS (
    INSERT INTO ads (
        domain, advertiser_id, creative_id, format, first_shown, last_shown, preview_kind,
        first_fetch_id, last_fetch_id
    )
    SELECT domain, 'AR1', md5(domain || n), 1, now() - interval '90 days', now(), 0, 1, 1
    FROM (SELECT domain FROM list_domains ORDER BY domain LIMIT :domains) compared,
        generate_series(1, 300) AS n
    RETURNING domain, advertiser_id, creative_id
)
INSERT INTO ad_content (domain, advertiser_id, creative_id, state) SELECT *, 'read' FROM stored
"""


@pytest.fixture
def clients(database_url, redis_url, tmp_path):
    """Yield a client and the site's process ID for the baseline, and then for this checkout."""
    with open_test_site(database_url, redis_url) as site:
        site.clear()
        store_long_list(site, 1, SIZE, ADA)
        site.run(_COUNT, rules=COUNTING_RULES, today=archive_today())
        site.run(_READ_ADS, domains=MAX_COMPARED)
        with site.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            connection.exec_driver_sql("VACUUM ANALYZE")
        key = site.services.keys.create(ADA.id, "bench", may_request=False)
        session = site.signed_in().get_cookie("session").value
    deployments, opened = [], []
    options = {"headers": {"Authorization": f"Bearer {key}"}, "cookies": {"session": session}}
    try:
        for number, source in enumerate((unpack_baseline(tmp_path / "source", BASELINE), ROOT)):
            (folder := tmp_path / str(number)).mkdir()
            settings = {"PYTHONPATH": str(source), "PPCFETCH_SWEEP_SECONDS": ""}
            deployments.append(deployment := Deployment(folder, database_url, redis_url, settings))
            pid = deployment.start_site().popen.pid
            client = httpx.Client(base_url=deployment.site, timeout=120, trust_env=False, **options)
            opened.append((client, pid))
        yield opened
    finally:
        for client, _pid in opened:
            client.close()
        for deployment in deployments:
            deployment.stop()


def test_a_list_of_10000_domains_against_the_earlier_release(clients, postgres_server):
    spent = defaultdict(list)
    for _round in range(1 + ROUNDS):
        for name, paths in PAIRS.items():
            for release, ((client, pid), path) in enumerate(zip(clients, paths, strict=True)):
                before = cpu_seconds(pid) + cpu_seconds(postgres_server.pid)
                assert client.get(path).status_code == 200, path
                after = cpu_seconds(pid) + cpu_seconds(postgres_server.pid)
                spent[name, release].append(after - before)
    ratios = {}
    for name in PAIRS:
        earlier, now = (median(spent[name, release][1:]) for release in (0, 1))
        ratios[name] = now / earlier
        print(f"\napi, {name}: {ratios[name]:.2f} times ({now:.2f} against {earlier:.2f} CPU s)")
    assert {name: ratio for name, ratio in ratios.items() if ratio > LIMIT} == {}
