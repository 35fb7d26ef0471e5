"""Find the workers that are dead or cut off from the database, for all status displays.

A busy worker is dead if it has no database session and its sign of life, a short-lived Redis key,
has expired. Job recovery uses the same rule (`queue.liveness`).

An idle worker sets no such key and reconnects only at its next poll, so it counts as dead only if
it has also missed a heartbeat. The same applies to a worker that has been cut off for so long that
it has given up its jobs.
"""

from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.driver import driver
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.queue.liveness import find_dead
from ppcfetch.queue.postgres.presence import process_lock_key, read_sessions

SILENT_AFTER_LEASES = 0.4
"""A heartbeat counts as missed after this fraction of a lease. Heartbeats, and an idle worker's
polls, are at most a third of a lease apart."""

# One row per worker whose database sessions can be tracked by an advisory lock (`process_key`).
_SELECT_TRACKED_WORKERS = text("""
SELECT consumer, process, lease, process_key, server_started_at, seen_at,
    -- The worker has not renewed its registration in time.
    expires_at <= clock_timestamp() AS is_overdue,
    -- How long ago both its registration and its job leases would have run out.
    clock_timestamp() - greatest(expires_at, seen_at + lease) AS missing_for,
    -- It has a running job, or lost one to another worker since it was last seen.
    process_key IN (
        SELECT process_key FROM jobs WHERE state = 'running' AND admitted AND process_fence = fence
    ) OR EXISTS (
        SELECT FROM recoveries
        WHERE pool = split_part(consumer, '.', 1) AND recovered_at > seen_at
            AND last_holder = consumer
    ) AS was_busy
FROM workers WHERE server_started_at IS NOT NULL
""")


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
    dead, cut_off = set(), set()
    for row in sessionless:
        if row.lease and row.consumer in name_ttls:
            # Each heartbeat resets the TTL of the worker's name in Redis to a full lease.
            heartbeat_age = max(row.lease - name_ttls[row.consumer], timedelta(0))
            is_silent = heartbeat_age > row.lease * SILENT_AFTER_LEASES
            # A worker that reached Redis after its leases expired has given up its jobs.
            is_sign_expected = row.was_busy and heartbeat_age >= row.missing_for
        else:
            # The last heartbeat is unknown, so go by the database alone.
            is_silent = row.is_overdue
            is_sign_expected = row.was_busy
        worker = (row.consumer, process_label(row.process))
        is_session_expected = row.was_busy or row.is_overdue
        if row.process_key in without_sign and (is_sign_expected or is_silent):
            dead.add(worker)
        elif is_session_expected and not is_silent:
            cut_off.add(worker)
    return Liveness(frozenset(dead), frozenset(cut_off))


def process_label(process: str) -> str:
    """Return the host, PID and release of a stored process name, without its trailing UUID."""
    return process.rpartition(" ")[0]


def _read_sessionless_workers(engine: Engine) -> list[Any]:
    """Return the rows of the workers that are known to have no database session."""
    with translate_db_errors(), engine.connect() as connection:
        rows = connection.execute(_SELECT_TRACKED_WORKERS).all()
        with driver(connection) as raw:
            sessions = read_sessions(raw) if rows else None
    if not sessions:
        return []
    return [
        row
        for row in rows
        if row.process_key == process_lock_key(row.process)
        and sessions.is_worker_gone(
            row.process_key, server_started_at=row.server_started_at, last_seen_at=row.seen_at
        )
    ]
