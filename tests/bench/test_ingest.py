"""Read and save archive answers, compared with a plain COPY of the same rows."""

from collections.abc import Iterator
from datetime import timedelta

import psycopg
import pytest
from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.infrastructure.embedded.postgres import EmbeddedPostgres
from tests.bench.ingest_rig import (
    BareCopy,
    Pipeline,
    a_day_before,
    answers,
    complete_fetches,
    race,
)
from tests.support.servers.embedded import Databases, libpq, short_folder

PAGES = 300
PAGE_SIZE = 100
DOMAIN = "ads-200000.example"


@pytest.fixture
def address() -> Iterator[str]:
    """Return a database on a server that writes every commit to disk."""
    with short_folder() as folder, EmbeddedPostgres(folder / "postgres", durable=True) as server:
        yield Databases(server).migrated()


@pytest.fixture
def engine(address: str) -> Iterator[Engine]:
    """Return connections like those of a worker."""
    made = make_engine(address, application="bench", pool_size=2, lease=timedelta(seconds=60))
    yield made
    made.dispose()


def test_rows_a_second_against_a_bare_copy_into_the_same_indexes(
    engine: Engine, address: str
) -> None:
    today = answers(DOMAIN, PAGES)
    walks = {
        "new ads": [a_day_before(body) for body in today],
        "known ads, shown on for a day": today,
        "known ads, all as before": today,
    }

    with psycopg.connect(libpq(address)) as connection:
        for number, (name, bodies) in enumerate(walks.items()):
            pipeline = Pipeline(engine, DOMAIN)
            speed = race(pipeline, BareCopy(connection), bodies, DOMAIN)
            complete_fetches(engine)

            print(f"\ningest, {name}: {speed}")
            assert pipeline.new == (0 if number else PAGES * PAGE_SIZE)
