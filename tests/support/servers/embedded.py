"""Real servers for tests, and repairs after a test has broken them."""

import os
import shutil
import signal
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from itertools import count
from pathlib import Path

import psutil
import psycopg
from redis import Redis
from sqlalchemy import Connection, make_url, text

from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.server import EmbeddedServer
from tests.support.programs import require  # noqa: F401 - tests import it from here
from tests.support.waiting import wait_until

TEMPLATE = "migrated"

_EMPTY_TABLES = text("""
DO $$
DECLARE
    each record;
BEGIN
    SET LOCAL session_replication_role = replica;  -- in any order, whatever refers to what
    FOR each IN SELECT relname AS name FROM pg_class
        WHERE relnamespace = 'public'::regnamespace AND relkind = 'r'
            AND relname NOT IN ('alembic_version', 'facts') AND pg_relation_size(oid) > 0
    LOOP
        EXECUTE format('DELETE FROM %I', each.name);
    END LOOP;
    DELETE FROM facts WHERE name <> 'epoch';
END $$
""")
"""For a few rows this is ten times as fast as TRUNCATE."""

_RESTART_IDS = text("SELECT setval(seqrelid, :first, false) FROM pg_sequence")


def migrate(url: str) -> None:
    """Upgrade an empty database to the newest schema."""
    import_module("ppcfetch.infrastructure.database.migrate").upgrade(url)


def libpq(url: str) -> str:
    """Return the address in the form that the driver understands."""
    return url.replace("postgresql+psycopg://", "postgresql://", 1)


@contextmanager
def short_folder() -> Iterator[Path]:
    """Create a temporary folder with a short path that every user can enter."""
    folder = Path(tempfile.mkdtemp(prefix="ppcfetch-test-")).resolve()  # A Mac's has a link.
    folder.chmod(0o711)
    try:
        yield folder
    finally:
        for record in folder.rglob("socket"):  # of servers whose owner was killed
            shutil.rmtree(record.read_text(), ignore_errors=True)
        shutil.rmtree(folder, ignore_errors=True)


def tune(server: EmbeddedPostgres) -> None:
    """Make connecting cheap, and keep plans independent of when autovacuum last ran."""
    with psycopg.connect(libpq(server.url), autocommit=True) as connection:
        if connection.info.server_version >= 160_000:
            connection.execute("SET scram_iterations = 1")
        connection.execute(f"ALTER ROLE CURRENT_USER PASSWORD '{make_url(server.url).password}'")
        connection.execute("ALTER SYSTEM SET autovacuum = off")
        # Without statistics every table looks large enough to start further processes for it.
        connection.execute("ALTER SYSTEM SET max_parallel_workers_per_gather = 0")
        connection.execute("SELECT pg_reload_conf()")


def heal(server: EmbeddedServer) -> None:
    """Make a server answer again after a test has killed, suspended or stopped it."""

    def answers() -> bool:
        if server.alive():
            os.kill(server.pid, signal.SIGCONT)
        else:
            server.start()
        return server.answers()

    # A killed server stays alive for a moment, so wait for an answer.
    wait_until(answers, describe=f"{server.name} answers again")


@contextmanager
def frozen(server: EmbeddedServer) -> Iterator[None]:
    """Suspend a server with all its processes, so that old and new connections hang."""
    root = psutil.Process(server.pid)
    root.suspend()
    children = root.children(recursive=True)
    try:
        for child in children:
            with suppress(psutil.NoSuchProcess):
                child.suspend()
        yield
    finally:
        for process in (*children, root):
            with suppress(psutil.NoSuchProcess):
                process.resume()


def flush(url: str) -> None:
    """Empty a Redis server and reset the settings that tests change."""
    with Redis.from_url(url) as client:
        client.flushall()
        client.config_set("maxmemory", 0)
        client.config_set("maxmemory-policy", "noeviction")


def empty_tables(connection: Connection, *, first_id: int = 1) -> None:
    """Delete all rows but those that a new database has; new rows get IDs from this one."""
    connection.execute(_EMPTY_TABLES)
    connection.execute(_RESTART_IDS, {"first": first_id})


class Databases:
    """Creates and drops databases on one server, by copying a migrated one."""

    def __init__(self, server: EmbeddedPostgres) -> None:
        self.server = server
        self._numbers = count(1)
        self._migrated = False
        self._prepared: dict[object, str] = {}

    def empty(self) -> str:
        """Create a database without tables; return its address."""
        return self._create(f"test_{next(self._numbers)}", template="template0")

    def migrated(self) -> str:
        """Create a database with the newest schema and no rows; return its address."""
        if not self._migrated:
            self.drop(self.url(TEMPLATE))
            migrate(self._create(TEMPLATE, template="template0"))
            self._migrated = True
        return self._create(f"test_{next(self._numbers)}", template=TEMPLATE)

    def prepared(self, prepare: Callable[[str], object]) -> str:
        """Create a database as `prepare` leaves an empty one, which it is called for only once."""
        if prepare not in self._prepared:
            url = self.empty()
            prepare(url)
            self._prepared[prepare] = url
        return self.copy(self._prepared[prepare])

    def copy(self, url: str) -> str:
        """Copy a database that nobody is connected to; return the address of the copy."""
        return self._create(f"test_{next(self._numbers)}", template=_name_in(url))

    def drop(self, url: str) -> None:
        """Drop a database, even if a test left connections open."""
        self._run(f'DROP DATABASE IF EXISTS "{_name_in(url)}" WITH (FORCE)')

    def url(self, name: str) -> str:
        """Return the address of a database of this server."""
        return self.server.url.replace("@/postgres?", f"@/{name}?")

    def _create(self, name: str, *, template: str) -> str:
        heal(self.server)
        self._run(f'CREATE DATABASE "{name}" TEMPLATE "{template}" STRATEGY file_copy')
        return self.url(name)

    def _run(self, statement: str) -> None:
        with psycopg.connect(libpq(self.server.url), autocommit=True) as connection:
            connection.execute(statement.encode())


def _name_in(url: str) -> str:
    return url.partition("@/")[2].partition("?")[0]
