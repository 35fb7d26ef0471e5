"""Choose fairly which queued jobs are published to the workers next.

One user's single job must not wait behind another's thousand. So only a few jobs per pool (the
`window`) are *admitted* to the Redis stream, and the others wait in the order of their `turn`.

A job's turn is one more than that of its requester's last job, but never less than the turn being
served. If Ann's jobs have the turns 1 to 1,000 and turn 20 is being served, Bob's first job gets
turn 20 (from the SQL function `next_turn`). Admission reads only the jobs that it admits.

Jobs that wait for the rate limit (`needs_permit`) are admitted by `checks.permits` instead.
"""

from collections.abc import Collection, Sequence
from typing import Any

from psycopg import ClientCursor
from psycopg.rows import namedtuple_row
from sqlalchemy import Engine

from ppcfetch.infrastructure.database.driver import RawConnection, borrow_raw, run_prepared
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import fragment_text
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import defer_if_unavailable
from ppcfetch.queue.postgres.crash_loops import RECENT_RECOVERIES

ADMISSION_WINDOW = 8
"""The default number of jobs per pool that are ready in the stream but not yet leased."""

_LOCK_KEY = 0x70706366
"""The key of the advisory lock that keeps concurrent admissions from overfilling the window."""

HAS_WAITING_JOBS = b"""
SELECT EXISTS (SELECT FROM jobs WHERE state = 'queued' AND NOT admitted AND NOT needs_permit)
    AS has_any
"""

_LOCK_ADMISSION = b"SELECT pg_advisory_xact_lock(%d);" % _LOCK_KEY

_SELECT_READY_JOBS = b"""
SELECT id, pool FROM jobs
WHERE id = ANY(CAST(%(ids)s AS bigint[])) AND state = 'queued' AND admitted
    AND due_at <= clock_timestamp()
"""

# Whether a ready job takes a place in the window. A job that crashed two workers within an hour
# takes none: such jobs run one at a time, so they may wait while threads are free.
_TAKES_A_PLACE = t"""
    -- `fence` counts a job's leases. Two crashes need three leases, so few jobs need the lookup.
    jobs.fence < 3 OR (SELECT count(*) < 2 FROM {RECENT_RECOVERIES})
"""

# Fills each pool's window with the next due jobs, and returns a row for each admitted job.
ADMIT = fragment_text(t"""
WITH room AS MATERIALIZED (
    -- Count the free places in the window of each pool.
    SELECT pools.pool,
        greatest(%(window)s - count(jobs.id) FILTER (WHERE {_TAKES_A_PLACE}), 0) AS free
    FROM (VALUES ('interactive'), ('bulk')) AS pools (pool)
    LEFT JOIN jobs ON jobs.pool = pools.pool AND jobs.state = 'queued'
        AND jobs.admitted AND jobs.due_at <= clock_timestamp()
    GROUP BY pools.pool
), next AS MATERIALIZED (
    -- For each free place, lock the waiting job with the earliest turn.
    SELECT waiting.id FROM room CROSS JOIN LATERAL (
        SELECT id FROM jobs
        WHERE pool = room.pool AND state = 'queued' AND NOT admitted AND NOT needs_permit
            AND due_at <= clock_timestamp()
        ORDER BY turn, id LIMIT room.free
        FOR UPDATE SKIP LOCKED
    ) waiting
)
-- Pass the IDs as an array, because the planner expects an unknown LIMIT to return a tenth of all
-- rows, and would scan the whole table.
UPDATE jobs SET admitted = true WHERE id = ANY(ARRAY(SELECT id FROM next))
RETURNING id, pool
""").encode()


def admit(
    engine: Engine, window: int, requeued_ids: Collection[int] = ()
) -> Sequence[tuple[int, Pool]]:
    """Admit waiting jobs until the window is full; return (job ID, pool) pairs to publish.

    The result also includes the jobs in `requeued_ids` that are already admitted, queued and due.
    """
    with translate_db_errors(), borrow_raw(engine) as raw:
        rows = []
        if requeued_ids:
            rows = run_prepared(raw, _SELECT_READY_JOBS, {"ids": list(requeued_ids)}).fetchall()
        (waiting,) = run_prepared(raw, HAS_WAITING_JOBS, {}).fetchall()
        if waiting.has_any:
            rows += _fill_windows(raw, window)
    return sorted({(row.id, Pool(row.pool)) for row in rows})


def _fill_windows(raw: RawConnection, window: int) -> list[Any]:
    """Lock, admit and commit in one round trip, so that a frozen client cannot keep the lock."""
    statements = _LOCK_ADMISSION + ADMIT
    if not raw.autocommit:  # Behind a connection pooler, we are inside a transaction.
        statements += b"; COMMIT"
    # Only a client-side cursor can send several statements with parameters.
    cursor = ClientCursor(raw, row_factory=namedtuple_row)
    cursor.execute(statements, {"window": window})
    cursor.nextset()  # Skip the result of the lock statement.
    return cursor.fetchall()


def admit_committed(
    engine: Engine, window: int, requeued_ids: Collection[int] = ()
) -> tuple[tuple[int, Pool], ...]:
    """Call `admit` after a transaction that queued jobs has been committed.

    The jobs are safely stored by then, so an unavailable database is no error. In that case no jobs
    are returned, and the next sweep admits them.
    """
    jobs: Sequence[tuple[int, Pool]] = ()
    with defer_if_unavailable():
        jobs = admit(engine, window, requeued_ids)
    return tuple(jobs)
