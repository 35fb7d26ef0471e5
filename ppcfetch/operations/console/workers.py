"""Workers and the leases that they hold."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Engine, text

from ppcfetch.archive.postgres.request_count import database_time
from ppcfetch.database.engine import translated
from ppcfetch.errors import StreamUnavailable
from ppcfetch.operations.jobs import VIEW_COLUMNS, JobView, view_of
from ppcfetch.operations.stream_inspector import RedisInspector

_RUNNING = text(f"""
SELECT {VIEW_COLUMNS} FROM jobs WHERE state = 'running' AND admitted ORDER BY taken_at, id
""")  # noqa: S608 -- our own names
_ALIVE = text("SELECT consumer, process FROM workers WHERE expires_at > clock_timestamp()")


@dataclass(frozen=True, slots=True)
class Worker:
    """A consumer name and what it holds."""

    name: str
    process: str | None
    """Host, process ID and release; None if no process uses the name."""
    messages: int
    jobs: Sequence[JobView]


@dataclass(frozen=True, slots=True)
class Workers:
    """All workers at one moment."""

    now: datetime
    workers: Sequence[Worker]
    has_redis: bool


def read_workers(engine: Engine, inspector: RedisInspector) -> Workers:
    """Return the workers by name; without Redis, those that the database has heard from."""
    try:
        consumers, has_redis = inspector.consumers(), True
    except StreamUnavailable:
        consumers, has_redis = [], False
    processes = {one.name: one.owner for one in consumers}
    messages = {one.name: one.held for one in consumers}
    jobs = defaultdict(list)
    with translated(), engine.connect() as connection:
        if not has_redis:
            alive = connection.execute(_ALIVE)
            processes = {row.consumer: row.process.rpartition(" ")[0] for row in alive}
        for row in connection.execute(_RUNNING):
            jobs[row.holder or ""].append(view_of(row))
        now = database_time(connection)
    workers = [
        Worker(name, processes.get(name), messages.get(name, 0), jobs[name])
        for name in sorted({*processes, *jobs})
    ]
    return Workers(now, workers, has_redis)
