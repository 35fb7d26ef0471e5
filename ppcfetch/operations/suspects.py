"""Count abandoned deliveries (unacknowledged Redis messages), for alarms and metrics.

Suspect jobs, which may have crashed a worker, must be excluded. A worker runs only one suspect job
at a time, and does not renew the others' deliveries, so that a free worker can take them over. In
Redis those deliveries look abandoned, although they are only waiting for their turn.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.pool import Pool

_MAX_TURN_LEASES = 1.5  # The time allowed for one suspect job's turn, in lease durations.


def count_stranded(
    engine: Engine, inspector: RedisInspector, pool: Pool, *, lease: timedelta, idle: timedelta
) -> int:
    """Count the deliveries not renewed for `idle`, except those of waiting suspect jobs.

    A suspect job counts as waiting if its worker is alive and has recently started a suspect job,
    but only until every other suspect job could have had a turn.
    Raises: DatabaseUnavailable, StreamUnavailable.
    """
    if not inspector.overdue(pool, idle):
        return 0
    turn = lease * _MAX_TURN_LEASES
    with translate_db_errors(), engine.connect() as connection:
        jobs = _read_interrupted_jobs(connection, pool, lease=lease, turn=turn)
    suspect_runners = {job.holder for job in jobs if job.has_begun_turn} & inspector.owners().keys()
    messages = [inspector.where(job.id) for job in jobs if job.is_active]
    waiting_ids = {
        message.message_id
        for message in messages
        if message and message.consumer in suspect_runners and message.idle < turn * len(jobs)
    }
    return len(inspector.overdue_messages(pool, idle) - waiting_ids)


def _read_interrupted_jobs(
    connection: Connection, pool: Pool, *, lease: timedelta, turn: timedelta
) -> Sequence[Row[Any]]:
    """Return one row per job that was taken over in the last hour, or whose lease has expired.

    Finished jobs count too, since each may have had a turn before the jobs that still wait.
    """
    interrupted_jobs_query = t"""
        SELECT id, holder, state IN ('queued', 'running') AS is_active,
            recovered.id IS NOT NULL AND taken_at > now() - CAST({turn} AS interval)
                AS has_begun_turn
        FROM (
            SELECT DISTINCT job_id AS id FROM recoveries
            WHERE pool = {pool} AND recovered_at > now() - interval '1 hour'
        ) recovered
        FULL JOIN (
            SELECT id FROM jobs
            WHERE pool = {pool} AND state = 'running' AND admitted AND starts > 0
                AND beat_at <= now() - CAST({lease} AS interval)
        ) expired USING (id)
        JOIN jobs USING (id)
    """
    return run_sql(connection, interrupted_jobs_query).all()
