"""A new folder runs on the machine's own servers, and an old one on what can read it."""

from pathlib import Path

import psycopg
import pytest
from redis import Redis

from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.local_servers import wheels
from ppcfetch.infrastructure.local_servers.installed import (
    Installed,
    postgres_servers,
    stream_servers,
)
from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.running import program_of
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.contract.infrastructure.local_servers.servers_rig import Postgres, Valkey
from tests.support.servers import matrix
from tests.support.servers.chosen import ChosenPostgres
from tests.support.servers.embedded import libpq, require, short_folder


@pytest.fixture
def folder():
    with short_folder() as made:
        yield made


def postgres(folder, installed):
    return EmbeddedPostgres(folder / "postgres", durable=False, installed=installed)


@pytest.mark.proof
@pytest.mark.ci_cases("to the wheel")
@pytest.mark.parametrize("order", [1, -1], ids=["from the wheel", "to the wheel"])
def test_data_opens_when_another_build_takes_over(folder, order):
    first, second = (EmbeddedPostgres, ChosenPostgres)[::order]
    with first(folder / "postgres", durable=False) as server:
        Postgres().put(server.url, "kept")

    with second(folder / "postgres", durable=False) as server:
        assert Postgres().get(server.url) == "kept"


@pytest.mark.proof
def test_a_stream_starts_empty_if_the_next_server_cannot_load_it(folder):
    debian = matrix.program_of("debian")
    with EmbeddedValkey(folder) as server:
        Valkey().put(server.url, "lost")
    (folder / "program").write_text(str(folder / "gone"))

    with EmbeddedValkey(folder, installed=[Installed(debian, (7, 0))]) as server:
        assert "starts empty" in server.loss


def test_only_recent_servers_are_found(tmp_path, monkeypatch):
    for name, says in {
        "valkey-server": "Valkey server v=8.1.3 sha=0",
        "redis-server": "Redis server v=6.0.16 sha=0",
        "postgres": "postgres (PostgreSQL) 14.9 (Ubuntu 14.9-0)",
        "initdb": "",
    }.items():
        (tmp_path / name).write_text(f"#!/bin/sh\necho '{says}'\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))

    assert stream_servers() == [Installed(tmp_path / "valkey-server", (8, 1))]
    assert tmp_path / "postgres" not in [one.program for one in postgres_servers()]


@pytest.mark.proof
def test_a_new_folder_gets_the_postgresql_of_the_machine(folder):
    installed = postgres_servers()
    require("postgresql", found=installed)
    with postgres(folder, installed) as server:
        migrate.upgrade(server.url)

    with postgres(folder, installed) as server, psycopg.connect(libpq(server.url)) as connection:
        assert connection.info.server_version // 10_000 == installed[0].version[0]
        assert connection.execute("SELECT lower('ÄЖ'), 'Z' < 'a'").fetchone() == ("äж", True)
    assert program_of(folder, "postgres") == str(installed[0].program)


@pytest.mark.soak
def test_the_wheel_steps_in_for_a_broken_server_and_keeps_the_folder(folder):
    broken = Installed(Path("/nowhere/postgres"), (16, 1))
    for installed in ([broken], postgres_servers()):
        with postgres(folder, installed) as server, psycopg.connect(libpq(server.url)) as opened:
            assert str(opened.info.server_version // 10_000) == wheels.POSTGRES_MAJOR


@pytest.mark.proof
def test_a_stream_stays_with_its_server_until_that_is_gone(folder):
    own = folder / "redis-server"
    own.symlink_to(wheels.valkey_program())

    def start(*programs):
        installed = [Installed(program, (9, 0)) for program in programs]
        with (
            EmbeddedValkey(folder / "valkey", installed=installed) as server,
            Redis.from_url(server.url) as client,
        ):
            return Path(program_of(folder, "valkey")), client.incr("starts")

    assert start(own) == (own, 1)
    assert start(wheels.valkey_program(), own) == (own, 2)
    own.unlink()
    assert start() == (wheels.valkey_program(), 3)
    (folder / "valkey" / "program").unlink()  # as version 0.2 left it
    assert start(own) == (wheels.valkey_program(), 4)
