"""Read what earlier checks of a domain have found, for `run_job`."""

from sqlalchemy import Engine, text

from ppcfetch.checks.lifecycle.check import CheckTask
from ppcfetch.checks.paging.billing import CheckHistory
from ppcfetch.infrastructure.database.engine import translate_db_errors

_SELECT_HISTORY = text("""
SELECT domains.checked_at IS NOT NULL AS was_checked,
    coalesce(domains.walked_ads, domains.ads - fetches.new) > 0 OR domains.mark IS NOT NULL
        AS had_ads,
    domains.mark,
    (SELECT progressed_at < now() - interval '1 hour' FROM jobs WHERE id = job_id) IS true
        AS has_waited,
    fetches.found,
    now()
FROM fetches JOIN domains USING (domain)
WHERE fetches.id = :fetch
""")


def read_history(engine: Engine, task: CheckTask) -> CheckHistory:
    """Return the history of a domain before this check. Raises: DatabaseUnavailable."""
    with translate_db_errors(), engine.connect() as connection:
        row = connection.execute(_SELECT_HISTORY, {"fetch": task.check_id}).one_or_none()
    return CheckHistory(*row) if row else CheckHistory()
