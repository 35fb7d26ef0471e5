"""Reading connections keep the plans of marked statements, and of no others."""

import pytest
from sqlalchemy import exc, text

from ppcfetch.infrastructure.database.cached_plans import PLAN_ONCE_MARKER
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.infrastructure.database.snapshot import snapshot
from ppcfetch.reports.saved_ads import read_saved

QUERY = "SELECT count(*) FROM ads WHERE domain = :domain"
PREPARED = text("SELECT generic_plans, custom_plans FROM pg_prepared_statements")
MODE = "SELECT current_setting('plan_cache_mode') WHERE 'x' <> ALL(CAST(:domains AS text[]))"


@pytest.fixture
def engine(database_url):
    made = make_engine(database_url, application="test", pool_size=1, read_only=True)
    yield made
    made.dispose()


def read(engine, statement, **values):
    with snapshot(engine) as connection:
        return connection.execute(statement, values).all()


def planned_once(statement):
    return text(f"{PLAN_ONCE_MARKER} {statement}")


@pytest.mark.proof
def test_only_a_marked_statement_keeps_its_plan_from_one_transaction_to_the_next(engine):
    for number in range(10):
        assert read(engine, planned_once(QUERY), domain=f"{number}.example") == [(0,)]
        assert read(engine, text(QUERY), domain=f"{number}.example") == [(0,)]

    assert read(engine, PREPARED) == [(10, 0)]


def test_saved_ads_are_still_read_after_a_migration_has_added_a_column(engine, database_url):
    with snapshot(engine) as connection:
        assert read_saved(connection, 1, 1) == []
    writing = make_engine(database_url, application="test", pool_size=1)
    with writing.begin() as connection:
        connection.execute(text("ALTER TABLE saved_ads ADD COLUMN added_later text"))
    writing.dispose()

    with snapshot(engine) as connection:
        assert read_saved(connection, 1, 1) == []


def test_a_marked_statement_is_planned_for_a_long_array(engine):
    statement = planned_once(MODE)
    names = [f"{number}.example" for number in range(201)]

    modes = [read(engine, statement, domains=names[:count]) for count in (200, 201, 1)]

    assert modes == [[("force_generic_plan",)], [("auto",)], [("force_generic_plan",)]]
    assert read(engine, PREPARED) == [(2, 0)]


@pytest.mark.proof
@pytest.mark.parametrize("mark", [planned_once, text])
def test_each_statement_gets_its_mode_after_one_that_failed(engine, mark):
    modes = {planned_once: "force_generic_plan", text: "auto"}
    [other] = set(modes) - {mark}
    read(engine, other(MODE), domains=[])
    with pytest.raises(exc.DataError):
        read(engine, mark("SELECT 1 / :zero"), zero=0)

    assert read(engine, mark(MODE), domains=[]) == [(modes[mark],)]
    assert read(engine, other(MODE), domains=[]) == [(modes[other],)]


def test_a_reading_connection_still_cannot_write(engine):
    with pytest.raises(exc.DBAPIError), engine.connect() as connection:
        connection.execute(text("INSERT INTO domains (domain) VALUES ('new.example')"))

    assert read(engine, text("SELECT domain FROM domains")) == []


@pytest.mark.proof
@pytest.mark.parametrize(
    "texts", [[], [""], ["NULL", "null"], ['a"b', "c\\", "{d,e}", " é\n"], ["a", None]]
)
def test_texts_in_an_array_arrive_unchanged(engine, texts):
    assert read(engine, text("SELECT CAST(:texts AS text[])"), texts=texts) == [(texts,)]
