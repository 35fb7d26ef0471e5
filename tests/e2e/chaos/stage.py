"""The stage of a schedule: servers, links, and workers that are kept running."""

import shutil
import signal
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from psycopg import Error as PsycopgError
from psycopg import OperationalError, connect
from redis import Redis
from redis.exceptions import RedisError

from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from tests.e2e.chaos.lanes import Lane
from tests.e2e.deployment import Deployment, Process
from tests.support.servers.clocked import ClockedValkey
from tests.support.servers.embedded import heal, libpq
from tests.support.servers.link import (
    POSTGRES,
    Link,
    dial_tcp,
    dial_unix,
    tcp_listener,
    unix_listener,
)

LEASE_SECONDS = 1.0
POOLS = ("interactive", "interactive", "bulk", "bulk")
THREADS = 4
BUDGET_PAGES = 4
SETTINGS = {
    "PPCFETCH_LEASE_SECONDS": str(LEASE_SECONDS),
    "PPCFETCH_SWEEP_SECONDS": "0.25",
    "PPCFETCH_INTERACTIVE_PAGES": str(BUDGET_PAGES),
    "PPCFETCH_MAX_STARTS": "12",
    "PPCFETCH_MAX_ATTEMPTS": "50",
}
"""A job that kills its workers through a whole schedule has fewer starts, so none may die."""
UNHURRIED = {
    "PPCFETCH_STALL_SECONDS": "10",
    "PPCFETCH_MAX_STARTS": "50",
    "PPCFETCH_SWEEP_SECONDS": "0.5",
}
DOMAINS = "SELECT domain FROM fetches"
END_SESSIONS = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{}'"


@dataclass
class Post:
    """A place for one worker, with links of its own."""

    number: int
    pool: str
    links: dict[str, Link]
    settings: dict[str, str]
    worker: Process | None = None

    @property
    def consumer(self) -> str:
        """The consumer name of its worker, empty until the worker has started."""
        started = self.worker.events("worker.started") if self.worker else []
        return str(started[0]["consumer"]) if started else ""


@dataclass
class Stage:
    """Where a schedule is played."""

    deployment: Deployment
    postgres: EmbeddedPostgres
    valkey: ClockedValkey
    timed: bool
    posts: list[Post] = field(default_factory=list)
    older: Path | None = None
    lethal: int | None = None
    """A job that kills each worker that runs it."""
    killers: set[int] = field(default_factory=set)
    """All jobs that did so."""
    standby: frozenset[str] = frozenset()
    """Domains that the standby has heard of."""
    forgotten: frozenset[str] = frozenset()
    """Domains that were requested in moments that the database has lost."""

    def start(self, post: Post) -> None:
        """Start a new worker at a post."""
        arguments = ("worker", "--pool", post.pool, "--threads", str(THREADS))
        post.worker = self.deployment.command(*arguments, **post.settings)

    def keep_running(self) -> None:
        """Start again what has ended, as a supervisor does."""
        if self.lethal is not None:
            holders = {row["holder"] for row in self._running() if row["id"] == self.lethal}
            for post in self.posts:
                if post.consumer in holders:
                    self.signal(post, signal.SIGKILL)
        for post in self.posts:
            if post.worker is not None and post.worker.popen.poll() is not None:
                self.start(post)

    def signal(self, post: Post, number: signal.Signals) -> None:
        """Send a signal to the worker at a post."""
        if post.worker is not None:
            post.worker.signal(number)

    def busiest(self) -> Post:
        """Return the post whose worker runs most jobs; the first one when none is known."""
        jobs = Counter(row["holder"] for row in self._running())
        holder = jobs.most_common(1)[0][0] if jobs else ""
        named = [post for post in self.posts if post.consumer == holder]
        return (named or self.posts)[0]

    def fences(self, post: Post) -> dict[int, int]:
        """Return the fence of each job that the worker at a post runs, as far as is known."""
        return {
            row["id"]: row["fence"] for row in self._running() if row["holder"] == post.consumer
        }

    def passed_on(self, fences: dict[int, int]) -> bool:
        """Return whether one of these jobs has a newer fence, or there are none."""
        now = {row["id"]: row["fence"] for row in self._running()}
        return any(now.get(job, 0) > fence for job, fence in fences.items()) or not fences

    def _running(self) -> Sequence[dict[str, Any]]:
        try:
            return self.deployment.query(
                "SELECT id, fence, holder FROM jobs WHERE state = 'running'"
            )
        except OperationalError:
            return []

    def copy_redis(self) -> None:
        """Copy what Redis has on its disk now."""
        older = self.deployment.folder / "older"
        shutil.rmtree(older, ignore_errors=True)
        with suppress(shutil.Error):  # a file that was renamed while it was copied
            shutil.copytree(self.valkey.folder / "data", older)
            self.older = older

    def rewind_redis(self) -> bool:
        """Restart Redis from the copy, if there is one."""
        if self.older is None:
            return False
        data = self.valkey.folder / "data"
        heal(self.valkey)  # a suspended server would not hear that it is to stop
        self.valkey.stop()
        shutil.rmtree(data)
        shutil.copytree(self.older, data)
        self.valkey.start()
        return True

    def copy_database(self) -> None:
        """Keep a copy of the database: a standby that gets nothing more from now on."""
        domains, name = self._domains(), self._name
        if self._alone(
            f"DROP DATABASE IF EXISTS {name}_standby",
            f"CREATE DATABASE {name}_standby TEMPLATE {name}",
        ):
            self.standby = domains

    def promote_standby(self) -> bool:
        """Continue with the copy, if there is one."""
        domains, name = self._domains(), self._name
        is_promoted = self._alone(
            "BEGIN",
            f"ALTER DATABASE {name} RENAME TO {name}_lost",
            f"ALTER DATABASE {name}_standby RENAME TO {name}",
            "COMMIT",
            f"DROP DATABASE {name}_lost",
        )
        if is_promoted:
            self.forgotten |= domains - self.standby
        return is_promoted

    def allow_writes(self, *, allowed: bool) -> bool:
        """Make the database server read-only for every session, or end that."""
        value = "off" if allowed else "on"
        return self._admin(
            f"ALTER SYSTEM SET default_transaction_read_only = {value}", "SELECT pg_reload_conf()"
        )

    def execute(self, statement: str) -> bool:
        """Run a statement in the database, around all links; False when it does not answer."""
        return self._run(self.deployment.database, statement)

    def _domains(self) -> frozenset[str]:
        try:
            return frozenset(row["domain"] for row in self.deployment.query(DOMAINS))
        except OperationalError:
            return frozenset()

    @property
    def _name(self) -> str:
        return self.deployment.database.partition("@/")[2].partition("?")[0]

    def _alone(self, *statements: str) -> bool:
        """Run statements while nobody is connected to the database."""
        try:
            return self._admin(
                self._connections(allowed=False), END_SESSIONS.format(self._name), *statements
            )
        finally:
            self._admin(self._connections(allowed=True))

    def _connections(self, *, allowed: bool) -> str:
        return f"ALTER DATABASE {self._name} ALLOW_CONNECTIONS {allowed}"

    def _admin(self, *statements: str) -> bool:
        return self._run(self.postgres.url, *statements)

    @staticmethod
    def _run(url: str, *statements: str) -> bool:
        with suppress(PsycopgError), connect(libpq(url), autocommit=True) as connection:
            for statement in statements:
                connection.execute(statement.encode())
            return True
        return False

    def redis(self, *words: str | int) -> object:
        """Send one command to Redis, around all links; None when it cannot answer."""
        try:
            with Redis.from_url(self.valkey.url, socket_timeout=1) as client:
                return client.execute_command(*words)
        except RedisError:
            return None

    def end_faults(self) -> None:
        """End every fault: all servers answer, all links pass, nobody is suspended."""
        for post in self.posts:
            for link in post.links.values():
                link.heal(drop=False)
            self.signal(post, signal.SIGCONT)
        for server in (self.postgres, self.valkey):
            heal(server)
        self.redis("CONFIG", "SET", "maxmemory", 0)
        self.allow_writes(allowed=True)
        self._admin(self._connections(allowed=True))
        self.lethal = None

    def all_work(self) -> bool:
        """Return whether every worker has started."""
        self.keep_running()
        workers = [post.worker for post in self.posts]
        return all(w and w.popen.poll() is None and w.events("worker.started") for w in workers)


@contextmanager
def stage(folder: Path, lane: Lane) -> Iterator[Stage]:
    """Return a stage with a database and a Redis of its own, and running workers."""
    with ExitStack() as stack:
        valkey = stack.enter_context(ClockedValkey(folder / "valkey"))
        stack.callback(valkey.destroy)
        url = lane.databases.migrated()
        stack.callback(lane.databases.drop, url)
        deployment = Deployment(
            folder, url, valkey.url, SETTINGS | ({} if lane.timed else UNHURRIED)
        )
        deployment.archive, deployment.fork_server = lane.archive, lane.fork_server
        made = Stage(deployment, lane.databases.server, valkey, lane.timed)
        stack.callback(_close_links, made)
        stack.callback(deployment.stop)
        for number, pool in enumerate(POOLS):
            post = _post(made, number, pool)
            made.posts.append(post)
            made.start(post)
        yield made


def _post(made: Stage, number: int, pool: str) -> Post:
    folder = made.deployment.folder / f"{number}"
    folder.mkdir()
    postgres = made.deployment.database.partition("?host=")[2].partition("&")[0]
    valkey = urlsplit(made.deployment.redis).path
    listener = tcp_listener()
    archive = f"http://127.0.0.1:{listener.getsockname()[1]}"
    links = {
        "database": Link(
            unix_listener(f"{folder}/{POSTGRES}"), dial_unix(f"{postgres}/{POSTGRES}")
        ),
        "redis": Link(unix_listener(f"{folder}/r"), dial_unix(valkey)),
        "archive": Link(listener, dial_tcp(urlsplit(made.deployment.archive).port or 0)),
    }
    settings = {
        "PPCFETCH_DATABASE_URL": made.deployment.database.replace(postgres, str(folder)),
        "PPCFETCH_REDIS_URL": made.deployment.redis.replace(valkey, f"{folder}/r"),
        "PPCFETCH_ARCHIVE_URL": archive,
    }
    return Post(number, pool, links, settings)


def _close_links(made: Stage) -> None:
    for post in made.posts:
        for link in post.links.values():
            link.close()
