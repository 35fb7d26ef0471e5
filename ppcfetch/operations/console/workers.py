"""Workers and the leases that they hold."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any, Literal

from sqlalchemy import Engine, text

from ppcfetch.archive.postgres.request_count import database_time
from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.operations.jobs import VIEW_COLUMNS, JobView, view_of
from ppcfetch.operations.recoveries import Recovery, read_recent_recoveries
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.worker_liveness import SILENT_AFTER_LEASES, Liveness, read_liveness
from ppcfetch.queue.postgres.presence import key_of

_RUNNING = text(f"""
SELECT {VIEW_COLUMNS} FROM jobs WHERE state = 'running' AND admitted ORDER BY taken_at, id
""")  # noqa: S608 -- our own names
_WORKERS = text("""
SELECT consumer, process, threads, lease, expires_at > clock_timestamp() AS is_alive,
    process_key, server_started_at
FROM workers
""")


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
    is_absent: bool = False
    """Neither server hears from its process, and its database sessions have been closed."""
    evidence: Literal["sessions", "pooler", "release"] | None = None
    """Whether its sessions would show its death, or why not; None if that is not known."""
    is_cut_off: bool = False
    """It has no connection to the database, but is alive."""

    @property
    def state(self) -> Literal["busy", "idle", "silent", "gone"]:
        """A worker is silent after a missed heartbeat, gone if absent or after a lease."""
        if self.process is None or self.is_absent:
            return "gone"
        age, lease = self.heartbeat_age, self.lease
        if age and lease and age > lease * SILENT_AFTER_LEASES:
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
    """Return the workers by name. Where Redis is away or has lost a name, the database says."""
    try:
        consumers, has_redis = inspector.consumers(), True
        expiries = inspector.name_expiries([one.name for one in consumers])
        liveness = read_liveness(engine, inspector)
    except StreamUnavailable:
        consumers, has_redis, expiries, liveness = [], False, {}, Liveness()
    processes = {one.name: one.owner for one in consumers}
    messages = {one.name: one.held for one in consumers}
    jobs = defaultdict(list)
    with translated(), engine.connect() as connection:
        stored = {row.consumer: row for row in connection.execute(_WORKERS)}
        for row in connection.execute(_RUNNING):
            jobs[row.holder or ""].append(view_of(row))
        now = database_time(connection)
        recovered, recoveries = read_recent_recoveries(connection)

    def last_beat(name: str) -> timedelta | None:
        return min((now - job.beat_at for job in jobs.get(name, ()) if job.beat_at), default=None)

    for name, row in stored.items():
        age = last_beat(name)
        is_beating = age is not None and row.lease and age <= row.lease * SILENT_AFTER_LEASES
        if not processes.get(name) and (row.is_alive or is_beating):
            processes[name] = _place(row)

    def worker(name: str) -> Worker:
        process = processes.get(name)
        row = stored.get(name) if process else None
        threads, lease = (row.threads, row.lease) if row else (None, None)
        age = last_beat(name)
        if lease and name in expiries:
            age = max(lease - expiries[name], timedelta(0))
        found = Worker(name, process, messages.get(name, 0), jobs[name], threads, age, lease)
        return _with_evidence(found, row, liveness) if row and _place(row) == process else found

    workers = list(map(worker, sorted({*processes, *jobs})))
    return Workers(now, workers, has_redis, recovered, recoveries)


def _place(row: Any) -> str:
    return str(row.process).rpartition(" ")[0]


def _with_evidence(worker: Worker, row: Any, liveness: Liveness) -> Worker:
    """Return the worker with what its row and both servers say about its process."""
    if row.process_key != key_of(row.process):
        return replace(worker, evidence="release")
    if row.server_started_at is None:
        return replace(worker, evidence="pooler")
    who = worker.name, worker.process
    is_dead, is_cut_off = who in liveness.dead, who in liveness.cut_off
    return replace(worker, is_absent=is_dead, is_cut_off=is_cut_off, evidence="sessions")
