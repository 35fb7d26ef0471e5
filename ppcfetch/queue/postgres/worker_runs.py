"""Record the deaths of worker processes, with or without jobs, for the operators' alarms.

A worker adds a row to `worker_runs` when it starts, and deletes the row when it stops cleanly. A
dead worker can write nothing, so each worker that starts marks the rows whose process is gone. A
worker that was marked by mistake clears the mark the next time it tries to sweep.
"""

from typing import Any

from sqlalchemy import Engine

from ppcfetch.infrastructure.database.driver import driver
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.presence import DatabaseSessions, process_lock_key, read_sessions


def mark_dead_workers(engine: Engine, consumer: str) -> None:
    """Mark vanished workers as dead. Call this before a new worker registers as `consumer`."""
    open_runs = t"""
        SELECT process, server_started_at, seen_at,
            -- The worker's registration has not expired, and the new worker has not taken its name.
            (expires_at > now() AND consumer <> {consumer}) IS true AS is_current
        FROM worker_runs LEFT JOIN workers USING (process)
        WHERE died_at IS NULL
    """
    with translate_db_errors(), engine.connect() as connection:
        runs = run_sql(connection, open_runs).all()
        if not runs:
            return
        with driver(connection) as raw:
            sessions = read_sessions(raw)
    dead_processes = [run.process for run in runs if _is_gone(run, sessions)]
    if dead_processes:
        _record_deaths(engine, dead_processes)


def _record_deaths(engine: Engine, processes: list[str]) -> None:
    """Date each death when the worker's registration expired, or now if it is missing or valid."""
    mark_dead = t"""
        UPDATE worker_runs SET died_at = least(
            clock_timestamp(),
            (SELECT max(expires_at) FROM workers WHERE process = worker_runs.process)
        )
        WHERE process IN (
            SELECT process FROM worker_runs
            WHERE process = ANY(CAST({processes} AS text[])) AND died_at IS NULL
            ORDER BY process FOR UPDATE
        )
    """
    with translate_db_errors(), engine.begin() as connection:
        run_sql(connection, mark_dead)


def _is_gone(run: Any, sessions: DatabaseSessions | None) -> bool:
    if not run.is_current:
        return True
    return sessions is not None and sessions.is_worker_gone(
        process_lock_key(run.process),
        server_started_at=run.server_started_at,
        last_seen_at=run.seen_at,
    )


def begin_run(engine: Engine, process: str, pool: Pool) -> None:
    """Store that a worker has started, and delete the deaths that are older than a day."""
    insert_run = t"""
        WITH pruned AS (
            DELETE FROM worker_runs WHERE process IN (
                SELECT process FROM worker_runs WHERE died_at < now() - interval '1 day'
                FOR UPDATE SKIP LOCKED
            )
        )
        INSERT INTO worker_runs (process, pool) VALUES ({process}, {pool.value})
    """
    with translate_db_errors(), engine.begin() as connection:
        run_sql(connection, insert_run)


def forget_run(engine: Engine, process: str) -> None:
    """Delete the row of a worker that has stopped cleanly."""
    with translate_db_errors(), engine.begin() as connection:
        run_sql(connection, t"DELETE FROM worker_runs WHERE process = {process}")
