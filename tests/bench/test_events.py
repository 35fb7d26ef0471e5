"""What events cost: the time of a check, the rows that its end reads, and disk space.

A worker of this checkout and one of an earlier release do the same checks in
turn. The times are medians of seven rounds. The space includes indexes and no free space, for a
domain that starts three ads with a new price every week or every day.
"""

from datetime import UTC, datetime, timedelta
from statistics import median
from time import perf_counter

import pytest
from sqlalchemy import create_engine, text

from ppcfetch.events.past import backfill_events
from ppcfetch.text.folding import wording_key
from tests.bench.baseline import GUARDED_RELEASE, unpack_baseline
from tests.bench.huge import ADS, HUGE
from tests.contract.events.events_rig import Shop
from tests.contract.pages_rig import ad, lease_of, page, row, walk
from tests.e2e.deployment import Deployment
from tests.support.servers.embedded import flush
from tests.support.source import ROOT
from tests.support.waiting import wait_until

LIMIT, ROUNDS, LATENCY_MS = 1.05, 7, 100
LOADS = {"a domain of 30 pages": (1, 3_000), "30 domains of one page": (30, 99)}
TOOK = """
SELECT extract(epoch FROM max(finished_at) - min(started_at))::float8 FROM fetches
WHERE id > %s HAVING bool_and(state = 'done')
"""
ADS_READ = """
SELECT seq_tup_read + idx_tup_fetch AS ads FROM pg_stat_user_tables WHERE relname = 'ads'
"""
FOUND = "UPDATE fetches SET found = :found WHERE job_id = :job"
OUTDATE = """
UPDATE domains SET checked_at = now() - interval '2d', attempted_at = now() - interval '2d'
RETURNING 1
"""
SAY = """
INSERT INTO ad_content (domain, advertiser_id, creative_id, state, source, headline, wording)
SELECT domain, advertiser_id, creative_id, 'read', 'script', :headline, :key FROM ads
WHERE first_shown = :day
"""
SIZE = "SELECT count(*) AS rows, pg_total_relation_size('events') AS bytes FROM events"


@pytest.fixture
def deployments(databases, redis_url, tmp_path):
    """Return an installation of the earlier release, and one of this checkout."""
    made = []
    for number, source in enumerate((unpack_baseline(tmp_path / "before"), ROOT), 1):
        (folder := tmp_path / str(number)).mkdir()
        url, redis = databases.empty(), redis_url.replace("db=0", f"db={number}")
        settings = {"PYTHONPATH": str(source), "PPCFETCH_DATABASE_URL": url}
        made.append(Deployment(folder, url, redis, settings | {"PPCFETCH_SWEEP_SECONDS": "15"}))
    try:
        made[1].start_archive()
        for deployment in made:
            deployment.archive = made[1].archive
            assert deployment.run("db", "upgrade")[0] == 0
            deployment.start_worker("bulk", threads=1)
        yield made
    finally:
        for deployment in made:
            deployment.stop()
        flush(redis_url)


def check(deployment, domains):
    """Import domains; return the seconds from the first request to the end of the last check."""
    before = deployment.one("SELECT coalesce(max(id), 0) FROM fetches")
    (deployment.folder / "domains.txt").write_text("\n".join(domains))
    assert deployment.run("import", "domains.txt")[0] == 0
    wait_until(lambda: deployment.query(TOOK, before), describe="all are checked", timeout=300)
    return deployment.one(TOOK, before)


@pytest.mark.parametrize("load", LOADS)
def test_a_check_against_an_earlier_release(deployments, load):
    (count, size), ratios = LOADS[load], []
    deployments[1].behave(latency_ms=LATENCY_MS)
    for number in range(ROUNDS):
        domains = [f"ads-{size - number * count - one}.example" for one in range(count)]
        if count > 1:
            domains = [f"ads-{size - one}.example" for one in range(count)]
            for deployment in deployments:
                deployment.query(OUTDATE)
        took = {id(one): check(one, domains) for one in deployments[:: (-1) ** number]}
        ratios.append(took[id(deployments[1])] / took[id(deployments[0])])

    print(f"\ncheck, {load}: {median(ratios):.3f} times {GUARDED_RELEASE}")
    assert median(ratios) < LIMIT


def end_check(engine, name, *, found_before):
    """Save the last page of a check of the large domain; return how many ads that has read."""

    def ads_read():
        with engine.begin() as connection:
            connection.execute(text("SELECT pg_stat_force_next_flush()"))
        return row(engine, ADS_READ)["ads"]

    lease, now = lease_of(engine, HUGE), datetime.now(UTC)
    with engine.begin() as connection:
        connection.execute(text(FOUND), {"found": found_before, "job": lease.job.id})
    before, begun = ads_read(), perf_counter()
    walk(engine, lease, [page(ad(lease.job.id, first_shown=now, last_shown=now), cursor=None)])
    print(f"\nending {name} of two million ads: {perf_counter() - begun:.2f} s")
    return ads_read() - before


def test_a_takedown_of_two_million_ads_counts_them_once_for_each_check(huge):
    for name in ("a doubted check", "a takedown"):
        assert end_check(huge, name, found_before=0) < 1.1 * ADS  # The running ones count twice.

    assert row(huge, "SELECT count(ads_left) FROM domain_advertisers")["count"] > 1000


def test_ending_a_check_that_has_found_two_million_ads_reads_none_of_them(huge):
    for name in ("the first check", "the second check"):
        assert end_check(huge, name, found_before=ADS) == 0

    steps, begun = [], perf_counter()
    while backfill_events(huge, timedelta(0)):
        steps.append(perf_counter() - begun - sum(steps))
    size = row(huge, SIZE)
    print(f"its past: {len(steps)} steps, {sum(steps):.0f} s, the longest {max(steps):.1f} s,")
    print(f"{size['rows']:,} events, {size['bytes'] / 2**20:,.0f} MiB")


@pytest.mark.parametrize("every", [7, 1], ids=["weekly", "daily"])
def test_bytes_per_domain_and_year(database_url, every):
    """Each time, three ads start with a new headline and run for 20 days."""
    engine = create_engine(database_url, pool_size=2)
    shop = Shop(engine)
    empty = row(engine, SIZE)["bytes"]
    for today in range(-365, 1):
        days = [day for day in range(today - 21, today + 1) if day >= -365 and day % every == 0]
        ads = [
            shop.ad(
                0, day, min(day + 20, today), f"AR{day % 3:020}", creative_id=f"CR{-day:019}{n}"
            )
            for day in days
            for n in range(3)
        ]
        shop.check(today, *ads)
        headline = f"Save {today + 400}%"
        shop.run(SAY, headline=headline, key=wording_key(headline, None), day=shop.at(today))
        shop.sweep()
    shop.run("UPDATE events SET is_news = true, position = id")  # as they were at the time
    with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        connection.execute(text("VACUUM FULL events"))
    size = row(engine, SIZE)
    engine.dispose()

    print(f"\na year with new ads every {every} days: {size['rows']:,} events,")
    print(f"{(size['bytes'] - empty) / 1024:,.0f} KiB with indexes")
    assert size["rows"] > 2 * 365 / every
    assert size["bytes"] - empty < 1.5 * 2**20 / every
