"""A snapshot reads each key once, and nothing that it has read outlives it."""

import pytest

from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot, snapshot
from ppcfetch.infrastructure.database.sql import run_sql


@pytest.fixture(params=[True, False], ids=["reading", "writing"])
def engine(request, database_url):
    """Return an engine with one connection, which every snapshot therefore uses."""
    made = make_engine(database_url, application="test", pool_size=1, read_only=request.param)
    yield made
    made.dispose()


@pytest.fixture
def asked():
    return []


@pytest.fixture
def read_multiples(asked):
    @once_per_snapshot
    def read(connection, numbers, factor):
        asked.append(numbers)
        query = t"SELECT n, n * {factor} FROM unnest(CAST({numbers} AS integer[])) n WHERE n > 0"
        return dict(run_sql(connection, query).all())

    return read


def test_a_snapshot_reads_only_the_keys_that_are_new_to_it(engine, read_multiples, asked):
    with snapshot(engine) as connection:
        assert read_multiples(connection, [], 2) == {}
        assert read_multiples(connection, [-1, 1, 1], 2) == {1: 2}
        assert read_multiples(connection, [-1, 1, 2], 2) == {1: 2, 2: 4}
        assert read_multiples(connection, [2], 2) == {2: 4}
        assert read_multiples(connection, [2], 3) == {2: 6}

    assert asked == [[-1, 1], [2], [2]]


def test_later_transactions_on_the_same_connection_read_again(engine, read_multiples, asked):
    for _ in range(2):
        with snapshot(engine) as connection:
            read_multiples(connection, [1], 2)
    with engine.connect() as connection:
        read_multiples(connection, [1], 2)
        read_multiples(connection, [1], 2)

    assert asked == [[1]] * 4
