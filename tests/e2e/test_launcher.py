"""`ppcfetch up` itself stays small, and leaves an upgrade to a program that it can stop."""

import signal
import subprocess
import sys

import psycopg
import pytest

from ppcfetch.database import migrate
from ppcfetch.embedded.postgres import EmbeddedPostgres
from ppcfetch.wiring.local_stack import free_port
from tests.e2e.test_up import PATIENCE, SETTINGS, up
from tests.support.servers.embedded import libpq, short_folder
from tests.support.waiting import wait_until


@pytest.mark.parametrize(
    ("modules", "unwanted"),
    [
        ("ppcfetch.cli.up", {"sqlalchemy", "psycopg", "redis", "httpx", "flask", "PIL"}),
        ("workers.main, web.wsgi", {"alembic"}),
    ],
)
def test_processes_that_keep_running_load_no_libraries_of_others(modules, unwanted) -> None:
    program = f"import sys, {modules}; print(*sys.modules)"

    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()

    assert not unwanted & {*loaded}


@pytest.mark.proof
def test_ctrl_c_ends_an_upgrade_that_takes_long_and_undoes_it(monkeypatch) -> None:
    with short_folder() as folder, EmbeddedPostgres(folder / "own", durable=False) as server:
        monkeypatch.setitem(SETTINGS, "PPCFETCH_DATABASE_URL", server.url)
        migrate.upgrade(server.url, to="0034")
        with psycopg.connect(libpq(server.url)) as blocker:
            blocker.execute("LOCK TABLE jobs")
            with up(folder, free_port()) as started:
                wait_until(lambda: "1 of " in started.text(), describe="the upgrade has begun")
                started.popen.send_signal(signal.SIGINT)

                assert started.popen.wait(PATIENCE) == 0
        assert "Stopped. Your data is kept." in started.text()
        assert not (folder / "var/logs/web.log").exists()
        assert migrate.revision(server.url) == "0034"
