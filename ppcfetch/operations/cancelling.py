"""Cancel a job for an operator, from the CLI or the web console. Its saved results are kept."""

from sqlalchemy import Engine

from ppcfetch.infrastructure.audit import OperatorAction, job_target, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.dead_jobs import JobActionResult
from ppcfetch.queue.postgres.kinds import HooksByKind, cancel


def cancel_job(
    engine: Engine, kinds: HooksByKind, job_id: int, action: OperatorAction
) -> JobActionResult:
    """Cancel a queued or running job and write the audit entry, in one transaction.

    This needs neither Redis nor the job's worker, whose next write is refused.
    Raises: DatabaseUnavailable: it is safe to try again.
    """
    with translate_db_errors(), engine.begin() as connection:
        if cancel(connection, [job_id], kinds):
            record_audit(connection, action, job_target(job_id))
            return JobActionResult(job_id)
        state = run_sql(connection, t"SELECT state FROM jobs WHERE id = {job_id}").scalar()
    if not state:
        return JobActionResult(job_id, refused="there is no such job")
    return JobActionResult(job_id, refused=f"it is already {state}")
