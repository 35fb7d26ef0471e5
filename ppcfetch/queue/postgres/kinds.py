"""The queue's API for code that defines a kind of job: enqueue, promote, cancel, save progress.

A job saves its progress in *steps*, each with a checkpoint to resume from, and only while its
worker holds the job's lease. A kind can register hooks (`JobKindHooks`) that run when its jobs end.

In the table `jobs`, `pages` counts the saved steps, and `request` is the ID of the current lease. A
job's `turn` is its position in the fair order, in which requesters alternate; see `admission`.

Job rows change in the same transaction as the rows that the kind owns. To avoid deadlocks, every
transaction locks jobs first, in ID order, and the kind's rows after them.
"""

import json
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Protocol

from sqlalchemy import Connection, Engine

from ppcfetch.errors import LeaseLost
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.driver import RawConnection, driver, run_prepared
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.worker_ports import JobRun, retry_while_leased

SAVE_STEP = b"""
UPDATE jobs
SET checkpoint = %(checkpoint)s,
    pages = pages + 1, starts = 0, attempts = 0, error = NULL, wait_reason = NULL,
    progressed_at = clock_timestamp(), beat_at = clock_timestamp(),
    state = CASE WHEN %(ended)s THEN 'done' ELSE state END,
    finished_at = CASE WHEN %(ended)s THEN clock_timestamp() END
WHERE id = %(job)s AND request = %(request)s AND pages = %(pages)s AND state = 'running'
"""
"""Stores a checkpoint under a lease, resets the failure counts, and counts as a heartbeat.

If no row changes, either an earlier try stored this step and its response was lost
(`SELECT_SAVED_STEP` tests that), or the lease is lost."""

SELECT_SAVED_STEP = b"""
SELECT id FROM jobs WHERE id = %(job)s AND request = %(request)s AND pages = %(pages)s + 1
"""


class JobKindHooks(Protocol):
    """Hooks that keep a job kind's own rows consistent with the state of its jobs."""

    def ended(self, connection: Connection, job_ids: Sequence[int]) -> None:
        """Handle jobs that became done, dead or cancelled in this transaction."""
        ...

    def reopened(self, connection: Connection, job_id: int) -> None:
        """Handle the retry of a dead job, or raise NotAllowedNow to refuse it."""
        ...


type HooksByKind = Mapping[str, JobKindHooks]
"""Hooks by kind name. A kind that needs no hooks has no entry."""


def enqueue_jobs(connection: Connection, jobs: Iterable[NewJob]) -> Sequence[int]:
    """Enqueue jobs, each behind the other jobs of its requester; return their IDs.

    Nothing is published: call `admit` after the commit, or leave it to the next sweep.
    """
    jobs_json = json.dumps([_job_columns(job) for job in jobs])
    insert_jobs = t"""
        WITH new AS MATERIALIZED (
            SELECT coalesce(id, nextval('jobs_id_seq')) AS id, kind, pool, subject, requester, task,
                checkpoint, max_searches
            FROM jsonb_to_recordset(CAST({jobs_json} AS jsonb)) AS requested (
                id bigint, kind text, pool text, subject text, requester text, task jsonb,
                checkpoint jsonb, max_searches bigint
            )
        ), next_turns AS MATERIALIZED (
            -- Each requester's next free turn. The last argument is a job to ignore; 0 means none.
            SELECT pool, requester, next_turn(pool, requester, 0) AS turn
            FROM (SELECT DISTINCT pool, requester FROM new) AS requesters
        )
        INSERT INTO jobs (id, kind, pool, subject, requester, task, checkpoint,
            turn, admitted, created_at, due_at, max_searches)
        SELECT id, kind, pool, subject, requester, task, checkpoint,
            -- If a requester's next free turn is 20, their new jobs get 20, 21, 22 and so on.
            turn + row_number() OVER (PARTITION BY pool, requester ORDER BY id) - 1,
            false, clock_timestamp(), clock_timestamp(), max_searches
        FROM new JOIN next_turns USING (pool, requester)
        ORDER BY id
        RETURNING id
    """
    return run_sql(connection, insert_jobs).scalars().all()


def promote(
    connection: Connection, job_id: int, requester: str, *, keeps_backoff: bool = False
) -> None:
    """Move a queued job to the interactive pool, because a user is waiting for it.

    The job becomes due immediately, unless `keeps_backoff` preserves its retry delay.
    """
    promote_job = t"""
        UPDATE jobs SET
            pool = 'interactive',
            needs_permit = false,
            -- `due_at` must not stay in the past, or the time spent in the bulk pool would raise
            -- alarms as an interactive wait.
            due_at = CASE
                WHEN {keeps_backoff} THEN greatest(due_at, clock_timestamp())
                ELSE clock_timestamp()
            END,
            -- A bulk job now belongs to the waiting user, and gets that user's next turn. A job
            -- that is already interactive keeps its requester and its turn.
            requester = CASE pool WHEN 'bulk' THEN {requester} ELSE requester END,
            turn = CASE pool
                WHEN 'bulk' THEN next_turn('interactive', CAST({requester} AS text), id)
                ELSE turn
            END
        WHERE id = {job_id} AND state = 'queued' AND (pool = 'bulk' OR due_at > clock_timestamp())
    """
    run_sql(connection, promote_job)


def cancel(connection: Connection, job_ids: Collection[int], kinds: HooksByKind) -> bool:
    """Cancel the given jobs that are queued or running; return whether there were any."""
    cancel_jobs = t"""
        WITH active AS (
            SELECT id FROM jobs
            WHERE id = ANY(CAST({list(job_ids)} AS bigint[])) AND state IN ('queued', 'running')
            ORDER BY id
            FOR UPDATE
        )
        -- Clearing the lease ID makes a running worker's writes fail.
        UPDATE jobs SET state = 'cancelled', request = NULL,
            fence = fence + 1,  -- The serial number of the job's lease.
            finished_at = clock_timestamp()
        FROM active WHERE jobs.id = active.id
        RETURNING jobs.id, jobs.kind
    """
    rows = run_sql(connection, cancel_jobs).all()
    run_end_hooks(connection, [(row.kind, row.id) for row in rows], kinds)
    return bool(rows)


def run_end_hooks(
    connection: Connection, ended: Iterable[tuple[str, int]], kinds: HooksByKind
) -> None:
    """Call each kind's `ended` hook, given the (kind, job ID) pairs that have just ended."""
    by_kind = defaultdict(list)
    for kind, job_id in ended:
        by_kind[kind].append(job_id)
    for kind in sorted(by_kind):
        if kind in kinds:
            kinds[kind].ended(connection, sorted(by_kind[kind]))


def step_parameters(lease: Lease, checkpoint: Mapping[str, Any], *, ended: bool) -> dict[str, Any]:
    """Return the SQL parameters for `SAVE_STEP` and `SELECT_SAVED_STEP`."""
    return {
        "job": lease.job.id,
        "request": lease.lease_id,
        "pages": lease.job.pages,
        "checkpoint": json.dumps(dict(checkpoint)),
        "ended": ended,
    }


class JobStepStore:
    """Saves the progress of running jobs, for handlers of any kind."""

    def __init__(self, engine: Engine, clock: Clock, kinds: HooksByKind) -> None:
        self._engine = engine
        self._clock = clock
        self._kinds = kinds

    def save(
        self,
        run: JobRun,
        checkpoint: Mapping[str, Any],
        *,
        write: Callable[[Connection], object] = lambda _connection: None,
        ended: bool = False,
    ) -> None:
        """Store a checkpoint and call `write` in one transaction; `ended` marks the job done.

        The step is retried while the database is unavailable, but is never stored twice.
        Raises: LeaseLost if the job was cancelled or another worker has it.
        """
        save_once = partial(self._save_once, run, checkpoint, write=write, ended=ended)
        retry_while_leased(run, self._clock, save_once)
        job_after_step = run.lease.job.advanced(checkpoint, ended=ended)
        run.advanced(job_after_step)

    def _save_once(
        self,
        run: JobRun,
        checkpoint: Mapping[str, Any],
        *,
        write: Callable[[Connection], object],
        ended: bool,
    ) -> None:
        lease = run.lease
        parameters = step_parameters(lease, checkpoint, ended=ended)
        with translate_db_errors(), self._engine.begin() as connection:
            with driver(connection) as raw:
                is_new_step = run_prepared(raw, SAVE_STEP, parameters).rowcount == 1
                if not is_new_step and not _is_step_saved(raw, parameters):
                    raise LeaseLost(f"job {lease.job.id} has been leased again or cancelled")
            if is_new_step:
                write(connection)
                if ended:
                    run_end_hooks(connection, [(lease.job.kind, lease.job.id)], self._kinds)


def _is_step_saved(raw: RawConnection, parameters: dict[str, Any]) -> bool:
    return run_prepared(raw, SELECT_SAVED_STEP, parameters).fetchone() is not None


def _job_columns(job: NewJob) -> dict[str, Any]:
    return {
        "id": job.id,
        "kind": job.kind,
        "subject": job.subject,
        "requester": job.requester,
        "task": dict(job.task),
        "checkpoint": dict(job.checkpoint),
        "max_searches": job.max_searches,
        "pool": job.pool.value,
    }
