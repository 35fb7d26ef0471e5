"""Detect dead workers by their missing database sessions, and expire their job leases early.

Every session of a worker holds the same shared advisory lock. PostgreSQL releases it when the last
socket closes, which the kernel does for a killed process but not for a slow or frozen one.

A restart or failover also releases all locks. A missing lock therefore counts only on the server on
which the worker held it, and only if that server has not crashed since the worker's last heartbeat.
Behind a connection pooler, clients share sessions, so no lock is taken.
"""

from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta

import psycopg
from sqlalchemy import Engine, event

from ppcfetch.infrastructure.database.connection import GuardedConnection
from ppcfetch.infrastructure.database.driver import (
    RawConnection,
    array,
    borrow_raw,
    run_prepared,
    short_timeout,
)
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import fragment_text
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseLimits, SessionlessLease
from ppcfetch.queue.postgres.crash_loops import RECENT_RECOVERIES

SERVER_START_SQL = (
    t"CASE current_setting('ppcfetch.present', true) WHEN 'on' THEN pg_postmaster_start_time() END"
)
"""SQL for the server's start time if this session holds its worker's lock, else NULL."""

# Takes the lock and flags the session. Also raises a short `idle_session_timeout` to the lease
# period, because closing its idle sessions would make a frozen worker look dead.
_TAKE_PRESENCE_LOCK = b"""
SELECT set_config('ppcfetch.present', 'on', false), (
    SELECT set_config(name, CAST(%(lease_ms)s AS text), false) FROM pg_settings
    WHERE name = 'idle_session_timeout' AND CAST(setting AS bigint) BETWEEN 1 AND %(lease_ms)s
)
WHERE pg_try_advisory_lock_shared(%(key)s)
    AND has_table_privilege('pg_catalog.pg_locks', 'SELECT')
"""
# Lets a session notice a closed socket during a statement. Not every platform supports this.
_WATCH_SOCKET = b"SET client_connection_check_interval = '500ms'"

_SELECT_LOCK_HOLDERS = b"""
SELECT pg_postmaster_start_time() AS started_at,
    -- When one session crashes, PostgreSQL ends all others but keeps its start time. Only the
    -- reset of its statistics reveals the crash.
    (SELECT stats_reset FROM pg_stat_bgwriter) AS reset_at,
    ARRAY(
        -- `pg_locks` splits a bigint key (`objsubid = 1`) into two halves, which are joined here.
        SELECT DISTINCT CAST(classid AS bigint) << 32 | CAST(objid AS bigint) FROM pg_locks
        WHERE locktype = 'advisory' AND objsubid = 1 AND mode = 'ShareLock'
    ) AS keys
"""

# Matches the running jobs whose lease may expire early.
_EXPIRABLE_SQL = """
state = 'running'
    -- The process key was stored with the current lease, whose number is the fence.
    AND process_fence = fence
    -- The job has saved progress under this lease, or it has one start and was not taken over from
    -- another worker. Otherwise a crash loop would use up its starts in seconds.
    AND (starts = 0 OR starts = 1 AND NOT EXISTS (
        SELECT FROM recoveries WHERE job_id = jobs.id AND recoveries.request = jobs.request
    ))
    -- The job sends no mail or webhooks, which a wrong guess would send twice.
    AND kind <> ALL(CAST(%(sending_kinds)s AS text[]))
"""

# Omits recently recovered jobs even if they made progress: other jobs need time between crashes.
_SELECT_EXPIRABLE_LEASES = f"""
SELECT id, holder, request, beat_at, process_key, server_started_at,
    beat_at <= clock_timestamp() - CAST(%(lease)s AS interval) AS is_expired
FROM jobs
WHERE id = ANY(CAST(%(ids)s AS bigint[])) AND server_started_at IS NOT NULL AND {_EXPIRABLE_SQL}
    AND NOT EXISTS (SELECT FROM {fragment_text(RECENT_RECOVERIES)})
ORDER BY id
""".encode()  # noqa: S608 -- our own text

# `request` is a lease's ID, and `beat_at` its last heartbeat. Backdating that expires the lease.
_EXPIRE_LEASES = b"""
UPDATE jobs SET beat_at = least(beat_at, clock_timestamp() - CAST(%(lease)s AS interval))
WHERE id = ANY(ARRAY(
    SELECT id FROM jobs JOIN unnest(
        CAST(%(ids)s AS bigint[]), CAST(%(requests)s AS text[]), CAST(%(beats)s AS timestamptz[])
    ) AS seen (id, request, beat_at) USING (id, request, beat_at)
    WHERE state = 'running'
    ORDER BY id FOR UPDATE OF jobs SKIP LOCKED
))
"""

# Expires one process's leases that may expire early, except those of the jobs that it is running.
_EXPIRE_DROPPED_LEASES = f"""
UPDATE jobs SET beat_at = clock_timestamp() - CAST(%(lease)s AS interval)
WHERE id = ANY(ARRAY(
    SELECT id FROM jobs
    WHERE admitted AND process_key = %(key)s AND {_EXPIRABLE_SQL}
        AND beat_at > clock_timestamp() - CAST(%(lease)s AS interval)
        AND (id, request) NOT IN (
            SELECT * FROM unnest(CAST(%(ids)s AS bigint[]), CAST(%(requests)s AS text[]))
        )
    ORDER BY id FOR UPDATE SKIP LOCKED
))
""".encode()  # noqa: S608 -- our own text


def process_lock_key(process: str) -> int:
    """Return the key of a process's advisory lock, a positive bigint."""
    return LeaseHolder("", process).key


def hold_presence_lock(engine: Engine, process: str, lease: timedelta) -> None:
    """Make every connection that the engine opens from now on hold the lock of the process."""
    parameters = {
        "key": process_lock_key(process),
        "lease_ms": round(lease / timedelta(milliseconds=1)),
    }

    def take_lock(connection: GuardedConnection, _record: object) -> None:
        if connection.is_pooled:
            return
        connection.autocommit = True
        try:
            with short_timeout(connection):
                with suppress(psycopg.errors.InsufficientPrivilege):
                    connection.execute(_TAKE_PRESENCE_LOCK, parameters)
                with suppress(psycopg.errors.InvalidParameterValue):
                    connection.execute(_WATCH_SOCKET)
        except psycopg.Error:
            connection.close()
            raise
        connection.autocommit = False

    event.listen(engine, "connect", take_lock)


@dataclass(frozen=True, slots=True)
class DatabaseSessions:
    """A snapshot of the lock keys of the workers that are connected to the database server.

    `started_at` is the server's start, and `reset_at` its last statistics reset, a sign of a crash.
    """

    started_at: datetime
    reset_at: datetime | None
    keys: frozenset[int]

    def is_worker_gone(
        self, key: int, *, server_started_at: datetime | None, last_seen_at: datetime | None
    ) -> bool:
        """Return whether a worker's lock is gone, and no server restart or crash explains that.

        `server_started_at` is the server's start time as recorded when the worker last reported
        in, at `last_seen_at`. If `last_seen_at` is None, server crashes are ignored.
        """
        has_restarted = server_started_at != self.started_at
        has_crashed = bool(last_seen_at and self.reset_at and self.reset_at >= last_seen_at)
        return not has_restarted and not has_crashed and key not in self.keys


def read_sessions(raw: RawConnection) -> DatabaseSessions | None:
    """Return the connected workers, or None if this login may not read the locks.

    Read the workers' rows first, or a worker that connects in between would seem to be gone.
    """
    try:
        (row,) = run_prepared(raw, _SELECT_LOCK_HOLDERS, {}).fetchall()
    except psycopg.errors.InsufficientPrivilege:
        return None
    return DatabaseSessions(row.started_at, row.reset_at, frozenset(row.keys))


class PostgresPresence:
    """The port `ppcfetch.queue.ports.Presence` on PostgreSQL."""

    def __init__(
        self, engine: Engine, limits: LeaseLimits, *, sending_kinds: Collection[str] = ()
    ) -> None:
        """`sending_kinds` are the job kinds that send mail or webhooks; they never expire early."""
        self._engine = engine
        self._shared_parameters = {"lease": limits.lease, "sending_kinds": array(sending_kinds)}

    def sessionless_leases(self, job_ids: Collection[int]) -> Sequence[SessionlessLease]:
        """Return the leases of these jobs whose process has no session now."""
        parameters = self._shared_parameters | {"ids": array(job_ids)}
        with translate_db_errors(), borrow_raw(self._engine) as raw, short_timeout(raw):
            rows = run_prepared(raw, _SELECT_EXPIRABLE_LEASES, parameters).fetchall()
            sessions = read_sessions(raw) if rows else None
        if sessions is None:
            return []
        return [
            SessionlessLease(
                row.id, row.holder, row.request, row.beat_at, row.is_expired, row.process_key
            )
            for row in rows
            if sessions.is_worker_gone(
                row.process_key,
                server_started_at=row.server_started_at,
                last_seen_at=None if row.is_expired else row.beat_at,
            )
        ]

    def expire(self, leases: Sequence[SessionlessLease]) -> None:
        """Expire the leases by backdating their heartbeats, unless a newer one has arrived."""
        parameters = self._shared_parameters | {
            "ids": array(lease.job_id for lease in leases),
            "requests": array(lease.lease_id for lease in leases),
            "beats": array(lease.beat_at.isoformat() for lease in leases),
        }
        with translate_db_errors(), borrow_raw(self._engine) as raw, short_timeout(raw):
            run_prepared(raw, _EXPIRE_LEASES, parameters)

    def expire_dropped(self, holder: LeaseHolder, held: Sequence[Lease]) -> None:
        """Expire the leases that the database has for `holder`, except those in `held`."""
        parameters = self._shared_parameters | {
            "key": holder.key,
            "ids": array(lease.job.id for lease in held),
            "requests": array(lease.lease_id for lease in held),
        }
        with translate_db_errors(), borrow_raw(self._engine) as raw, short_timeout(raw):
            run_prepared(raw, _EXPIRE_DROPPED_LEASES, parameters)
