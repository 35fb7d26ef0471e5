"""Lanes: schedules that are played side by side each have a database server of their own.

They share emulator and nursery, which have no faults. Each starts a Redis of its own.
"""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from queue import SimpleQueue

from ppcfetch.infrastructure.embedded.postgres import EmbeddedPostgres
from tests.e2e.nursery import Nursery, nursery
from tests.e2e.plant import Plant
from tests.support.servers.embedded import Databases, short_folder, tune

CORES = os.cpu_count() or 1
"""A schedule keeps about one core busy, and two while its workers start and recover."""
ARCHIVE_LATENCY_MS = 300
"""Slow enough that jobs last through faults and need little time on a core."""


@dataclass(frozen=True)
class Lane:
    """What outlives a schedule."""

    databases: Databases
    nursery: Nursery
    archive: str
    timed: bool
    """Whether the machine is expected to keep up with leases of a second."""


def at_once(*, timed: bool) -> int:
    """Return how many lanes this machine can serve: one that waits for a core recovers late."""
    return min(4, max(1, CORES // 2) if timed else CORES)


@contextmanager
def lanes(number: int, *, timed: bool) -> Iterator["SimpleQueue[Lane]"]:
    """Return this many free lanes; put each one back after use."""
    free: SimpleQueue[Lane] = SimpleQueue()
    with ExitStack() as stack:
        folder = stack.enter_context(short_folder())
        born = stack.enter_context(nursery())
        archive = _archive(stack, folder, born)
        for lane in range(number):
            server = EmbeddedPostgres(folder / f"postgres-{lane}", durable=False)
            databases = Databases(stack.enter_context(server))
            tune(server)
            databases.drop(databases.migrated())  # Alembic migrates one database at a time
            free.put(Lane(databases, born, archive, timed))
        yield free


def _archive(stack: ExitStack, folder: Path, born: Nursery) -> str:
    plant = Plant(folder, "", "", nursery=born)
    stack.callback(plant.stop)
    plant.start_archive()
    plant.behave(latency_ms=ARCHIVE_LATENCY_MS)
    return plant.archive
