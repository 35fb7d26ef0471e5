"""Workers and the leases that they hold."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Literal

from sqlalchemy import Engine, text

from ppcfetch.archive.postgres.request_count import database_time
from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.operations.jobs import VIEW_COLUMNS, JobView, view_of
from ppcfetch.operations.recoveries import Recovery, read_recent_recoveries
from ppcfetch.operations.stream_inspector import RedisInspector

_RUNNING = text(f"""
SELECT {VIEW_COLUMNS} FROM jobs WHERE state = 'running' AND admitted ORDER BY taken_at, id
""")  # noqa: S608 -- our own names
_WORKERS = text("""
SELECT consumer, process, threads, lease, expires_at > clock_timestamp() AS is_alive FROM workers
""")
_SILENT_AFTER_LEASES = 0.4
"""Heartbeats are at most a third of a lease apart."""


@dataclass(frozen=True, slots=True)
class Worker:
    """A consumer name and what it holds."""

    name: str
    process: str | None
    """Host, process ID and release; None if no process uses the name."""
    messages: int
    jobs: Sequence[JobView]
    threads: int | None = None
    """This and the next two are None if they are not known."""
    heartbeat_age: timedelta | None = None
    lease: timedelta | None = None

    @property
    def state(self) -> Literal["busy", "idle", "silent", "gone"]:
        """A worker is silent after a missed heartbeat, and gone after a lease without any."""
        if self.process is None:
            return "gone"
        age, lease = self.heartbeat_age, self.lease
        if age and lease and age > lease * _SILENT_AFTER_LEASES:
            return "silent"
        return "busy" if self.jobs else "idle"


@dataclass(frozen=True, slots=True)
class Workers:
    """All workers at one moment."""

    now: datetime
    workers: Sequence[Worker]
    has_redis: bool
    recovered: int = 0
    """How many jobs were taken over in the last 24 hours."""
    recoveries: Sequence[Recovery] = ()
    """The newest of those takeovers."""


def read_workers(engine: Engine, inspector: RedisInspector) -> Workers:
    """Return the workers by name; without Redis, those that the database has heard from."""
    try:
        consumers, has_redis = inspector.consumers(), True
        expiries = inspector.name_expiries([one.name for one in consumers])
    except StreamUnavailable:
        consumers, has_redis, expiries = [], False, {}
    processes = {one.name: one.owner for one in consumers}
    messages = {one.name: one.held for one in consumers}
    jobs = defaultdict(list)
    with translated(), engine.connect() as connection:
        stored = {row.consumer: row for row in connection.execute(_WORKERS)}
        for row in connection.execute(_RUNNING):
            jobs[row.holder or ""].append(view_of(row))
        now = database_time(connection)
        recovered, recoveries = read_recent_recoveries(connection)
    if not has_redis:
        alive = (row for row in stored.values() if row.is_alive)
        processes = {row.consumer: row.process.rpartition(" ")[0] for row in alive}

    def worker(name: str) -> Worker:
        process = processes.get(name)
        row = stored.get(name) if process else None
        threads, lease = (row.threads, row.lease) if row else (None, None)
        age = min((now - job.beat_at for job in jobs[name] if job.beat_at), default=None)
        if lease and name in expiries:
            age = max(lease - expiries[name], timedelta(0))
        return Worker(name, process, messages.get(name, 0), jobs[name], threads, age, lease)

    workers = list(map(worker, sorted({*processes, *jobs})))
    return Workers(now, workers, has_redis, recovered, recoveries)
