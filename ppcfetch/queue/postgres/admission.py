"""Admission: choose fairly which queued jobs are published to the workers next.

Only an *admitted* job may have a message in Redis, and each pool keeps up to `window` such jobs
ready. The others wait in the order of their *turn*, a number assigned when a job starts to wait
(`next_turn` in the migrations). It is one more than the turn of the last job of the same
*requester*, such as `user:7`, but never less than the turn being served. So requesters are served
round-robin: one user's single job does not wait behind another's thousand. Admission reads only the
jobs that it admits, however many wait.

This divides up worker threads. Jobs that wait for the rate limit are admitted by
`fetching.permits`.
"""

from collections.abc import Collection, Sequence

from psycopg import ClientCursor
from psycopg.rows import namedtuple_row
from sqlalchemy import Engine

from ppcfetch.infrastructure.database.driver import borrow_raw, run_prepared
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import defer_if_unavailable
from ppcfetch.queue.postgres.crash_loops import RECENT_RECOVERIES

ADMISSION_WINDOW = 8
"""The default number of jobs per pool that are ready in the stream but not yet leased."""

_LOCK_KEY = 0x70706366
"""The key of the advisory lock that keeps concurrent admissions from overfilling the window."""

HAS_WAITING_JOBS = b"""
SELECT EXISTS (SELECT FROM jobs WHERE state = 'queued' AND NOT admitted AND NOT needs_permit) AS any
"""

_LOCK_ADMISSION = b"SELECT pg_advisory_xact_lock(%d);" % _LOCK_KEY

_SELECT_READY_JOBS = b"""
SELECT id, pool FROM jobs
WHERE id = ANY(CAST(%(ids)s AS bigint[])) AND state = 'queued' AND admitted
    AND due_at <= clock_timestamp()
"""

# Fills each pool's window with the next due jobs, and returns a row for each admitted job.
# The IDs are passed as an array, because the planner expects an unknown LIMIT to return a tenth of
# all rows, and would scan the whole table. Jobs suspected of crashing workers do not count towards
# the window, since they may wait for each other while threads are free.
ADMIT = f"""
WITH room AS MATERIALIZED (
    SELECT pools.pool, greatest(%(window)s - count(jobs.id) FILTER (
        WHERE jobs.fence < 3 OR (SELECT count(*) < 2 FROM {RECENT_RECOVERIES})
    ), 0) AS free
    FROM (VALUES ('interactive'), ('bulk')) AS pools (pool)
    LEFT JOIN jobs ON jobs.pool = pools.pool AND jobs.state = 'queued'
        AND jobs.admitted AND jobs.due_at <= clock_timestamp()
    GROUP BY pools.pool
), next AS MATERIALIZED (
    SELECT waiting.id FROM room CROSS JOIN LATERAL (
        SELECT id FROM jobs
        WHERE pool = room.pool AND state = 'queued' AND NOT admitted AND NOT needs_permit
            AND due_at <= clock_timestamp()
        ORDER BY turn, id LIMIT room.free
        FOR UPDATE SKIP LOCKED
    ) waiting
)
UPDATE jobs SET admitted = true WHERE id = ANY(ARRAY(SELECT id FROM next))
RETURNING id, pool
""".encode()  # noqa: S608 -- our own text


def admit(engine: Engine, window: int, again: Collection[int] = ()) -> Sequence[tuple[int, Pool]]:
    """Admit waiting jobs until the window is full; return (job ID, pool) pairs to publish.

    The result also includes the jobs in `again` that are already admitted, queued and due.
    """
    with translate_db_errors(), borrow_raw(engine) as raw:
        rows = (
            run_prepared(raw, _SELECT_READY_JOBS, {"ids": list(again)}).fetchall() if again else []
        )
        if any(row.any for row in run_prepared(raw, HAS_WAITING_JOBS, {})):
            # Lock, update and commit in one round trip, so a frozen client cannot keep the lock.
            cursor = ClientCursor(raw, row_factory=namedtuple_row)
            commit = b"" if raw.autocommit else b"; COMMIT"
            cursor.execute(_LOCK_ADMISSION + ADMIT + commit, {"window": window})
            cursor.nextset()
            rows += cursor.fetchall()
    return sorted({(row.id, Pool(row.pool)) for row in rows})


def admit_committed(
    engine: Engine, window: int, again: Collection[int] = ()
) -> tuple[tuple[int, Pool], ...]:
    """Admit after the commit of a request; while the database is unavailable, return no jobs."""
    jobs: Sequence[tuple[int, Pool]] = ()
    with defer_if_unavailable():
        jobs = admit(engine, window, again)
    return tuple(jobs)
