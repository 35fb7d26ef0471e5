"""Admission: which jobs may have a message next.

A queued job that is not admitted waits: it has no message, and no worker holds it. Up to `window`
jobs of a pool are kept ready in the stream. The others have a turn, a number that the database
draws whenever a job starts to wait (`next_turn` in the migrations): one more than the last job of
the same requester, but never less than the turn that is being served. So requesters take turns, a
thousand jobs of one person never delay the single job of another, and admission reads only the jobs
that it admits, however many wait.

This shares out threads. A job that waits for the rate limit is admitted by `fetching.permits`.

Admission takes and releases its lock in one round trip, so a frozen client cannot hold it.
"""

from collections.abc import Collection, Sequence

from psycopg import ClientCursor
from psycopg.rows import namedtuple_row
from sqlalchemy import Engine

from ppcfetch.infrastructure.database.driver import ask, lent
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import or_at_the_next_sweep
from ppcfetch.queue.postgres.crash_loops import RECENT_RECOVERIES

WINDOW = 8
"""The jobs of a pool that are ready in the stream and not leased yet, unless set otherwise."""

_LOCK = 0x70706366
"""Key of the advisory lock that keeps two processes from filling the same place."""

WAITS = b"""
SELECT EXISTS (SELECT FROM jobs WHERE state = 'queued' AND NOT admitted AND NOT needs_permit) AS any
"""

_ONE_BY_ONE = b"SELECT pg_advisory_xact_lock(%d);" % _LOCK

_ADMITTED_AGAIN = b"""
SELECT id, pool FROM jobs
WHERE id = ANY(CAST(%(ids)s AS bigint[])) AND state = 'queued' AND admitted
    AND due_at <= clock_timestamp()
"""

# The chosen few are passed on as an array, because the planner expects a tenth of all rows from a
# LIMIT that it does not know, and would read the whole table for them.
# Suspects may wait for each other while threads are free, so they take no place in the window.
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
    """Admit as many waiting jobs as there is room for; return them to be published.

    Jobs of `again` that are admitted and ready are returned as well.
    """
    with translated(), lent(engine) as raw:
        rows = ask(raw, _ADMITTED_AGAIN, {"ids": list(again)}).fetchall() if again else []
        if any(row.any for row in ask(raw, WAITS, {})):
            # One message, and so one transaction: a client that freezes cannot keep the lock.
            cursor = ClientCursor(raw, row_factory=namedtuple_row)
            commit = b"" if raw.autocommit else b"; COMMIT"
            cursor.execute(_ONE_BY_ONE + ADMIT + commit, {"window": window})
            cursor.nextset()
            rows += cursor.fetchall()
    return sorted({(row.id, Pool(row.pool)) for row in rows})


def admit_committed(
    engine: Engine, window: int, again: Collection[int] = ()
) -> tuple[tuple[int, Pool], ...]:
    """Admit after the commit of a request; while the database is unavailable, return no jobs."""
    jobs: Sequence[tuple[int, Pool]] = ()
    with or_at_the_next_sweep():
        jobs = admit(engine, window, again)
    return tuple(jobs)
