"""Finish, cancel or reopen a check together with its job.

A check is *closed* whenever its job ends. To *cancel* a check is to end its job early. To *stop* it
is to cancel it in such a way that it can be continued, like a check at its spending limit. It is
*reopened* when its job is retried.

The transaction that ends the job also stores the check's final state, updates the domain, and
writes the resulting events, such as new advertisers. `lifecycle.ending` decides the state. To avoid
deadlocks, every transaction locks jobs by ID, then domains by name, then checks by ID.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.lifecycle.ending import decide_ending
from ppcfetch.checks.lifecycle.postgres.ended_checks import lock_checks, lock_ended_checks
from ppcfetch.checks.lifecycle.postgres.ending_write import store_endings
from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.database.driver import driver
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.postgres.kinds import HooksByKind, cancel


def close_checks(
    connection: Connection,
    job_ids: Collection[int],
    *,
    saw_all: bool = False,
    with_events: bool = True,
) -> int:
    """End the active checks whose jobs have ended; return how many.

    Call this in the transaction that ended the jobs. `saw_all` means that the jobs found every ad
    in the archive's listing; the other stored ads are then counted as unseen.
    """
    if not job_ids:
        return 0
    with driver(connection) as raw:
        checks = lock_ended_checks(raw, job_ids)
        if checks:
            endings = {check: decide_ending(check) for check in checks}
            store_endings(raw, endings, saw_all=saw_all, with_events=with_events)
    return len(checks)


@dataclass(frozen=True, slots=True)
class CheckJobs:
    """The job queue's hooks that keep a check's state in step with its job."""

    with_events: bool = True

    def ended(self, connection: Connection, job_ids: Sequence[int]) -> None:
        """End the checks of these jobs."""
        close_checks(connection, job_ids, with_events=self.with_events)

    def reopened(self, connection: Connection, job_id: int) -> None:
        """Reopen the job's check, unless a newer one has read the domain or is about to."""
        with driver(connection) as raw:
            lock_checks(raw, [job_id])
        select_newer_check = t"""
            SELECT max(other.id)
            FROM fetches AS other
            JOIN fetches AS reopened ON reopened.domain = other.domain AND reopened.id <> other.id
            WHERE reopened.job_id = {job_id}
                AND (other.state = 'active' OR (other.id > reopened.id AND other.pages > 0))
        """
        newer_id = run_sql(connection, select_newer_check).scalar()
        if newer_id is not None:
            raise NotAllowedNow(f"superseded by check {newer_id}")
        reopen_check = t"""
            UPDATE fetches SET state = 'active',
                -- Forget how the check ended.
                finished_at = NULL, error = NULL, unseen = NULL,
                as_of = NULL, has_recent_gap = false, broke_off = false
            WHERE job_id = {job_id} AND state <> 'active'
        """
        run_sql(connection, reopen_check)


JOB_HOOKS: HooksByKind = {CHECK_JOB: CheckJobs()}
"""The hooks that the queue calls when a job ends or is reopened, by job kind."""


def cancel_check(connection: Connection, check_id: int) -> bool:
    """End an active check and keep what was read; return False if it was not active."""
    select_job = t"SELECT job_id FROM fetches WHERE id = {check_id} AND state = 'active'"
    job_id = run_sql(connection, select_job).scalar()
    if job_id is None:
        return False
    if cancel(connection, [job_id], JOB_HOOKS):
        return True
    # The job has ended or was deleted, so no hook has run. The check may still be active.
    return close_checks(connection, [job_id]) > 0


def stop_check(connection: Connection, job_id: int, error: str) -> None:
    """End a job's check as if it had reached its spending limit, so that it can be continued.

    No events are written, because the database role of the site has no right to write them. The
    next check reports the ads.
    """
    mark_stopped = t"""
        UPDATE jobs SET needs_consent = true, error = {error}, wait_reason = NULL
        WHERE id = {job_id} AND state IN ('queued', 'running')
    """
    run_sql(connection, mark_stopped)
    cancel(connection, [job_id], {CHECK_JOB: CheckJobs(with_events=False)})
