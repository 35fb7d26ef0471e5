"""Record the deaths of worker processes, with or without jobs, for the operators' alarms.

A worker adds a row to `worker_runs` when it starts, and deletes the row when it stops cleanly. A
dead worker can write nothing, so each worker that starts marks the rows whose process is gone. A
worker that was marked by mistake clears the mark the next time it tries to sweep.
"""

from typing import Any

from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.driver import driver
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.presence import DatabaseSessions, process_lock_key, read_sessions

_SELECT_OPEN_RUNS = text("""
SELECT process, server_started_at, seen_at,
    -- The worker's registration has not expired, and the new worker has not taken its name.
    (expires_at > now() AND consumer <> :consumer) IS true AS is_current
FROM worker_runs LEFT JOIN workers USING (process) WHERE died_at IS NULL
""")

# Dates each death at the expiry of the worker's registration, or now if it is missing or unexpired.
_MARK_DEAD = text("""
UPDATE worker_runs SET died_at = least(
    clock_timestamp(), (SELECT max(expires_at) FROM workers WHERE process = worker_runs.process)
)
WHERE process IN (
    SELECT process FROM worker_runs
    WHERE process = ANY(CAST(:processes AS text[])) AND died_at IS NULL
    ORDER BY process FOR UPDATE
)
""")

_INSERT_RUN = text("""
WITH pruned AS (
    DELETE FROM worker_runs WHERE process IN (
        SELECT process FROM worker_runs WHERE died_at < now() - interval '1 day'
        FOR UPDATE SKIP LOCKED
    )
)
INSERT INTO worker_runs (process, pool) VALUES (:process, :pool)
""")

_DELETE_RUN = text("DELETE FROM worker_runs WHERE process = :process")


def mark_dead_workers(engine: Engine, consumer: str) -> None:
    """Mark vanished workers as dead. Call this before a new worker registers as `consumer`."""
    with translate_db_errors(), engine.connect() as connection:
        runs = connection.execute(_SELECT_OPEN_RUNS, {"consumer": consumer}).all()
        with driver(connection) as raw:
            sessions = read_sessions(raw) if runs else None
    dead_processes = [run.process for run in runs if _is_gone(run, sessions)]
    if dead_processes:
        with translate_db_errors(), engine.begin() as connection:
            connection.execute(_MARK_DEAD, {"processes": dead_processes})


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
    with translate_db_errors(), engine.begin() as connection:
        connection.execute(_INSERT_RUN, {"process": process, "pool": pool})


def forget_run(engine: Engine, process: str) -> None:
    """Delete the row of a worker that has stopped cleanly."""
    with translate_db_errors(), engine.begin() as connection:
        connection.execute(_DELETE_RUN, {"process": process})
