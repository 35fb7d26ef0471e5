"""Connections give up on a silent server, go back when idle, and keep their limits in a pooler."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from threading import Event

import pytest
from sqlalchemy import exc, text

from ppcfetch.errors import ConfigurationError, DatabaseUnavailable
from ppcfetch.infrastructure.database.connection import is_server_full
from ppcfetch.infrastructure.database.driver import borrow_raw, driver, extended_timeout
from ppcfetch.infrastructure.database.engine import (
    maintenance_engine,
    make_engine,
    parse_database_url,
    settings_not_in_force,
    translate_db_errors,
)
from ppcfetch.infrastructure.database.host_health import longest_wait
from ppcfetch.infrastructure.database.notifications import wait_for_notification
from ppcfetch.infrastructure.database.snapshot import snapshot
from ppcfetch.operations.servers.new_connections import ConnectionProbe
from ppcfetch.wiring.connections import open_engine
from tests.support.servers.daemons import daemons
from tests.support.servers.link import engine_over_link
from tests.support.servers.postgres_setups import pgbouncer
from tests.support.waiting import wait_until


def url_of(engine, **changes):
    return engine.url.set(**changes).render_as_string(hide_password=False)


@pytest.fixture
def make(postgres):
    with ExitStack() as stack:

        def engine(url=None, **options):
            made = make_engine(url or url_of(postgres.engine), application="few", **options)
            stack.callback(made.dispose)
            return made

        yield engine


def sessions(postgres):
    return len(postgres.run("SELECT FROM pg_stat_activity WHERE application_name = 'few'"))


def in_pipeline(raw):
    with raw.pipeline():
        raw.execute("SELECT 1")


def copy(raw):
    with raw.cursor().copy("COPY (SELECT 1) TO STDOUT") as rows:
        list(rows)


@pytest.mark.proof
@pytest.mark.parametrize(
    "call",
    [lambda raw: raw.execute("SELECT 1"), lambda raw: raw.commit(), in_pipeline, copy],
    ids=["statement", "commit", "pipeline", "copy"],
)
def test_no_call_waits_forever_for_a_silent_server(postgres, call):
    with engine_over_link(postgres.engine) as (engine, link), engine.connect() as connection:
        connection.execute(text("SELECT 1"))
        connection.connection.driver_connection.max_silence = 0.01
        link.spoil("half-open")

        with (
            pytest.raises(DatabaseUnavailable, match="was silent"),
            translate_db_errors(),
            driver(connection) as raw,
        ):
            call(raw)

        link.heal(drop=True)
        with borrow_raw(engine) as another:
            assert another.execute("SELECT 2").fetchall() == [(2,)]


def test_a_long_statement_may_go_on_while_the_server_works(make):
    with borrow_raw(make(pool_size=1)) as raw, extended_timeout(raw):
        raw.max_silence = 0.01
        assert raw.execute("SELECT 1 FROM pg_sleep(0.3)").fetchall() == [(1,)]


@pytest.mark.proof
def test_a_migration_or_backup_gives_up_on_a_frozen_server(postgres):
    with engine_over_link(postgres.engine) as (engine, link):
        slow = maintenance_engine(url_of(engine), silence=timedelta(milliseconds=10))
        with slow.connect() as connection:
            link.spoil("half-open")
            with pytest.raises(DatabaseUnavailable, match="was silent"), translate_db_errors():
                connection.execute(text("SELECT 1"))


def test_idle_connections_are_given_back_but_one(postgres, make):
    engine = make(pool_size=3, idle_seconds=0.01)
    for _ in range(2):
        with engine.connect(), engine.connect(), engine.connect():
            wait_until(lambda: sessions(postgres) == 3, describe="three are open")
        wait_until(lambda: sessions(postgres) == 1, describe="one is left")


@pytest.mark.proof
def test_readers_share_connections_that_come_back_and_open_more_beside_slow_ones(postgres, make):
    def echo(number):
        with snapshot(engine) as connection:
            return connection.scalar(text("SELECT :number FROM pg_sleep(0.01)"), {"number": number})

    engine = make(pool_size=6, read_only=True, growth_delay=60)
    with ThreadPoolExecutor(6) as threads:
        assert list(threads.map(echo, range(30))) == list(range(30))
    assert sessions(postgres) == 2

    engine = make(pool_size=6, read_only=True)
    with engine.connect(), engine.connect():
        assert echo(7) == 7


@pytest.mark.proof
def test_threads_take_turns_when_the_server_has_no_more_slots(postgres, make):
    postgres.run("CREATE ROLE few LOGIN PASSWORD 'any' CONNECTION LIMIT 2")
    engine = make(url_of(postgres.engine, username="few", password="any"), pool_size=6)

    def echo(number):
        with translate_db_errors(), borrow_raw(engine) as raw:
            return raw.execute("SELECT %s FROM pg_sleep(0.01)", [number]).fetchone()[0]

    with ThreadPoolExecutor(6) as threads:
        assert list(threads.map(echo, range(12))) == list(range(12))
    postgres.run("DROP ROLE few")


def test_limits_hold_in_every_transaction_behind_pgbouncer(postgres, make):
    asked = "SELECT current_user, current_setting('transaction_read_only'), current_setting(%s)"
    with daemons() as prepare:
        _, url = pgbouncer(prepare, url_of(postgres.engine))
        reader, writer = make(url, pool_size=1, read_only=True), make(url, pool_size=1)
        for _ in range(7):  # The driver would prepare a statement at its sixth run.
            with snapshot(reader) as connection, driver(connection) as raw:
                row = raw.execute(asked, ["transaction_isolation"]).fetchone()
                assert row == ("ppcfetch", "on", "repeatable read")
                assert settings_not_in_force(connection) == ()
            with borrow_raw(reader) as raw:
                assert raw.execute(asked, ["jit"]).fetchone() == ("ppcfetch", "on", "off")
            with borrow_raw(writer) as raw:
                assert raw.execute(asked, ["lock_timeout"]).fetchone() == ("ppcfetch", "off", "5s")
        assert not wait_for_notification(writer, "news", 600, Event())


def test_a_refusal_in_reply_to_the_first_statement_means_unavailable(postgres, make):
    """PgBouncer 1.20 passes a refused login on like this. Here a function raises the error."""
    address = postgres.engine.url.update_query_dict({"options": "-csearch_path=pooler,pg_catalog"})
    engine = make(address.render_as_string(hide_password=False), pool_size=1)
    for state in ("28P01", "28000", "55000"):
        postgres.run(f"""
            CREATE SCHEMA pooler;
            CREATE FUNCTION pooler.pg_backend_pid() RETURNS int LANGUAGE plpgsql
            AS $$ BEGIN RAISE 'no login' USING errcode = '{state}'; END $$
        """)
        with (
            pytest.raises(DatabaseUnavailable, match=rf"no login \({state}\)"),
            translate_db_errors(),
        ):
            engine.connect()
        # In a working session, the same code is a mistake of ours, and stays visible as one.
        with pytest.raises(exc.OperationalError), translate_db_errors():
            postgres.run("SELECT pooler.pg_backend_pid()")
        postgres.run("DROP SCHEMA pooler CASCADE")
    engine.connect().close()


def test_a_full_pooler_is_told_apart_from_a_wrong_password():
    assert is_server_full(
        Exception("FATAL:  client connections exceeded (max_db_client_connections)")
    )
    assert not is_server_full(Exception('FATAL:  password authentication failed for user "ada"'))


@pytest.mark.parametrize(
    ("listed", "hosts", "ports"),
    [("a:1,b:2", "a,b", "1,2"), ("a,b", "a,b", "5432,5432"), ("[::1]:1,%2Fs", "::1,/s", "1,5432")],
)
def test_a_list_of_hosts_leads_to_the_one_that_takes_writes(listed, hosts, ports):
    address = parse_database_url(f"postgresql://us:one,two@{listed}/ads?sslmode=require")

    assert (address.password, address.database) == ("one,two", "ads")
    assert address.query == {
        "host": hosts,
        "port": ports,
        "sslmode": "require",
        "target_session_attrs": "read-write",
    }


def test_a_comma_in_a_password_is_no_list_of_hosts():
    assert parse_database_url("postgresql://us:one,two/three@a/ads").host == "a"


@pytest.mark.parametrize("listed", ["a:1,", "a:x,b:2"])
def test_a_wrong_list_of_hosts_is_refused(listed):
    with pytest.raises(ConfigurationError, match="list of hosts"):
        parse_database_url(f"postgresql://us@{listed}/ads")


def test_a_limit_that_a_session_has_lost_is_named(make):
    with make(pool_size=1).connect() as connection:
        connection.execute(text("RESET lock_timeout"))
        assert settings_not_in_force(connection) == ("lock_timeout",)


def test_each_host_of_a_list_is_named_with_its_failure(make, tmp_path):
    engine = make(f"postgresql://us@/ads?host={tmp_path},{tmp_path}&port=1,2", pool_size=1)

    with (
        pytest.raises(DatabaseUnavailable, match=r":1 \(.+\), .+:2 \(.+\)$"),
        translate_db_errors(),
    ):
        engine.connect()


@pytest.mark.proof
def test_a_busy_pool_names_the_server_that_it_waits_for(postgres, make):
    engine = make(pool_size=1, lease=timedelta(seconds=4))
    with (
        engine_over_link(postgres.engine) as (linked, link),
        borrow_raw(linked) as raw,
        borrow_raw(engine),
    ):
        link.spoil("half-open")
        with ThreadPoolExecutor(1) as thread:
            thread.submit(raw.execute, "SELECT 1")
            wait_until(longest_wait, describe="a statement waits")
            with (
                pytest.raises(DatabaseUnavailable, match=r"busy: .+ not answered"),
                translate_db_errors(),
            ):
                engine.connect()
            link.heal(drop=False)


@pytest.mark.proof
def test_threads_that_outlive_an_engine_leave_no_connection_open(database_url):
    with ExitStack() as stack:
        engine = open_engine(stack, database_url, "outlived", size=2)
        running = engine.connect()
    used = [running.connection.driver_connection]

    running.close()
    with engine.connect() as late:
        used.append(late.connection.driver_connection)

    assert [connection.closed for connection in used] == [True, True]


ODD_SETTINGS = (
    "IntervalStyle = iso_8601",
    "DateStyle = 'SQL, DMY'",
    "TimeZone = 'Asia/Tokyo'",
    "array_nulls = off",
    "default_transaction_isolation = serializable",
    "extra_float_digits = -10",
    "quote_all_identifiers = on",
    "standard_conforming_strings = off",
)
VALUES = {
    "interval '90 s'": timedelta(seconds=90),
    "timestamptz '2026-03-04 05:00'": datetime(2026, 3, 4, 5, tzinfo=UTC),
    "CAST('{NULL}' AS text[])": [None],
    "current_setting('transaction_isolation')": "read committed",
    "float8 '0.123456789'": 0.123456789,
    "quote_ident('jobs')": "jobs",
    r"'\n'": r"\n",
}


@pytest.mark.proof
@pytest.mark.parametrize("is_pooled", [False, True])
def test_settings_of_a_shared_database_change_no_value(postgres, make, is_pooled):
    url, alter = url_of(postgres.engine), f'ALTER DATABASE "{postgres.engine.url.database}"'
    asked, expected = f"SELECT {', '.join(VALUES)}", tuple(VALUES.values())
    with daemons() as prepare, ExitStack() as undo:
        undo.callback(postgres.run, f"{alter} RESET ALL")
        for setting in ODD_SETTINGS:
            postgres.run(f"{alter} SET {setting}")
        url = pgbouncer(prepare, url)[1] if is_pooled else url
        for engine in [make(url, pool_size=1), maintenance_engine(url)] * 2:
            with engine.connect() as connection:
                assert connection.exec_driver_sql(asked).one() == expected
                assert settings_not_in_force(connection) == ()
            with borrow_raw(engine) as raw:
                assert raw.execute(asked).fetchone() == expected
            with engine.begin() as connection, driver(connection) as raw, raw.pipeline():
                assert raw.execute(asked).fetchone() == expected


@pytest.mark.proof
def test_the_probe_notices_a_refused_login_and_overlooks_a_full_server(postgres):
    postgres.run("CREATE ROLE probed LOGIN PASSWORD 'any'")
    now = 0
    probe = ConnectionProbe(url_of(postgres.engine, username="probed", password="any"), lambda: now)
    probe.check()
    postgres.run("ALTER ROLE probed CONNECTION LIMIT 0")
    now = 30
    probe.check()
    postgres.run("DROP ROLE probed")
    probe.check()
    now = 60

    for _ in range(2):
        with pytest.raises(DatabaseUnavailable, match="probed"):
            probe.check()
