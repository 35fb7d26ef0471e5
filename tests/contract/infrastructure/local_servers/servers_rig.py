"""What the tests of embedded servers share."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import psutil
import psycopg
from redis import Redis
from redis.exceptions import AuthenticationError

from ppcfetch.infrastructure.local_servers.server import EmbeddedServer
from ppcfetch.infrastructure.local_servers.wheels import postgres_wheel
from tests.support.servers.chosen import (
    ChosenPostgres,
    ChosenValkey,
    postgres_program,
    stream_program,
)
from tests.support.servers.embedded import libpq, short_folder

ROOT = Path(__file__).parents[4]

_OWNER = """
import sys
from pathlib import Path
from ppcfetch.infrastructure.local_servers.installed import Installed, version_of
from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
kind = {"postgres": EmbeddedPostgres, "valkey": EmbeddedValkey}[sys.argv[1]]
installed = [Installed(program, version_of(program)) for program in map(Path, sys.argv[3:])]
with kind(Path(sys.argv[2]), installed=installed) as server:
    print(server.pid, server.url, flush=True)
    sys.stdin.read()
"""


class Postgres:
    """PostgreSQL, as its clients use it."""

    name = "postgres"
    program = postgres_program("postgres")

    def make(self, folder: Path) -> EmbeddedServer:
        return ChosenPostgres(folder, durable=False)

    def put(self, url: str, value: str) -> None:
        with psycopg.connect(libpq(url)) as connection:
            connection.execute("CREATE TABLE kept AS SELECT %s::text AS value", (value,))

    def get(self, url: str) -> str:
        with psycopg.connect(libpq(url)) as connection:
            row = connection.execute("SELECT value FROM kept").fetchone()
        assert row is not None
        return str(row[0])

    def refuses(self, url: str) -> bool:
        try:
            psycopg.connect(libpq(url)).close()
        except psycopg.OperationalError as exc:
            return "authentication failed" in str(exc) or "no password supplied" in str(exc)
        return False


class Valkey:
    """Valkey, as its clients use it."""

    name = "valkey"
    program = stream_program()

    def make(self, folder: Path) -> EmbeddedServer:
        return ChosenValkey(folder)

    def put(self, url: str, value: str) -> None:
        with Redis.from_url(url) as client:
            client.set("kept", value)

    def get(self, url: str) -> str:
        with Redis.from_url(url, decode_responses=True) as client:
            return str(client.get("kept"))

    def refuses(self, url: str) -> bool:
        try:
            with Redis.from_url(url) as client:
                client.ping()
        except AuthenticationError:
            return True
        return False


type Kind = Postgres | Valkey


def password_in(url: str) -> str:
    """Return the password in an address."""
    found = re.search(r":([^:@/]+)@", url)
    assert found is not None
    return found[1]


@contextmanager
def playground() -> Iterator[Path]:
    """Return a folder that every user can enter, and kill the servers that a failed test leaves."""
    with short_folder() as folder:
        try:
            yield folder
        finally:
            for pid in processes_in(folder):
                psutil.Process(pid).kill()


@contextmanager
def foreign_owner(
    kind: str,
    folder: Path,
    *,
    program: Path | None = None,
    user: int | None = None,
    python: Path | None = None,
    packages: Sequence[Path] = (),
) -> Iterator[tuple[subprocess.Popen[str], int, str]]:
    """Start a server from another process; return that process, the server's ID and its address.

    Without a `program`, the server is the wheel's.
    """
    process = subprocess.Popen(
        [
            python or sys.executable,
            "-c",
            _OWNER,
            kind,
            str(folder),
            *([program] if program else []),
        ],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        cwd=ROOT,
        env={
            "PYTHONPATH": os.pathsep.join(map(str, (*packages, postgres_wheel()))),
            "PATH": os.defpath,
        },
        user=user,
        group=user,
        extra_groups=None if user is None else [],
    )
    assert process.stdin is not None
    assert process.stdout is not None
    with process:
        pid, _, url = process.stdout.readline().strip().partition(" ")
        assert pid, "the other process did not start; its error is printed above"
        yield process, int(pid), url


def processes_in(*folders: Path) -> list[int]:
    """Return the living processes whose working folder is in one of the folders."""
    return [
        process.pid
        for process in psutil.process_iter(["cwd", "status"])
        if process.info["cwd"] is not None
        and process.info["status"] != psutil.STATUS_ZOMBIE
        and any(Path(process.info["cwd"]).is_relative_to(folder) for folder in folders)
    ]
