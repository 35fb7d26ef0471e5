"""Which workers are dead, or cut off from the database, for every command and page that says so.

A worker with jobs is judged by the rule of recovery (`queue.liveness`). An idle one leaves no sign
of life and reconnects only at its next poll, so it must also have missed a heartbeat. So must one
that has been cut off from the database for so long that it has given up its jobs.
"""

from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.driver import driver
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.queue.liveness import find_dead
from ppcfetch.queue.postgres.presence import key_of, read_sessions

SILENT_AFTER_LEASES = 0.4
"""Heartbeats, and the polls of an idle worker, are at most a third of a lease apart."""

_WITH_LOCKS = text("""
SELECT consumer, process, lease, process_key, server_started_at, seen_at,
    expires_at <= clock_timestamp() AS is_overdue,
    clock_timestamp() - greatest(expires_at, seen_at + lease) AS missing_for,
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
    """The workers in trouble, each as its consumer name and the place of its process."""

    dead: frozenset[tuple[str, str]] = frozenset()
    cut_off: frozenset[tuple[str, str]] = frozenset()
    """Alive, but without a database session when it should have one."""


def read_liveness(engine: Engine, inspector: RedisInspector) -> Liveness:
    """Ask both servers about all workers. Raises: DatabaseUnavailable, StreamUnavailable."""
    absent = _without_session(engine)
    if not absent:
        return Liveness()
    expiries = inspector.name_expiries([row.consumer for row in absent])
    without_sign = find_dead([row.process_key for row in absent], inspector.signs_of_life)
    dead, cut_off = set(), set()
    for row in absent:
        is_silent, owes_sign = row.is_overdue, row.was_busy
        if row.lease and row.consumer in expiries:
            heartbeat_age = max(row.lease - expiries[row.consumer], timedelta(0))
            is_silent = heartbeat_age > row.lease * SILENT_AFTER_LEASES
            owes_sign = row.was_busy and heartbeat_age >= row.missing_for
        worker = row.consumer, row.process.rpartition(" ")[0]
        if row.process_key in without_sign and (owes_sign or is_silent):
            dead.add(worker)
        elif (row.was_busy or row.is_overdue) and not is_silent:
            cut_off.add(worker)
    return Liveness(frozenset(dead), frozenset(cut_off))


def _without_session(engine: Engine) -> list[Any]:
    with translated(), engine.connect() as connection:
        rows = connection.execute(_WITH_LOCKS).all()
        with driver(connection) as raw:
            sessions = read_sessions(raw) if rows else None
    return [
        row
        for row in rows
        if sessions
        and row.process_key == key_of(row.process)
        and sessions.lacks(row.process_key, locked_on=row.server_started_at, heard_at=row.seen_at)
    ]
