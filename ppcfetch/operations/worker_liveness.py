"""Find the workers that are dead or cut off from the database, for all status displays.

Suppose that the worker `bulk.1` has no database session any more. The operator wants to know
whether it has crashed, or has only lost its connection. Redis has two clues:

- A busy worker keeps setting a short-lived key, its *sign of life*. If that key has expired too,
  the worker is dead. Job recovery uses the same rule (`queue.liveness`).
- Every worker sends *heartbeats*. Each resets the time to live (TTL) of the worker's name to a full
  lease, so a TTL of 45 seconds with a lease of 60 means that the last was 15 seconds ago.

An idle worker sets no sign of life and reconnects only at its next poll, so it counts as dead only
if it has also missed a heartbeat. The same applies to a worker that has been cut off for so long
that it has given up its jobs.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.infrastructure.database.driver import driver
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.queue.liveness import find_dead
from ppcfetch.queue.postgres.presence import process_lock_key, read_sessions

MAX_SILENT_LEASE_FRACTION = 0.4
"""A heartbeat counts as missed after this fraction of a lease. Heartbeats, and an idle worker's
polls, are at most a third of a lease apart."""


@dataclass(frozen=True, slots=True)
class Liveness:
    """The unhealthy workers, each as (consumer name, its process's host, PID and release)."""

    dead: frozenset[tuple[str, str]] = frozenset()
    cut_off: frozenset[tuple[str, str]] = frozenset()
    """Alive, but without a database session when it should have one."""


def read_liveness(engine: Engine, inspector: RedisInspector) -> Liveness:
    """Return the dead and the cut-off workers. Raises: DatabaseUnavailable, StreamUnavailable."""
    sessionless = _read_sessionless_workers(engine)
    if not sessionless:
        return Liveness()
    name_ttls = inspector.name_expiries([row.consumer for row in sessionless])
    without_sign = find_dead([row.process_key for row in sessionless], inspector.signs_of_life)

    dead = set()
    cut_off = set()
    for row in sessionless:
        has_missed_heartbeat, has_given_up = _judge_heartbeat(row, name_ttls.get(row.consumer))
        is_sign_expected = row.was_busy and not has_given_up
        is_session_expected = row.was_busy or row.is_registration_overdue

        worker = (row.consumer, process_label(row.process))
        if row.process_key in without_sign and (is_sign_expected or has_missed_heartbeat):
            dead.add(worker)
        elif is_session_expected and not has_missed_heartbeat:
            # It still reaches Redis, and should have used the database by now.
            cut_off.add(worker)
        # Otherwise the clues prove nothing yet. An idle worker may reconnect at its next poll.
    return Liveness(frozenset(dead), frozenset(cut_off))


def _judge_heartbeat(worker: Row[Any], name_ttl: timedelta | None) -> tuple[bool, bool]:
    """Return whether the worker has missed a heartbeat, and whether it has given up its jobs."""
    if not worker.lease or name_ttl is None:
        # The last heartbeat is unknown, so go by the database alone.
        return worker.is_registration_overdue, False
    heartbeat_age = max(worker.lease - name_ttl, timedelta(0))
    has_missed_heartbeat = heartbeat_age > worker.lease * MAX_SILENT_LEASE_FRACTION
    # Suppose that its leases expired 30 seconds ago, and its last heartbeat was 10 seconds ago.
    # Then the worker was still running after the expiry, and has given up its jobs.
    has_given_up = heartbeat_age < worker.time_since_expiry
    return has_missed_heartbeat, has_given_up


def process_label(process: str) -> str:
    """Return the host, PID and release of a stored process name, without its trailing UUID."""
    return process.rpartition(" ")[0]


def _read_sessionless_workers(engine: Engine) -> list[Row[Any]]:
    """Return the rows of the workers that are known to have no database session."""
    with translate_db_errors(), engine.connect() as connection:
        rows = _read_tracked_workers(connection)
        with driver(connection) as raw:
            sessions = read_sessions(raw) if rows else None
    if not sessions:
        return []

    sessionless = []
    for row in rows:
        if row.process_key != process_lock_key(row.process):
            continue  # The key is not that of the registered process, so it proves nothing.
        if sessions.is_worker_gone(
            row.process_key, server_started_at=row.server_started_at, last_seen_at=row.seen_at
        ):
            sessionless.append(row)
    return sessionless


def _read_tracked_workers(connection: Connection) -> Sequence[Row[Any]]:
    """Return one row per worker whose sessions can be found by an advisory lock (`process_key`)."""
    tracked_workers_query = t"""
        SELECT consumer, process, lease, process_key, server_started_at, seen_at,
            -- A worker registers by writing its row, and must renew the row before it expires.
            expires_at <= clock_timestamp() AS is_registration_overdue,
            -- How long ago both its registration and its job leases would have run out.
            clock_timestamp() - greatest(expires_at, seen_at + lease) AS time_since_expiry,
            process_key IN (
                -- It has a running job. A fence numbers a job's leases, so equal fences show that
                -- the job's `process_key` was stored for its current lease.
                SELECT process_key FROM jobs
                WHERE state = 'running' AND admitted AND process_fence = fence
            ) OR EXISTS (
                -- It has lost a job to another worker since it was last seen.
                SELECT FROM recoveries
                WHERE pool = split_part(consumer, '.', 1) AND recovered_at > seen_at
                    AND last_holder = consumer
            ) AS was_busy
        FROM workers
        WHERE server_started_at IS NOT NULL  -- It is NULL behind a connection pooler.
    """
    return run_sql(connection, tracked_workers_query).all()
