"""Detect problems in the job queue, such as a pool that has work but no worker.

Suppose that a user waits for a check, but the only worker has been stopped. `stuck_pool` then
reports "the pool interactive has work but no worker". Each detector returns such a problem, or
None, and a lasting problem becomes an alarm.

A job is a PostgreSQL row. When its turn comes it is *admitted*, and gets a message in its pool's
Redis stream. A worker that holds the message (a *delivery*) renews it with heartbeats, or loses the
job after `lease`. A periodic maintenance round, the *sweep*, republishes lost messages.
"""

from collections.abc import Collection
from datetime import timedelta
from typing import Any

from redis import Redis
from sqlalchemy import Connection, Engine, Row

from ppcfetch.formatting import duration
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.restored import is_closed_after_restore, is_drill
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.alarms.archive import wrong_source
from ppcfetch.operations.alarms.problem import AlarmProblem
from ppcfetch.operations.crashes import describe_crash_loop
from ppcfetch.operations.ledger import Difference, DifferenceKind, Ledger
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.suspects import count_stranded
from ppcfetch.operations.sweeper import read_failed_tasks, read_sweeper_lock
from ppcfetch.operations.throttling import is_pool_throttled
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.jobs import read_leased_jobs
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.queue.redis.stream import live_messages

STANDSTILL_LEASES = 1.5
"""Work counts as stalled after this many lease durations. Normally a delivery is renewed four times
per lease, or taken over by another worker after one lease."""
MAX_DELIVERIES = 5
MAX_DEAD_PER_HOUR = 5
_UNKNOWN_JOB = 0
"""Stands for the job ID of a message that names no job."""


def pending_deliveries(
    engine: Engine, redis: Redis, pool: Pool, lease: timedelta
) -> AlarmProblem | None:
    """Report deliveries that are repeated too often, or that no worker renews."""
    problem = _find_delivery_problem(engine, redis, pool, lease)
    if problem is None:
        return None
    if PostgresPauses(engine).was_paused(pool, lease) or wrong_source(engine, lease):
        return None  # Workers stop on purpose during a pause, or if their source of ads is wrong.
    return problem


def _find_delivery_problem(
    engine: Engine, redis: Redis, pool: Pool, lease: timedelta
) -> AlarmProblem | None:
    deliveries_by_job = {
        delivery.job_id or _UNKNOWN_JOB: delivery.token.deliveries
        for delivery in live_messages(redis, Keys(), pool)
    }
    redelivered = {job for job, times in deliveries_by_job.items() if times > MAX_DELIVERIES}
    without_lease = redelivered - _jobs_with_live_lease(engine, redelivered, lease)
    if without_lease:
        job = min(without_lease)
        return AlarmProblem(
            f"job {job} of the pool {pool} was delivered {deliveries_by_job[job]} times: its"
            " workers die, or take it from each other; ppcfetch status --workers shows who they are"
        )
    limit = lease * STANDSTILL_LEASES
    inspector = RedisInspector(redis, Keys())
    if count := count_stranded(engine, inspector, pool, lease=lease, idle=limit):
        message = (
            f"deliveries of the pool {pool} that no worker has renewed or recovered for"
            f" {duration(limit)}: {count:,}; ppcfetch status --workers shows who holds them"
        )
        return AlarmProblem(message, lasted=limit)
    return None


def _jobs_with_live_lease(
    engine: Engine, jobs: Collection[int], lease: timedelta
) -> frozenset[int]:
    if not jobs:
        return frozenset()
    with translate_db_errors(), engine.connect() as connection:
        return read_leased_jobs(connection, jobs, lease)


def stuck_pool(
    engine: Engine, inspector: RedisInspector, pool: Pool, lease: timedelta
) -> AlarmProblem | None:
    """Report a pool that has work but is paused indefinitely, has no worker, or saves nothing."""
    limit = lease * STANDSTILL_LEASES
    with translate_db_errors(), engine.connect() as connection:
        progress = _read_pool_progress(connection, pool, limit)
        is_closed = is_closed_after_restore(connection)
    if not progress.jobs:
        return None
    # A closed site and a wrong source have their own alarms. A restore drill runs no jobs.
    if is_closed or wrong_source(engine, lease) or is_drill(engine):
        return None

    pauses = PostgresPauses(engine)
    if pause := pauses.pause_of(pool):
        if pause.ends_at:
            return None  # The pool resumes by itself.
        return AlarmProblem(
            f"the pool {pool} has work but is paused {pause.told}; to resume it:"
            f" ppcfetch resume {pool}"
        )

    has_heartbeat = progress.heartbeat_age is not None and progress.heartbeat_age <= lease
    if not has_heartbeat and not _has_registered_worker(inspector, pool):
        return AlarmProblem(
            f"the pool {pool} has work but no worker; start one: ppcfetch worker --pool {pool}",
            lasted=progress.silence,
        )

    is_job_overdue = progress.longest_wait is not None and progress.longest_wait > limit
    is_stalled = is_job_overdue and not progress.has_progressed
    if not is_stalled:
        return None
    if pauses.was_paused(pool, limit) or is_pool_throttled(engine, inspector, pool):
        return None  # A recent pause or the rate limit explains the wait.
    return AlarmProblem(
        f"jobs of the pool {pool} wait, but its workers have saved nothing for"
        f" {duration(limit)}; ppcfetch status and ppcfetch explain say more",
        lasted=limit,
    )


def _has_registered_worker(inspector: RedisInspector, pool: Pool) -> bool:
    """Return whether a process has reserved a worker's name in this pool, such as `bulk.1`."""
    return any(Keys.pool_of(name) == pool for name in inspector.owners())


def _read_pool_progress(connection: Connection, pool: Pool, limit: timedelta) -> Row[Any]:
    """Return one row that summarises a pool's due and running jobs."""
    active_jobs = t"""
        -- The admitted jobs, which are few however long the queue.
        SELECT state, due_at, beat_at, progressed_at FROM jobs
        WHERE pool = {pool} AND state IN ('queued', 'running') AND admitted
        UNION ALL (
            -- Jobs that wait for the rate limit count too, since only a worker admits them.
            SELECT state, due_at, beat_at, progressed_at FROM jobs
            WHERE pool = {pool} AND state = 'queued' AND needs_permit AND NOT admitted
            ORDER BY requester, turn, id LIMIT 100
        )
    """
    # At most one row. It is joined to every active job, so `max` below merely picks its value.
    last_finished_job = t"""
        SELECT finished_at FROM jobs
        WHERE state = 'done' AND pool = {pool}
            AND finished_at > statement_timestamp() - CAST({limit} AS interval)
        ORDER BY finished_at DESC LIMIT 1
    """
    progress_query = t"""
        SELECT count(*) AS jobs,
            clock_timestamp() - max(beat_at) AS heartbeat_age,
            -- The longest time that a due job has been queued.
            clock_timestamp() - min(due_at) FILTER (WHERE state = 'queued') AS longest_wait,
            -- The time since a job last had a heartbeat, became due or finished.
            clock_timestamp() - greatest(
                max(beat_at), max(due_at) FILTER (WHERE state = 'queued'), max(finished_at)
            ) AS silence,
            -- Whether any job has saved a step or finished within the limit.
            coalesce(
                greatest(max(progressed_at), max(finished_at))
                    > clock_timestamp() - CAST({limit} AS interval),
                false
            ) AS has_progressed
        FROM ({active_jobs}) active_jobs
        LEFT JOIN ({last_finished_job}) last_finished_job ON true
        WHERE state = 'running' OR due_at <= clock_timestamp()
    """
    return run_sql(connection, progress_query).one()


def differing_ledger(engine: Engine, ledger: Ledger, lease: timedelta) -> AlarmProblem | None:
    """Report a lasting mismatch between the jobs in PostgreSQL and their messages in Redis."""
    differences = _find_alarming_differences(engine, ledger, lease)
    if not differences:
        return None
    example = differences[0]
    return AlarmProblem(
        f"jobs and messages do not match, in {len(differences):,} cases: {example.kind}, such as"
        f" job {example.job}; does another program write to our streams? ppcfetch status --ledger"
        " lists them"
    )


def _find_alarming_differences(
    engine: Engine, ledger: Ledger, lease: timedelta
) -> list[Difference]:
    """Return the lasting mismatches, except those that are harmless or have another alarm."""
    sweep_lock = read_sweeper_lock(engine)
    has_sweeper = sweep_lock is not None and sweep_lock.is_current
    is_sweep_healthy = has_sweeper and not read_failed_tasks(engine)

    # A message without a runnable job never raises the alarm.
    differences = [diff for diff in ledger.lasting() if diff.kind is not DifferenceKind.STRAY]
    missing = {diff for diff in differences if diff.kind is DifferenceKind.MISSING}
    if not is_sweep_healthy:
        # Sweeps replace missing messages, and their failure has its own alarm.
        return [diff for diff in differences if diff not in missing]

    # If Redis has lost its data, running jobs can still finish without their messages.
    jobs_without_message = {diff.job for diff in missing if diff.job}
    running_jobs = _jobs_with_live_lease(engine, jobs_without_message, lease)
    harmless = {diff for diff in missing if diff.job in running_jobs}
    return [diff for diff in differences if diff not in harmless]


def failing_maintenance(engine: Engine) -> AlarmProblem | None:
    """Report the maintenance tasks that failed in the last sweep."""
    failed = read_failed_tasks(engine)
    if not failed:
        return None
    return AlarmProblem("; ".join(str(task) for task in failed))


def dying_jobs(engine: Engine) -> AlarmProblem | None:
    """Report that too many jobs have failed permanently within the last hour."""
    with translate_db_errors(), engine.connect() as connection:
        # `undecided_jobs` has the permanently failed jobs that an operator has yet to retry or
        # discard.
        count_recent_dead_jobs = t"""
            SELECT count(*) AS jobs, left(mode() WITHIN GROUP (ORDER BY error), 200) AS error
            FROM undecided_jobs WHERE finished_at > statement_timestamp() - interval '1 hour'
        """
        dead = run_sql(connection, count_recent_dead_jobs).one()
    if dead.jobs <= MAX_DEAD_PER_HOUR:
        return None
    return AlarmProblem(
        f"jobs that died within the last hour: {dead.jobs:,}, most of them with: {dead.error};"
        " see ppcfetch dead list"
    )


def crash_loop(engine: Engine, lease: timedelta = timedelta(minutes=1)) -> AlarmProblem | None:
    """Report workers that keep dying, and the job that may be the cause."""
    with translate_db_errors(), engine.connect() as connection:
        message = describe_crash_loop(connection, lease)
    if not message:
        return None
    return AlarmProblem(message)
