"""What `ppcfetch up` imports, and that it leaves an upgrade to a program that it can stop."""

import signal
import subprocess
import sys

import psycopg
import pytest

from ppcfetch.infrastructure.database import migrate
from ppcfetch.wiring.local_stack import _SHARED_CODE, _keep_demo_shops, free_port
from ppcfetch.wiring.site_security import ensure_secret_key
from tests.e2e.test_up import PATIENCE, SETTINGS, up
from tests.support.servers.chosen import (
    ChosenPostgres,
)
from tests.support.servers.embedded import libpq, short_folder
from tests.support.waiting import wait_until


@pytest.mark.proof
@pytest.mark.ci_cases("ppcfetch.cli.up-unwanted0")
@pytest.mark.parametrize(
    ("modules", "unwanted"),
    [
        ("ppcfetch.cli.up", {"sqlalchemy", "psycopg", "redis", "httpx", "flask", "PIL"}),
        (", ".join(_SHARED_CODE), {"alembic", "numpy", "onnxruntime", "tesserocr"}),
    ],
)
def test_the_launcher_starts_quickly_and_shares_only_what_keeps_running(modules, unwanted) -> None:
    program = f"import sys, {modules}; print(*sys.modules)"

    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()

    assert not unwanted & {*loaded}


@pytest.mark.parametrize("is_new", [True, False])
def test_only_a_new_data_folder_gets_the_richer_shops_and_keeps_them(tmp_path, is_new) -> None:
    if not is_new:
        ensure_secret_key(tmp_path)

    first = _keep_demo_shops(tmp_path)
    ensure_secret_key(tmp_path)

    assert (first, _keep_demo_shops(tmp_path)) == (is_new, is_new)


@pytest.mark.soak
def test_ctrl_c_ends_an_upgrade_that_takes_long_and_undoes_it(monkeypatch) -> None:
    with short_folder() as folder, ChosenPostgres(folder / "own", durable=False) as server:
        monkeypatch.setitem(SETTINGS, "PPCFETCH_DATABASE_URL", server.url)
        migrate.upgrade(server.url, to="0034")
        with psycopg.connect(libpq(server.url)) as blocker:
            blocker.execute("LOCK TABLE jobs IN SHARE MODE")  # The backup can still read it.
            with up(folder, free_port()) as started:
                wait_until(lambda: "1 of " in started.text(), describe="the upgrade has begun")
                started.popen.send_signal(signal.SIGINT)

                assert started.popen.wait(PATIENCE) == 0
        assert "Stopped. Your data is kept." in started.text()
        assert not (folder / "var/logs/web.log").exists()
        assert migrate.revision(server.url) == "0034"
