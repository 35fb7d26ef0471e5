"""Finish, cancel or reopen a check together with its job.

The transaction that ends the job also stores the check's final state, updates the domain, and
writes the resulting events, such as new advertisers. `lifecycle.ending` decides the state. To avoid
deadlocks, every transaction locks jobs by ID, then domains by name, then checks by ID.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.lifecycle.ending import decide_ending
from ppcfetch.checks.lifecycle.postgres.ended_checks import lock_checks, lock_ended_checks
from ppcfetch.checks.lifecycle.postgres.ending_write import store_endings
from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.database.driver import driver
from ppcfetch.queue.postgres.kinds import HooksByKind, cancel

_SELECT_ACTIVE_JOB = text("SELECT job_id FROM fetches WHERE id = :fetch AND state = 'active'")

_MARK_STOPPED = text("""
UPDATE jobs SET needs_consent = true, error = :error, wait_reason = NULL
WHERE id = :job AND state IN ('queued', 'running')
""")

_SELECT_NEWER_CHECK = text("""
SELECT max(newer.id) FROM fetches AS newer JOIN fetches AS reopened
    ON reopened.domain = newer.domain AND reopened.job_id = :job AND reopened.id <> newer.id
WHERE newer.state = 'active' OR newer.id > reopened.id AND newer.pages > 0
""")

_REOPEN_CHECK = text("""
UPDATE fetches SET state = 'active', finished_at = NULL, error = NULL, unseen = NULL,
    as_of = NULL, has_recent_gap = false, broke_off = false
WHERE job_id = :job AND state <> 'active'
""")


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
        newer_id = connection.scalar(_SELECT_NEWER_CHECK, {"job": job_id})
        if newer_id is not None:
            raise NotAllowedNow(f"superseded by check {newer_id}")
        connection.execute(_REOPEN_CHECK, {"job": job_id})


JOB_HOOKS: HooksByKind = {CHECK_JOB: CheckJobs()}
"""The hooks that the queue calls when a job ends or is reopened, by job kind."""


def cancel_check(connection: Connection, check_id: int) -> bool:
    """End an active check and keep what was read; return False if it was not active."""
    job_id = connection.scalar(_SELECT_ACTIVE_JOB, {"fetch": check_id})
    if job_id is None:
        return False
    return cancel(connection, [job_id], JOB_HOOKS) or bool(close_checks(connection, [job_id]))


def stop_check(connection: Connection, job_id: int, error: str) -> None:
    """End a job's check as if it had reached its spending limit, so that it can be continued.

    No events are written, because the site's login may not do that. The next check reports the ads.
    """
    connection.execute(_MARK_STOPPED, {"job": job_id, "error": error})
    cancel(connection, [job_id], {CHECK_JOB: CheckJobs(with_events=False)})
