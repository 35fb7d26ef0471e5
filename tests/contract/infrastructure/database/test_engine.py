"""Connections: which errors mean that the database is unavailable, and how long anything waits."""

from collections.abc import Callable, Iterator
from datetime import timedelta
from pathlib import Path

import psycopg
import pytest
from psycopg._queries import _query2pg
from sqlalchemy import Engine, event, exc, text

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.postgres.checks import PostgresChecks
from ppcfetch.checks.lifecycle.request import CheckRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ConfigurationError, DatabaseFull, DatabaseUnavailable
from ppcfetch.infrastructure.database.driver import borrow_raw
from ppcfetch.infrastructure.database.engine import (
    make_engine,
    settings_not_in_force,
    translate_db_errors,
)
from ppcfetch.queue.job import JobState
from tests.contract.database_rig import RealRig
from tests.support.servers.link import engine_over_link
from tests.support.waiting import wait_until

type Make = Callable[..., Engine]


@pytest.fixture
def make(postgres: RealRig) -> Iterator[Make]:
    """Return a function that opens connections to the test's database."""
    made: list[Engine] = []
    url = postgres.engine.url.render_as_string(hide_password=False)

    def engine(**options: object) -> Engine:
        wanted: dict[str, object] = {"application": "engine", "pool_size": 1, **options}
        made.append(make_engine(url, **wanted))  # type: ignore[arg-type]
        return made[-1]

    yield engine
    for one in made:
        one.dispose()


def run(engine: Engine, *statements: str) -> None:
    """Run statements in one transaction, as the product does."""
    with translate_db_errors(), engine.begin() as connection:
        for statement in statements:
            connection.execute(text(statement))


def test_an_address_with_an_unknown_option_is_refused() -> None:
    with pytest.raises(ConfigurationError, match='invalid connection option "pgbouncer"'):
        make_engine("postgresql://db/shop?pgbouncer=true", application="engine", pool_size=1)


def test_half_of_a_password_is_not_taken_for_the_host() -> None:
    with pytest.raises(ConfigurationError) as caught:
        make_engine("postgresql://us:open@sesame@db/x", application="engine", pool_size=1)

    assert "%40" in str(caught.value)
    assert "sesame" not in str(caught.value)


@pytest.mark.parametrize(
    ("statement", "words"),
    [
        ("SELECT * FROM no_such_table", "run: ppcfetch db upgrade"),
        ("SELECT no_such_column FROM jobs", "run: ppcfetch db upgrade"),
        ("SET LOCAL ROLE pg_read_all_data; DELETE FROM jobs", "ppcfetch db grant"),
    ],
)
def test_a_database_that_does_not_fit_says_what_helps(
    make: Make, statement: str, words: str
) -> None:
    with pytest.raises(DatabaseUnavailable, match=words):
        run(make(), *statement.split("; "))


def test_readers_accept_an_address_of_whatever_takes_writes(postgres: RealRig) -> None:
    url = postgres.engine.url.update_query_dict({"target_session_attrs": "read-write"})
    engine = make_engine(
        url.render_as_string(hide_password=False), application="r", pool_size=1, read_only=True
    )
    with engine.connect() as connection:
        assert settings_not_in_force(connection) == ()
    engine.dispose()


def test_a_rejected_password_is_not_shown(postgres: RealRig) -> None:
    url = postgres.engine.url.set(password="opensesame")
    engine = make_engine(
        url.render_as_string(hide_password=False), application="engine", pool_size=1
    )

    with pytest.raises(DatabaseUnavailable) as caught:
        run(engine, "SELECT 1")

    assert "opensesame" not in str(caught.value)


@pytest.mark.proof
@pytest.mark.parametrize(
    "statements",
    [
        pytest.param(["SELECT pg_terminate_backend(pg_backend_pid())"], id="57P01"),
        pytest.param(["SET statement_timeout = 1", "SELECT pg_sleep(9)"], id="57014"),
        pytest.param(["SET TRANSACTION READ ONLY", "DELETE FROM jobs"], id="25006"),
        *(
            pytest.param(
                [f"DO $$ BEGIN RAISE EXCEPTION USING ERRCODE = '{state}'; END $$"], id=state
            )
            for state in ("08006", "25P03", "40P01", "40001", "53300", "55P03", "57P03")
        ),
    ],
)
def test_temporary_errors_mean_an_unavailable_database(make: Make, statements: list[str]) -> None:
    with pytest.raises(DatabaseUnavailable) as caught:
        run(make(), *statements)

    assert isinstance(caught.value.__cause__, exc.DBAPIError)


def test_a_full_disk_has_an_error_of_its_own(make: Make) -> None:
    with pytest.raises(DatabaseFull, match="no room"):
        run(make(), "DO $$ BEGIN RAISE EXCEPTION USING ERRCODE = '53100'; END $$")


@pytest.mark.parametrize(
    ("statement", "error"),
    [
        ("SELECT 1 FORM jobs", exc.ProgrammingError),
        ("INSERT INTO facts (name, value) VALUES ('epoch', 'again')", exc.IntegrityError),
        ("SELECT 1 / 0", exc.DataError),
    ],
)
def test_our_own_mistakes_are_not_hidden(
    make: Make, statement: str, error: type[exc.DBAPIError]
) -> None:
    with pytest.raises(error):
        run(make(), statement)


def test_an_error_does_not_show_the_values_of_its_statement(make: Make) -> None:
    values = {"zero": 0, "secret": "opensesame"}

    with pytest.raises(exc.DataError) as caught, make().begin() as connection:
        connection.execute(text("SELECT 1 / CAST(:zero AS integer), :secret"), values)

    assert "opensesame" not in str(caught.value)


@pytest.mark.proof
def test_nobody_waits_for_a_free_connection_as_long_as_a_lease(make: Make) -> None:
    engine = make(lease=timedelta(seconds=4))

    with engine.connect(), pytest.raises(DatabaseUnavailable, match="busy"):
        run(engine, "SELECT 1")


@pytest.mark.proof
def test_a_worker_gives_up_a_lock_before_its_statement_ends(make: Make, postgres: RealRig) -> None:
    postgres.queued()
    engine = make(lease=timedelta(seconds=4))

    with postgres.engine.connect() as other:
        other.execute(text("SELECT FROM jobs FOR UPDATE"))
        with pytest.raises(DatabaseUnavailable, match="lock timeout"):
            run(engine, "UPDATE jobs SET error = 'waits'")


@pytest.mark.proof
def test_a_process_that_sleeps_inside_a_transaction_loses_it_before_its_lease(
    make: Make, postgres: RealRig
) -> None:
    job_id = postgres.queued()
    engine = make(lease=timedelta(seconds=3))

    with pytest.raises(DatabaseUnavailable):
        sleep_inside_a_transaction(engine, postgres, meanwhile=lambda: postgres.lease(job_id))

    job = postgres.row(job_id)
    assert (job.state, job.error) == (JobState.RUNNING, None)


def sleep_inside_a_transaction(
    engine: Engine, postgres: RealRig, *, meanwhile: Callable[[], object]
) -> None:
    """Lock all jobs, stay idle until the database ends the transaction, then use it again."""
    with translate_db_errors(), engine.begin() as connection:
        connection.execute(text("UPDATE jobs SET error = 'asleep'"))
        wait_until(lambda: not idle(postgres), describe="the database ends the transaction")
        meanwhile()
        connection.execute(text("SELECT 1"))


def idle(postgres: RealRig) -> bool:
    """Return whether a connection of the engine under test waits inside a transaction."""
    return bool(
        postgres.run(
            "SELECT FROM pg_stat_activity WHERE application_name = 'engine'"
            " AND datname = current_database() AND state LIKE 'idle in transaction%'"
        )
    )


@pytest.mark.proof
def test_a_request_is_stored_although_the_answer_to_its_commit_was_lost(
    postgres: RealRig,
) -> None:
    shop = CheckRequest(DomainName("shop.example"), CheckReason.PERSON)
    with engine_over_link(postgres.engine) as (engine, link):
        checks = PostgresChecks(engine)
        link.spoil("cut", after=b"COMMIT\0")

        with pytest.raises(DatabaseUnavailable) as caught:
            checks.request(shop)
        link.heal(drop=False)
        again = checks.request(shop)

    lost = caught.value.__cause__
    assert isinstance(lost, exc.OperationalError)
    assert isinstance(lost.orig, psycopg.Error)
    assert lost.orig.sqlstate is None
    assert (again.joined, len(again.jobs)) == (True, 1)


def test_every_connection_uses_utc_and_has_a_name(make: Make) -> None:
    with make().connect() as connection:
        shown = connection.execute(
            text("SELECT current_setting('timezone'), current_setting('application_name')")
        ).one()

    assert tuple(shown) == ("UTC", "engine")


@pytest.mark.parametrize("scheme", ["postgres", "postgresql", "postgresql+psycopg"])
def test_all_usual_forms_of_an_address_are_accepted(scheme: str) -> None:
    engine = make_engine(f"{scheme}://someone@shop.example/x", application="engine", pool_size=1)

    assert engine.url.drivername == "postgresql+psycopg"


@pytest.mark.parametrize("url", ["mysql://someone:opensesame@shop.example/x", "opensesame"])
def test_another_address_is_refused_without_being_shown(url: str) -> None:
    with pytest.raises(ConfigurationError) as caught:
        make_engine(url, application="engine", pool_size=1)

    assert "opensesame" not in str(caught.value)


def test_a_reader_cannot_write(make: Make) -> None:
    # A standby that is not promoted yet gives the same error, so this cannot be reported as a bug.
    with pytest.raises(DatabaseUnavailable, match="read-only"):
        run(make(read_only=True), "INSERT INTO domains (domain) VALUES ('shop.example')")


def test_a_query_of_a_reader_cannot_turn_its_transaction_into_a_writing_one(make: Make) -> None:
    with pytest.raises(exc.InternalError, match="read-write mode must be set before any query"):
        run(
            make(read_only=True),
            "SELECT set_config('transaction_read_only', 'off', true)",
            "INSERT INTO domains (domain) VALUES ('shop.example')",
        )


def test_a_borrowed_connection_reports_an_unavailable_server_like_others(tmp_path: Path) -> None:
    """The driver's own errors would end the threads of a worker, and so the worker."""
    url = f"postgresql+psycopg://nobody@/nothing?host={tmp_path}"
    engine = make_engine(url, application="engine", pool_size=1)

    with pytest.raises(DatabaseUnavailable), translate_db_errors(), borrow_raw(engine):
        raise AssertionError("there is no server")


def test_a_connection_that_the_server_has_ended_is_replaced_unnoticed(
    postgres: RealRig, make: Make
) -> None:
    engine = make(lease=timedelta(seconds=60))
    with borrow_raw(engine) as raw:
        server = raw.info.backend_pid
    postgres.run("SELECT pg_terminate_backend(:pid, 5000)", pid=server)

    with translate_db_errors(), borrow_raw(engine) as raw:
        assert raw.execute("SELECT 1").fetchall() == [(1,)]


def test_a_server_that_ends_each_new_connection_is_unavailable(make, postgres):
    engine = make()
    run(engine, "SELECT 1")
    engine.dispose()

    def end(connection, _record):
        postgres.run(f"SELECT pg_terminate_backend({connection.info.backend_pid}, 60000)")

    event.listen(engine, "connect", end)
    with pytest.raises(DatabaseUnavailable, match="ends each new connection"):
        run(engine, "SELECT 1")

    event.remove(engine, "connect", end)
    run(engine, "SELECT 1")


def test_a_long_statement_is_parsed_only_once(make: Make) -> None:
    """This fails if a new psycopg ignores the private limit that `connection.py` raises."""
    statement = text("-- a comment beside a clause\n" * 1000 + "SELECT CAST(:number AS integer)")
    with make().connect() as connection:
        connection.execute(statement, {"number": 1})
        hits = _query2pg.cache_info().hits

        assert connection.scalar(statement, {"number": 2}) == 2
        assert _query2pg.cache_info().hits > hits
