"""Lanes: schedules that are played side by side each have a database server of their own.

A schedule mostly waits, so several at once cost little more than one. They share emulator and
nursery, which have no faults. Each starts a Redis of its own.
"""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from queue import SimpleQueue

from ppcfetch.embedded.postgres import EmbeddedPostgres
from tests.e2e.nursery import Nursery, nursery
from tests.e2e.plant import Plant
from tests.support.servers.embedded import Databases, short_folder, tune

AT_ONCE = 3
"""A schedule waits most of the time: three keep a core busy."""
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


@contextmanager
def lanes(number: int, *, timed: bool) -> Iterator["SimpleQueue[Lane]"]:
    """Return this many free lanes; put each one back after use."""
    free: SimpleQueue[Lane] = SimpleQueue()
    with ExitStack() as stack:
        folder = stack.enter_context(short_folder())
        born = stack.enter_context(nursery())
        archive = _archive(stack, folder)
        for lane in range(number):
            server = EmbeddedPostgres(folder / f"postgres-{lane}", durable=False)
            databases = Databases(stack.enter_context(server))
            tune(server)
            databases.drop(databases.migrated())  # Alembic migrates one database at a time
            free.put(Lane(databases, born, archive, timed))
        yield free


def _archive(stack: ExitStack, folder: Path) -> str:
    plant = Plant(folder, "", "")
    stack.callback(plant.stop)
    plant.start_archive()
    plant.behave(latency_ms=ARCHIVE_LATENCY_MS)
    return plant.archive
