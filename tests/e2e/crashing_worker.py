"""A worker that kills, suspends or stops itself at a named point of the lease protocol.

The environment variable PPCFETCH_CRASH_AT, for tests only, holds `point:action[:count]`, several
joined by commas. Points are `before/<port>.<method>`, `after/<port>.<method>` and
`commit/<port>.<method>` (the statements were sent, the commit was not). The product itself does not
know about it: the ports are wrapped when the worker is opened.

The sweep of words has `commit/<write>` and `committed/<write>` around each transaction in `WRITES`.
"""

import os
import signal
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from inspect import unwrap
from typing import Any

import click
import structlog
from sqlalchemy import Connection, Engine, event

from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure import logs
from ppcfetch.pool import Pool
from ppcfetch.queue.worker_ports import WorkerPorts
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.worker import open_worker
from workers.main import run_worker

VARIABLE = "PPCFETCH_CRASH_AT"
SIGNALS = {"kill": signal.SIGKILL, "stop": signal.SIGSTOP, "term": signal.SIGTERM}
LOSE = "lose"
REACHED = "crash.point"
HANDLER = ("archive", "pages", "rate_limiter")
WATCHED = (
    "name_lock",
    "jobs",
    "heartbeat_jobs",
    "deliveries",
    "acks",
    "renewing_acks",
    "sweep_store",
    "publisher",
    "maintenance",
)
WRITES = {
    "words.take": "UPDATE wording_queue SET retry_at",
    "words.store": "INSERT INTO ad_versions",
    "endings.take": "UPDATE event_queue SET retry_at",
    "endings.store": "UPDATE ad_versions SET pending",
}
"""Each transaction of `process_wording_queue`, by the first of these that changes a row."""


class Trap:
    """What happens at which point, each once."""

    def __init__(self, text: str) -> None:
        self._left: dict[str, tuple[str, int]] = {}
        for one in text.split(","):
            point, action, *count = one.split(":")
            self._left[point] = (action, int(count[0]) if count else 1)
        self._lock = threading.Lock()
        self._inside = threading.local()

    def at(self, point: str) -> None:
        """Crash if this is the point."""
        with self._lock:
            action, count = self._left.get(point, ("", 0))
            if not action:
                return
            self._left[point] = (action, count - 1)
            if count > 1:
                return
            del self._left[point]
        structlog.get_logger().info(REACHED, point=point, action=action)
        if action == LOSE:
            raise StreamUnavailable("the answer was lost on purpose")
        if action == "stop":  # Sent to the process, it would let this thread run on for a moment.
            signal.pthread_kill(threading.get_ident(), SIGNALS[action])
        else:
            os.kill(os.getpid(), SIGNALS[action])

    def around(self, call: str, method: Callable[..., Any]) -> Callable[..., Any]:
        """Return the method with a point before and one after it.

        A call that delivers or admits nothing does not reach the point after it.
        """

        def watched(*args: Any, **kwargs: Any) -> Any:
            self.at(f"before/{call}")
            self._inside.call = call
            try:
                answer = method(*args, **kwargs)
            finally:
                self._inside.call = ""
            if answer or not call.startswith(("deliveries.", "sweep_store.admit")):
                self.at(f"after/{call}")
            return answer

        return watched

    def commits(self, _connection: object) -> None:
        """Crash if this is a commit in a watched call."""
        call = getattr(self._inside, "call", "")
        if call:
            self.at(f"commit/{call}")


class Writes:
    """Has a point before and after the commit of each transaction in `WRITES`."""

    def __init__(self, trap: Trap) -> None:
        self._trap = trap
        self._open: dict[Connection, str] = {}
        event.listen(Engine, "after_cursor_execute", self._note, named=True)
        event.listen(Engine, "commit", self._commits)
        event.listen(Engine, "rollback", lambda connection: self._open.pop(connection, None))

    def _note(self, conn: Connection, cursor: Any, statement: str, **rest: Any) -> None:
        statement = " ".join(statement.split())
        with_values = f"{statement} {rest['parameters']}"
        is_other_task = "event_queue" in statement and "endings" not in with_values
        for name, start in WRITES.items():
            if statement.startswith(start) and cursor.rowcount and not is_other_task:
                self._open.setdefault(conn, name)

    def _commits(self, connection: Connection) -> None:
        if name := self._open.pop(connection, None):
            self._trap.at(f"commit/{name}")
            # SQLAlchemy has no event after a commit. Its own commit then finds nothing to do.
            connection.connection.commit()
            self._trap.at(f"committed/{name}")


class Watched:
    """A port with a point before and after each call."""

    def __init__(self, port: object, name: str, trap: Trap) -> None:
        self._port = port
        self._name = name
        self._trap = trap

    def __getattr__(self, method: str) -> Any:
        return self._trap.around(f"{self._name}.{method}", getattr(self._port, method))


@contextmanager
def watching(trap: Trap, settings: Settings, *, pool: Pool, threads: int) -> Iterator[WorkerPorts]:
    """Open the ports of a worker, with points around each call."""
    with open_worker(settings, pool=pool, threads=threads) as ports:
        handler = unwrap(ports.handlers[CHECK_JOB])
        assert isinstance(handler, partial)
        parts = {n: Watched(handler.keywords[n], n, trap) for n in HANDLER}
        watched: dict[str, Any] = {n: Watched(getattr(ports, n), n, trap) for n in WATCHED}
        yield replace(ports, handlers={CHECK_JOB: partial(handler, **parts)}, **watched)


@click.command()
@click.option("--pool")
@click.option("--threads", type=int)
def worker(pool: str, threads: int) -> int:
    """Run like `ppcfetch worker` until the point is reached."""
    trap = Trap(os.environ[VARIABLE])
    event.listen(Engine, "commit", trap.commits)
    Writes(trap)
    logs.configure(pool=pool)
    return run_worker(
        load_settings(), pool=Pool(pool), threads=threads, opening=partial(watching, trap)
    )


def run(arguments: Sequence[str]) -> int:
    """Run a worker with the arguments of `ppcfetch`; return its exit code."""
    code: int = worker.main(list(arguments[1:]), standalone_mode=False)
    return code
