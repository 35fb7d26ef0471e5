"""Somebody who has only run `ppcfetch up` loses the database, and restores its automatic backup."""

import os
import subprocess
import sys

import psycopg
import pytest

from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.settings import load_settings
from ppcfetch.wiring.local_stack import free_port
from ppcfetch.wiring.running_database import running_database
from tests.e2e.test_up import PATIENCE, SETTINGS, up
from tests.support.archives.emulated import running_emulator
from tests.support.archives.sources import environment_for
from tests.support.servers.embedded import libpq, short_folder
from tests.support.waiting import wait_until

pytestmark = pytest.mark.soak

DOMAIN = "ads-7.example"


def test_real_ads_are_backed_up_unasked_and_survive_the_loss_of_the_database():
    with short_folder() as folder, running_emulator() as provider:
        settings = SETTINGS | environment_for("searchapi", provider.url)
        settings |= {"PPCFETCH_ARCHIVE_EMULATED": "false", "PPCFETCH_TRANSCRIBE": "false"}

        def run(*arguments, **more):
            command = [sys.executable, "-m", "ppcfetch", *arguments]
            environment = {"PATH": os.environ["PATH"]} | settings | more
            return subprocess.check_output(command, cwd=folder, env=environment, text=True)

        with up(folder, free_port(), settings | {"PPCFETCH_BACKUP_DAYS": "0"}) as without:
            without.wait_until_ready()
            run("fetch", "--wait", DOMAIN)
        assert not (folder / "var/logs/backups.log").exists()

        with up(folder, free_port(), settings) as started:
            started.wait_until_ready()
            [backup] = wait_until(
                lambda: list(folder.glob("var/backups/automatic-*")),
                describe="a backup is made",
                timeout=PATIENCE,
            )
        assert f"Backups    {backup.parent.resolve()}" in started.text()
        EmbeddedPostgres(folder / "var/postgres").destroy()

        try:
            run("restore", str(backup), PPCFETCH_DATA_DIR="new")
            with (
                running_database(load_settings(data_dir=folder / "new")) as url,
                psycopg.connect(libpq(url)) as connection,
            ):
                assert connection.execute("SELECT count(*) FROM ads").fetchone() == (7,)
        finally:
            EmbeddedPostgres(folder / "new/postgres").destroy()
