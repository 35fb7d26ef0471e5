"""What our deadlines and pool cost a direct connection, beside SQLAlchemy's plain engine."""

from statistics import median
from time import thread_time

from sqlalchemy import create_engine, text

from ppcfetch.infrastructure.database.driver import borrow_raw, run_prepared
from ppcfetch.infrastructure.database.engine import make_engine

PAIRS = 15
MAX_RATIO = 1.5
"""The statements are empty, so this is the worst case."""


def statements(engine):
    for _ in range(200):
        with borrow_raw(engine) as raw:
            run_prepared(raw, b"SELECT 1 AS one", {})


def transactions(engine):
    for _ in range(100):
        with engine.begin() as connection:
            connection.execute(text("SELECT 1"))


def copied_rows(engine):
    query = "COPY (SELECT repeat('x', 300) FROM generate_series(1, 10000)) TO STDOUT"
    with borrow_raw(engine) as raw, raw.cursor().copy(query) as rows:
        b"".join(rows)


def seconds(work, engine):
    began = thread_time()
    work(engine)
    return thread_time() - began


def test_deadlines_add_little_to_an_empty_statement(empty_database_url):
    ours = make_engine(empty_database_url, application="bench", pool_size=1)
    plain = create_engine(empty_database_url)
    ratios = {
        work.__name__: median(seconds(work, ours) / seconds(work, plain) for _ in range(PAIRS))
        for work in (statements, transactions, copied_rows)
    }
    ours.dispose()
    plain.dispose()

    for name, ratio in ratios.items():
        print(f"{name}: {ratio:.2f} times the processor time of a plain engine")
    assert max(ratios.values()) <= MAX_RATIO
