"""Let operators retry dead (permanently failed) jobs, or hide them from the job lists."""

from sqlalchemy import Engine
from sqlalchemy.exc import IntegrityError

from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import OperatorAction, job_target, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.ports import RetryResult
from ppcfetch.queue.postgres.admission import admit_committed
from ppcfetch.queue.postgres.kinds import HooksByKind


class PostgresDeadJobs:
    """The port `ppcfetch.queue.ports.DeadJobs` on PostgreSQL."""

    def __init__(self, engine: Engine, kinds: HooksByKind, window: int) -> None:
        self._engine = engine
        self._kinds = kinds
        self._window = window

    def retry(
        self, job_id: int, action: OperatorAction | None = None, *, from_start: bool = False
    ) -> RetryResult:
        """Requeue a dead job, unless the `reopened` hook of its kind refuses."""
        try:
            pool = self._retry(job_id, action, from_start=from_start)
        except IntegrityError:
            # A concurrent request created the same work. On the second try, the hook sees it.
            pool = self._retry(job_id, action, from_start=from_start)
        return RetryResult(pool, admit_committed(self._engine, self._window))

    def discard(self, job_id: int, action: OperatorAction) -> bool:
        """Hide a dead job, changing no state or related row; return False if already hidden."""
        discard_job = t"""
            UPDATE jobs SET discarded_at = clock_timestamp()
            WHERE id = {job_id} AND state = 'dead' AND discarded_at IS NULL
        """
        is_dead = t"SELECT true FROM jobs WHERE id = {job_id} AND state = 'dead'"
        with translate_db_errors(), self._engine.begin() as connection:
            if run_sql(connection, discard_job).rowcount:
                record_audit(connection, action, job_target(job_id))
                return True
            if run_sql(connection, is_dead).scalar() is None:
                raise NotFound(f"there is no dead job {job_id}")
            return False

    def _retry(self, job_id: int, action: OperatorAction | None, *, from_start: bool) -> Pool:
        requeue_job = t"""
            UPDATE jobs SET state = 'queued', starts = 0, attempts = 0, due_at = clock_timestamp(),
                finished_at = NULL, discarded_at = NULL, admitted = false, searches = 0,
                checkpoint = CASE WHEN {from_start} THEN '{{}}' ELSE checkpoint END
            WHERE id = {job_id} AND state = 'dead'
            RETURNING kind, pool
        """
        with translate_db_errors(), self._engine.begin() as connection:
            row = run_sql(connection, requeue_job).one_or_none()
            if row is None:
                raise NotFound(f"there is no dead job {job_id}")
            if row.kind in self._kinds:
                self._kinds[row.kind].reopened(connection, job_id)
            if action is not None:
                record_audit(connection, action, job_target(job_id))
            return Pool(row.pool)
