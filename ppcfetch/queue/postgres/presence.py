"""Detect dead workers by their missing database sessions, and expire their job leases early.

When a worker is killed, its jobs would normally wait until their leases run out. If the database
shows that the worker's connections have closed, another worker can take the jobs within seconds.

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

# PostgreSQL evaluates the SELECT list only if the WHERE clause holds. So the settings change only
# if this session has obtained the lock, and its login may see the locks of other workers.
_TAKE_PRESENCE_LOCK = b"""
SELECT
    -- Flag the session, for `SERVER_START_SQL`.
    set_config('ppcfetch.present', 'on', false),
    -- Raise a short `idle_session_timeout` to the lease period (0 means no timeout). Otherwise the
    -- server would close the sessions of a frozen worker, and make it look dead.
    (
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

# In `jobs`, `request` is the ID of the current lease, and `beat_at` is its last heartbeat.
# `starts` counts the leases that have neither saved a step nor requeued the job.
_MAY_EXPIRE_EARLY = t"""
state = 'running'
    -- `fence` numbers a job's leases. If `process_fence` differs, `process_key` was stored with an
    -- earlier lease, and does not identify the current worker.
    AND process_fence = fence
    -- A job that keeps crashing workers must not use up its starts in seconds.
    AND (
        -- The job has saved a step under this lease.
        starts = 0
        -- The job is on its first start, and was not taken over from another worker.
        OR (starts = 1 AND NOT EXISTS (
            SELECT FROM recoveries WHERE job_id = jobs.id AND recoveries.request = jobs.request
        ))
    )
    -- The job sends no mail or webhooks, which a wrong guess would send twice.
    AND kind <> ALL(CAST(%(sending_kinds)s AS text[]))
"""

_SELECT_EXPIRABLE_LEASES = fragment_text(t"""
SELECT id, holder, request AS lease_id, beat_at, process_key, server_started_at,
    beat_at <= clock_timestamp() - CAST(%(lease)s AS interval) AS is_expired
FROM jobs
WHERE id = ANY(CAST(%(ids)s AS bigint[]))
    AND server_started_at IS NOT NULL  -- The worker held its lock at its last heartbeat.
    AND {_MAY_EXPIRE_EARLY}
    -- A job that was taken over lately waits for its lease even if it has made progress. It may be
    -- what kills the workers, and the other jobs need time to run between two crashes.
    AND NOT EXISTS (SELECT FROM {RECENT_RECOVERIES})
ORDER BY id
""").encode()

# Expires leases by backdating their heartbeats, if these are still the heartbeats that we saw.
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
_EXPIRE_DROPPED_LEASES = fragment_text(t"""
UPDATE jobs SET beat_at = clock_timestamp() - CAST(%(lease)s AS interval)
WHERE id = ANY(ARRAY(
    SELECT id FROM jobs
    WHERE admitted AND process_key = %(key)s AND {_MAY_EXPIRE_EARLY}
        AND beat_at > clock_timestamp() - CAST(%(lease)s AS interval)
        AND (id, request) NOT IN (
            SELECT * FROM unnest(CAST(%(ids)s AS bigint[]), CAST(%(requests)s AS text[]))
        )
    ORDER BY id FOR UPDATE SKIP LOCKED
))
""").encode()


def process_lock_key(process: str) -> int:
    """Return the key of a process's advisory lock, a positive bigint."""
    # The key depends only on the process, so the consumer name can stay empty.
    return LeaseHolder(consumer="", process=process).key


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
        has_crashed = False
        if last_seen_at and self.reset_at:
            has_crashed = self.reset_at >= last_seen_at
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
            if not rows:
                return []
            sessions = read_sessions(raw)
        if sessions is None:
            return []

        leases = []
        for row in rows:
            last_seen_at = row.beat_at
            if row.is_expired:
                # The lease has run out anyway, so a crash of the server no longer protects it.
                last_seen_at = None
            is_gone = sessions.is_worker_gone(
                row.process_key, server_started_at=row.server_started_at, last_seen_at=last_seen_at
            )
            if is_gone:
                lease = SessionlessLease(
                    row.id, row.holder, row.lease_id, row.beat_at, row.is_expired, row.process_key
                )
                leases.append(lease)
        return leases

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
