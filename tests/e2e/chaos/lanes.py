"""Lanes: schedules that are played side by side each have a database server of their own.

They share emulator and fork server, which have no faults. Each starts a Redis of its own.
"""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from queue import SimpleQueue

from tests.e2e.deployment import Deployment
from tests.e2e.fork_server import ForkServer, open_fork_server
from tests.support.servers.chosen import (
    ChosenPostgres,
)
from tests.support.servers.embedded import Databases, short_folder, tune

CORES = os.cpu_count() or 1
"""A schedule keeps about one core busy, and two while its workers start and recover."""
ARCHIVE_LATENCY_MS = 300
"""Slow enough that jobs last through faults and need little time on a core."""


@dataclass(frozen=True)
class Lane:
    """What outlives a schedule."""

    databases: Databases
    fork_server: ForkServer
    archive: str
    timed: bool
    """Whether the machine is expected to keep up with leases of a second."""


def at_once(*, timed: bool) -> int:
    """Return how many lanes this machine can serve: one that waits for a core recovers late."""
    return min(4, max(1, CORES // 2) if timed else CORES)


@contextmanager
def lanes(number: int, *, timed: bool) -> Iterator[SimpleQueue[Lane]]:
    """Return this many free lanes; put each one back after use."""
    free: SimpleQueue[Lane] = SimpleQueue()
    with ExitStack() as stack:
        folder = stack.enter_context(short_folder())
        fork_server = stack.enter_context(open_fork_server())
        archive = _archive(stack, folder, fork_server)
        for lane in range(number):
            server = ChosenPostgres(folder / f"postgres-{lane}", durable=False)
            databases = Databases(stack.enter_context(server))
            tune(server)
            databases.drop(databases.migrated())  # Alembic migrates one database at a time
            free.put(Lane(databases, fork_server, archive, timed))
        yield free


def _archive(stack: ExitStack, folder: Path, fork_server: ForkServer) -> str:
    deployment = Deployment(folder, "", "", fork_server=fork_server)
    stack.callback(deployment.stop)
    deployment.start_archive()
    deployment.behave(latency_ms=ARCHIVE_LATENCY_MS)
    return deployment.archive
