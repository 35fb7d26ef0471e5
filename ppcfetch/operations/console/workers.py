"""List the workers with their running jobs and their health, for the web console and the CLI.

A worker process reserves a consumer name, such as `bulk.1`, in Redis, and registers in the
`workers` table. It holds an expiring lease on each of its jobs, which heartbeats renew. This module
merges what Redis and PostgreSQL know about each name.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any, Literal

from sqlalchemy import Connection, Engine, Row

from ppcfetch.archive.postgres.request_count import database_time
from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.jobs import VIEW_COLUMNS, JobView, job_view_from_row
from ppcfetch.operations.recoveries import Recovery, read_recent_recoveries
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.worker_liveness import (
    MAX_SILENT_LEASE_FRACTION,
    Liveness,
    process_label,
    read_liveness,
)


@dataclass(frozen=True, slots=True)
class Worker:
    """A consumer name with its process, its count of unacknowledged messages and its jobs."""

    name: str
    process: str | None
    """Host, process ID and release; None if no process uses the name."""
    messages: int
    jobs: Sequence[JobView]
    threads: int | None = None
    """None if unknown, as are `heartbeat_age` and `lease`."""
    heartbeat_age: timedelta | None = None
    lease: timedelta | None = None
    is_dead: bool = False
    """Whether the process's database sessions are closed, and it is silent in Redis."""
    evidence: Literal["sessions", "pooler"] | None = None
    """Whether a crash would show as closed database sessions: "sessions" if so, "pooler" if a
    connection pooler prevents that, and None if unknown."""
    is_cut_off: bool = False
    """Whether the process is alive but has lost its connection to the database."""

    @property
    def state(self) -> Literal["busy", "idle", "silent", "gone"]:
        """The status: "silent" after a missed heartbeat, "gone" without a live process."""
        if self.process is None or self.is_dead:
            return "gone"
        if self.heartbeat_age and self.lease:
            max_heartbeat_age = self.lease * MAX_SILENT_LEASE_FRACTION
            if self.heartbeat_age > max_heartbeat_age:
                return "silent"
        return "busy" if self.jobs else "idle"


@dataclass(frozen=True, slots=True)
class WorkersSnapshot:
    """A snapshot of all workers, and of recent takeovers of jobs from failed workers."""

    now: datetime
    workers: Sequence[Worker]
    has_redis: bool
    recovered: int = 0
    """How many jobs were taken over in the last 24 hours."""
    recoveries: Sequence[Recovery] = ()
    """The newest of those takeovers."""


def read_workers(engine: Engine, inspector: RedisInspector) -> WorkersSnapshot:
    """Return the workers sorted by name, relying on PostgreSQL where Redis is down or lost data."""
    try:
        consumers = inspector.consumers()
        name_ttls = inspector.name_expiries([consumer.name for consumer in consumers])
        liveness = read_liveness(engine, inspector)
        has_redis = True
    except StreamUnavailable:
        consumers, name_ttls, liveness = [], {}, Liveness()
        has_redis = False

    with translate_db_errors(), engine.connect() as connection:
        registrations = _read_registrations(connection)
        jobs_by_worker = _read_running_jobs(connection)
        now = database_time(connection)
        recovered, recoveries = read_recent_recoveries(connection)

    processes = {consumer.name: consumer.owner for consumer in consumers}
    for name, registration in registrations.items():
        # Redis may have no process for a name although the database shows that one is alive.
        jobs = jobs_by_worker.get(name, [])
        if not processes.get(name) and _seems_alive(registration, jobs, now):
            processes[name] = process_label(registration.process)

    message_counts = {consumer.name: consumer.held for consumer in consumers}
    workers = []
    for name in sorted(processes.keys() | jobs_by_worker.keys()):
        jobs = jobs_by_worker.get(name, [])
        worker = Worker(
            name,
            process=processes.get(name),
            messages=message_counts.get(name, 0),
            jobs=jobs,
            heartbeat_age=_heartbeat_age(jobs, now),
        )
        if worker.process and name in registrations:
            worker = _with_registration(worker, registrations[name], name_ttls.get(name))
            worker = _with_liveness(worker, registrations[name], liveness)
        workers.append(worker)
    return WorkersSnapshot(now, workers, has_redis, recovered, recoveries)


def _read_registrations(connection: Connection) -> dict[str, Row[Any]]:
    """Return the rows of the `workers` table by consumer name."""
    workers_query = t"""
        SELECT consumer, process, threads, lease, expires_at > clock_timestamp() AS is_alive,
            process_key, server_started_at
        FROM workers
    """
    return {row.consumer: row for row in run_sql(connection, workers_query)}


def _read_running_jobs(connection: Connection) -> dict[str, list[JobView]]:
    """Return the running jobs by the consumer name of their worker."""
    running_jobs_query = t"""
        SELECT {VIEW_COLUMNS} FROM jobs WHERE state = 'running' AND admitted
        ORDER BY taken_at, id
    """
    jobs_by_worker = defaultdict(list)
    for row in run_sql(connection, running_jobs_query):
        jobs_by_worker[row.holder or ""].append(job_view_from_row(row))
    return jobs_by_worker


def _heartbeat_age(jobs: Sequence[JobView], now: datetime) -> timedelta | None:
    return min((now - job.beat_at for job in jobs if job.beat_at), default=None)


def _seems_alive(row: Row[Any], jobs: Sequence[JobView], now: datetime) -> bool:
    """Return whether a worker's registration is current, or one of its jobs was just renewed."""
    age = _heartbeat_age(jobs, now)
    is_beating = age is not None and row.lease and age <= row.lease * MAX_SILENT_LEASE_FRACTION
    return bool(row.is_alive or is_beating)


def _with_registration(worker: Worker, row: Row[Any], name_ttl: timedelta | None) -> Worker:
    """Add the settings from the worker's row in `workers`, and the heartbeat that Redis shows."""
    heartbeat_age = worker.heartbeat_age
    if row.lease and name_ttl is not None:
        # Each heartbeat resets the name's TTL to a full lease.
        heartbeat_age = max(row.lease - name_ttl, timedelta(0))
    return replace(worker, threads=row.threads, lease=row.lease, heartbeat_age=heartbeat_age)


def _with_liveness(worker: Worker, row: Row[Any], liveness: Liveness) -> Worker:
    """Add whether the worker has crashed or is cut off, if its database sessions can show that."""
    if process_label(row.process) != worker.process:
        return worker  # The row is left over from an earlier process that used the same name.
    # A crash shows as the release of the worker's advisory lock. Behind a connection pooler that
    # lock proves nothing, and the worker leaves `server_started_at` empty.
    if row.server_started_at is None:
        return replace(worker, evidence="pooler")
    key = (worker.name, worker.process)
    is_dead, is_cut_off = key in liveness.dead, key in liveness.cut_off
    return replace(worker, is_dead=is_dead, is_cut_off=is_cut_off, evidence="sessions")
