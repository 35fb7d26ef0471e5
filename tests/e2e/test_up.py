"""`ppcfetch up` starts everything, restarts what dies and stops cleanly."""

import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import httpx
import psutil
import psycopg
import pytest

from ppcfetch.infrastructure.local_servers import running
from ppcfetch.infrastructure.local_servers.choice import describe_server
from ppcfetch.wiring.demo_shops import DEMO_CLIENT, DEMO_LIST, DEMO_RIVALS
from ppcfetch.wiring.local_stack import free_port
from tests.contract.infrastructure.local_servers.servers_rig import processes_in
from tests.e2e.loopback import ask
from tests.e2e.visitor import Visitor
from tests.support.servers.embedded import libpq, short_folder
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

PATIENCE = 300.0
DOMAIN = "ads-250.example"
SETTINGS = {
    "PPCFETCH_LEASE_SECONDS": "2",
    "PPCFETCH_STALL_SECONDS": "60",
    "PPCFETCH_SWEEP_SECONDS": "0.5",
    "PPCFETCH_PREVIEWS": "0",  # reading what all the examples say keeps a core busy
}


@dataclass
class Up:
    """A running `ppcfetch up` and its output."""

    folder: Path
    port: int
    popen: subprocess.Popen[bytes]
    output: Path

    def text(self) -> str:
        """Return everything printed so far."""
        return self.output.read_text(encoding="utf-8")

    def wait_until_ready(self) -> None:
        """Wait for the welcome message."""
        wait_until(
            lambda: "ppcfetch is running at" in self.text() or self.popen.poll() is not None,
            describe="everything is running",
            timeout=PATIENCE,
        )
        assert self.popen.poll() is None, self.text()

    def children(self) -> list[psutil.Process]:
        """Return all descendants, oldest first."""
        found = psutil.Process(self.popen.pid).children(recursive=True)
        return sorted(found, key=psutil.Process.create_time)

    def child(self, words: str) -> int | None:
        """Return the oldest descendant with these words in its command line, if any."""
        for process in self.children():
            with suppress(psutil.NoSuchProcess):
                if words in " ".join(process.cmdline()):
                    return process.pid
        return None

    def wait_for_another(self, words: str, victim: int) -> None:
        """Wait until the killed program runs again."""
        wait_until(
            lambda: self.child(words) not in {None, victim},
            describe=f"{words} is running again",
            timeout=PATIENCE,
        )

    def stop(self) -> int:
        """Stop it and return its exit code."""
        self.popen.send_signal(signal.SIGTERM)
        return self.popen.wait(PATIENCE)


@pytest.fixture
def folder() -> Iterator[Path]:
    """Return a folder with a space in its name that only we can enter."""
    with short_folder() as short:
        private = short / "my files"
        private.mkdir(mode=0o700)
        yield private


@contextmanager
def up(folder: Path, port: int, settings=SETTINGS) -> Iterator[Up]:
    """Start everything in a data folder, and stop it at the end of the test."""
    output = folder / f"output-{port}-{len(list(folder.iterdir()))}"
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PPCFETCH_")}
    with output.open("wb") as out:
        popen = subprocess.Popen(
            [sys.executable, "-m", "ppcfetch", "up", "--port", str(port)],
            cwd=folder,
            env=kept | settings,
            stdin=subprocess.DEVNULL,
            stdout=out,
            stderr=out,
        )
    started = Up(folder, port, popen, output)
    try:
        yield started
    finally:
        if popen.poll() is None:
            started.stop()


def test_a_first_and_a_second_start_over_one_folder(folder: Path) -> None:
    """The demo account works, killed programs restart, and no kind of end leaves one running."""
    port = free_port()
    with up(folder, port, SETTINGS | {"PPCFETCH_PREVIEWS": "1"}) as first:
        first.wait_until_ready()
        visitor = Visitor(f"http://127.0.0.1:{port}")
        email, password = (folder / "var" / "demo-login").read_text().split()
        assert f"http://127.0.0.1:{port}/#demo={password}" in first.text()
        assert (folder / "var" / "demo-login").stat().st_mode & 0o777 == 0o600
        wait_until(
            lambda: (
                {one.text for one in visitor.get("/").select("#latest + ul a")} > set(DEMO_RIVALS)
            ),
            describe="the demo's rivals and the examples are checked without being asked for",
            rest=0.5,
            timeout=PATIENCE,
        )

        def oldest_mark_has_ads():
            mark = visitor.get(f"/domains/{DEMO_RIVALS[0]}").select_one(".act a")
            return mark and visitor.get(mark["href"]).select(".face:not(.pending)")

        wait_until(oldest_mark_has_ads, describe="a mark opens ads", rest=1, timeout=PATIENCE)
        visitor.log_in(email, password)
        wait_until(
            lambda: "Tarnside Ltd" in visitor.get(f"/domains/{DEMO_CLIENT}").get_text(),
            describe="the demo's emulator has served the client",
            rest=0.5,
            timeout=PATIENCE,
        )
        assert DEMO_LIST in visitor.get("/").get_text()
        stream = Path(running.program_of(folder / "var", "valkey")).name
        for server in ("postgres", "valkey"):
            assert describe_server(Path(running.program_of(folder / "var", server))) in first.text()
        for words in ("worker --pool interactive", stream):
            victim = first.child(words)
            assert victim, f"{words} does not run"
            os.kill(victim, signal.SIGKILL)
            first.wait_for_another(words, victim)
        log = (folder / "var" / "logs" / "up.log").read_text(encoding="utf-8")
        events = [json.loads(line) for line in log.splitlines()]
        assert ("server.died", "Valkey") in [(e["event"], e.get("name")) for e in events]
        visitor.refresh(DOMAIN)
        wait_until(
            lambda: "Checked just now" in visitor.get(f"/domains/{DOMAIN}").get_text(),
            describe="the check has ended",
            rest=0.5,
            timeout=PATIENCE,
        )
        with psycopg.connect(libpq(running.find(folder / "var").database)) as connection:
            stored = connection.execute("SELECT count(*) FROM ads WHERE domain = %s", [DOMAIN])
            assert stored.fetchone() == (250,)
        visitor.close()
        below = first.children()
        first.popen.kill()
        first.popen.wait()
        wait_until(
            lambda: not any(process.is_running() for process in below),
            describe="all its programs have ended",
            timeout=PATIENCE,
        )

    with up(folder, port) as again:
        again.wait_until_ready()
        held = ask(f"http://127.0.0.1:{port}/domains/{DOMAIN}")
        below = again.children()

        assert ask(f"http://127.0.0.1:{port}/readyz").json()["status"] == "ok"
        assert held.status_code == 200
        assert "All data on this site is invented." in held.text
        assert password not in again.text()
        assert "the password is in" in again.text()
        assert not (folder / "var/logs/backups.log").exists(), "the demo makes no backups"
        assert again.stop() == 0
        assert not any(process.is_running() for process in below)
        assert running.find(folder / "var") is None


def test_a_port_in_use_is_reported_before_anything_starts(folder: Path) -> None:
    """The message names the setting and suggests another port."""
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        with up(folder, port) as refused:
            code = refused.popen.wait(PATIENCE)

    assert code == 2
    assert f"PPCFETCH_PORT: 127.0.0.1:{port} cannot be used" in refused.text()
    assert not (folder / "var" / "postgres").exists()


@pytest.mark.soak
def test_it_ignores_variables_of_another_database_and_repeats_a_failed_restart(folder):
    settings = SETTINGS | {
        "PGOPTIONS": "-c search_path=other -c default_transaction_read_only=on",
        "PGSERVICE": "other",
        "PPCFETCH_TRANSCRIBE": "false",
    }
    with up(folder, free_port(), settings) as stack:
        stack.wait_until_ready()
        valkey = folder / "var" / "valkey"
        obstacle = valkey / "valkey.conf"
        obstacle.unlink()
        obstacle.mkdir()
        os.kill(min(processes_in(valkey)), signal.SIGKILL)
        wait_until(lambda: "trying again in 1 s" in stack.text(), describe="two restarts fail")
        assert ask(f"http://127.0.0.1:{stack.port}/").is_success
        obstacle.rmdir()
        wait_until(lambda: "Valkey is running again" in stack.text(), describe="one succeeds")

        check = [sys.executable, "-m", "ppcfetch", "fetch", DOMAIN, "--wait"]
        subprocess.run(check, cwd=folder, env=settings, check=True)


@pytest.mark.soak
def test_a_start_waits_for_a_lock_says_so_and_starts_workers_afterwards(folder, database_url):
    settings = SETTINGS | {"PPCFETCH_DATABASE_URL": database_url, "PPCFETCH_TRANSCRIBE": "false"}
    with psycopg.connect(libpq(database_url)) as holder:
        holder.execute("LOCK domains IN EXCLUSIVE MODE")
        with up(folder, free_port(), settings) as stack:
            wait_until(lambda: "lock timeout" in stack.text(), describe="it says why it waits")
            assert "Waiting for the database, for up to 5 minutes" in stack.text()
            assert stack.child("worker --pool") is None
            holder.rollback()

            stack.wait_until_ready()
            assert holder.execute("SELECT count(*) FROM fetches").fetchone() == (len(DEMO_RIVALS),)
            assert stack.child("worker --pool")


def test_a_restored_site_starts_closed_and_says_how_to_open_it(folder: Path) -> None:
    def run(*arguments):
        kept = {name: value for name, value in os.environ.items() if "PPCFETCH_" not in name}
        command = [sys.executable, "-m", "ppcfetch", *arguments]
        subprocess.run(command, cwd=folder, env=kept, check=True, capture_output=True)

    run("restore", str(Path(__file__).parents[1] / "contract/releases/0.18.0.backup"))
    port = free_port()
    with up(folder, port) as started:
        wait_until(lambda: "Ctrl-C" in started.text(), describe="the start", timeout=PATIENCE)
        assert "is running" not in started.text()
        assert "Look up" not in started.text()
        assert "Open       ppcfetch db dismiss-restore" in started.text()

        run("db", "dismiss-restore", "--keep")
        wait_until(
            lambda: httpx.get(f"http://127.0.0.1:{port}/login").status_code == 200,
            describe="the site opens without a restart",
        )
