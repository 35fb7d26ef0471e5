"""Give jobs a fresh start after somebody has mended what made them fail."""

from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import cancel, enqueue_jobs


def restart_jobs(connection: Connection, kind: str, subjects: Template) -> None:
    """Replace active jobs with copies that are due now, and have no error or failed attempt.

    `subjects` is a query of the jobs' subjects. A copy continues from the same checkpoint, and the
    next sweep releases it. A worker that is still running the old job can no longer write. Use this
    only for a kind of job that no other row refers to, because the kind's hooks are not called.
    """
    active_jobs = t"""
        SELECT id, task, subject, requester, pool, checkpoint FROM jobs
        WHERE kind = {kind} AND subject IN ({subjects}) AND state IN ('queued', 'running')
            AND kind <> 'walk'  -- Lets PostgreSQL use a partial index.
        ORDER BY id
        FOR UPDATE
    """
    jobs = run_sql(connection, active_jobs).all()
    if not jobs:
        return
    cancel(connection, [job.id for job in jobs], {})
    copies = [
        NewJob(kind, job.task, job.subject, job.requester, Pool(job.pool), job.checkpoint)
        for job in jobs
    ]
    enqueue_jobs(connection, copies)
