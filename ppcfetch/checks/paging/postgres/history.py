"""Read what earlier checks of a domain have found, for `run_job`."""

from sqlalchemy import Engine

from ppcfetch.checks.lifecycle.check import CheckTask
from ppcfetch.checks.paging.billing import CheckHistory
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql


def read_history(engine: Engine, task: CheckTask) -> CheckHistory:
    """Return the history of a domain before this check. Raises: DatabaseUnavailable."""
    # The columns are in the order of the fields of `CheckHistory`.
    select_history = t"""
        SELECT
            domains.checked_at IS NOT NULL AS was_checked,
            coalesce(domains.walked_ads, domains.ads - fetches.new) > 0 OR domains.mark IS NOT NULL
                AS had_ads,
            domains.mark,
            -- A pause of an hour or two is normal at a provider's hourly limit.
            (jobs.progressed_at < now() - interval '3 hours') IS true AS has_waited,
            fetches.found,
            now(),
            coalesce(jobs.searches, 0) AS searches,
            jobs.max_searches
        FROM fetches
        JOIN domains USING (domain)
        LEFT JOIN jobs ON jobs.id = fetches.job_id
        WHERE fetches.id = {task.check_id}
    """
    with translate_db_errors(), engine.connect() as connection:
        row = run_sql(connection, select_history).one_or_none()
    if row is None:
        return CheckHistory()
    return CheckHistory(*row)
