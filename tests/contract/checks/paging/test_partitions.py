"""The statements in `deploy/partitions` split the table of ads while pages are being saved."""

import random
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from threading import Event

import pytest
from sqlalchemy import Engine, inspect

from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.infrastructure.database.engine import make_engine
from tests.contract.checks.paging.test_page_write_laws import any_pages
from tests.contract.pages_rig import ad, fetched, lease_of, page, rows, walk, write
from tests.contract.recount import drift
from tests.support.partitioning import STEPS, statements, take_step
from tests.support.servers.embedded import Databases
from tests.support.waiting import wait_until

DOMAINS = [f"shop-{number}.example" for number in range(10)]
TABLES = {
    "ads": "domain, advertiser_id, creative_id",
    "domain_advertisers": "domain, advertiser_id",
    "ad_days": "domain, advertiser_id, day, format",
}


@pytest.fixture
def plain(databases: Databases) -> Iterator[Engine]:
    """Open a second database, whose table stays whole."""
    url = databases.migrated()
    made = make_engine(url, application="test", pool_size=1, lease=timedelta(seconds=30))
    yield made
    made.dispose()
    databases.drop(url)


def store(seed: int, *engines: Engine) -> None:
    """Check each domain once; known ads come again, some of them changed."""
    for engine in engines:
        draw = random.Random(seed)
        for domain in DOMAINS:
            walk(engine, lease_of(engine, domain), any_pages(draw, count=4, ads=25))


def stored(engine: Engine) -> list[object]:
    """Return all ads and their counters. When an ad resumed depends on its database's clock."""
    statement = (
        "SELECT to_jsonb({0}) - 'resumed_after' AS row,"
        " to_jsonb({0}) ->> 'resumed_after' IS NULL AS is_unbroken FROM {0} ORDER BY {1}"
    )
    return [rows(engine, statement.format(*table)) for table in TABLES.items()]


def described(engine: Engine) -> list[object]:
    """Return the comment, the columns, the key, the indexes and the triggers of the table."""
    inspector = inspect(engine)
    columns = [{**column, "type": str(column["type"])} for column in inspector.get_columns("ads")]
    indexes = rows(
        engine,
        "SELECT indexname, regexp_replace(indexdef, ' ON (ONLY )?', ' ON ') AS indexdef"
        " FROM pg_indexes WHERE tablename = 'ads' ORDER BY 1",
    )
    triggers = rows(
        engine,
        "SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = 'ads'::regclass ORDER BY 1",
    )
    comment = inspector.get_table_comment("ads")
    return [comment, columns, inspector.get_pk_constraint("ads"), indexes, triggers]


@pytest.mark.soak
def test_the_same_is_stored_with_and_without_partitions(
    engine: Engine, plain: Engine, database_url: str
) -> None:
    before = described(engine)

    store(1, engine, plain)
    take_step(database_url, "prepare")
    store(2, engine, plain)
    take_step(database_url, "copy")
    store(3, engine, plain)
    take_step(database_url, "copy")  # as after an interruption
    assert rows(engine, statements("compare")) == [{"all_the_same": True}]
    take_step(database_url, "swap")
    store(4, engine, plain)

    assert described(engine) == before
    assert stored(engine) == stored(plain)
    assert drift(engine) == {}
    assert len(rows(engine, "SELECT FROM pg_inherits WHERE inhparent = 'ads'::regclass")) == 16


def test_a_check_continues_through_every_step(engine: Engine, database_url: str) -> None:
    fetched(engine, *(ad(n) for n in range(500)), domain=DOMAINS[0])
    stop, saved = Event(), [0]

    def write_on() -> int:
        pages, lease = PostgresPages(engine), lease_of(engine, DOMAINS[0])
        while not stop.is_set():
            known = range(saved[0] % 400, saved[0] % 400 + 20)
            fresh = ad(1000 + saved[0])
            lease = replace(lease, job=write(pages, lease, page(fresh, *map(ad, known))).job)
            saved[0] += 1
        return saved[0]

    def wait_for_pages() -> None:
        before = saved[0]
        wait_until(lambda: saved[0] > before + 5 or walking.done(), describe="pages are saved")

    with ThreadPoolExecutor(1) as threads:
        walking = threads.submit(write_on)
        for step in STEPS:
            wait_for_pages()
            take_step(database_url, step)
        wait_for_pages()
        stop.set()

    assert rows(engine, "SELECT count(*) AS ads FROM ads") == [{"ads": 500 + walking.result()}]
    assert drift(engine) == {}
