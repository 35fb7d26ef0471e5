"""Disk space per ad, by table: for what the archive lists, and for what previews add.

The synthetic ads are of one domain, spread over 5,000 advertisers and four years. That is nearly
the worst case for `ad_days`, which shrinks when an advertiser's ads share days. The sample of read
ads is so small that it overstates the indexes.
"""

import psycopg
from psycopg import sql

from tests.bench.huge import FEW, TABLES, load
from tests.e2e.deployment import Deployment
from tests.support.servers.embedded import libpq
from tests.support.waiting import wait_until

LISTED = 200_000
READ = 300


def test_bytes_per_listed_ad(database_url):
    loaded = load(database_url, LISTED)

    print(f"\n{LISTED:,} listed ads; loading wrote {loaded.wal / LISTED:,.0f} bytes of WAL per ad")
    rows = print_sizes(database_url, (*TABLES, "advertisers"), LISTED + FEW, limit=1_400)
    assert rows["ads"] == LISTED + FEW


def test_bytes_per_ad_whose_preview_was_read(database_url, redis_url, tmp_path):
    deployment = Deployment(tmp_path, database_url, redis_url)
    deployment.settings["PPCFETCH_PREVIEWS"] = str(READ)
    read = "SELECT count(*) FROM ad_content WHERE state <> 'waiting'"
    try:
        deployment.start_archive()
        deployment.start_worker()
        deployment.start_worker("bulk")
        deployment.ask("bluebird-outdoor.example")
        wait_until(
            lambda: deployment.one(read) >= READ, describe="the previews are read", timeout=600
        )
        ads = deployment.one(read)
    finally:
        deployment.stop()

    print(f"\n{ads:,} ads whose previews were read")
    rows = print_sizes(database_url, ("ad_content", "pictures"), ads, limit=10_000)
    assert rows["pictures"] > 0


def print_sizes(url, tables, ads, limit):
    """Print the bytes per ad of each table, check their sum, and return the numbers of rows."""
    rows, total = {}, 0
    print(f"{'bytes per ad':<20}{'table':>8}{'indexes':>9}{'rows':>10}")
    with psycopg.connect(libpq(url)) as connection:
        for table in tables:
            rows[table], data, indexes = connection.execute(
                sql.SQL(
                    "SELECT count(*), pg_table_size(%(name)s), pg_indexes_size(%(name)s) FROM {}"
                ).format(sql.Identifier(table)),
                {"name": table},
            ).fetchone()
            print(f"{table:<20}{data / ads:>8,.0f}{indexes / ads:>9,.0f}{rows[table]:>10,}")
            total += data + indexes
    assert total / ads < limit
    return rows
