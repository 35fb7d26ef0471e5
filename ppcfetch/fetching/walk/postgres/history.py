"""Read what earlier checks (updates of a domain's ads) have found, for `run_job`."""

from sqlalchemy import Engine, text

from ppcfetch.fetching.refresh.fetch import WalkTask
from ppcfetch.fetching.walk.billing import History
from ppcfetch.infrastructure.database.engine import translated

_SELECT_HISTORY = text("""
SELECT domains.checked_at IS NOT NULL AS was_checked,
    coalesce(domains.walked_ads, domains.ads - fetches.new) > 0 OR domains.mark IS NOT NULL
        AS had_ads,
    domains.mark,
    (SELECT progressed_at < now() - interval '1 hour' FROM jobs WHERE id = job_id) IS true
        AS has_waited,
    fetches.found
FROM fetches JOIN domains USING (domain)
WHERE fetches.id = :fetch
""")


def read_history(engine: Engine, task: WalkTask) -> History:
    """Return the history of a domain before this fetch. Raises: DatabaseUnavailable."""
    with translated(), engine.connect() as connection:
        row = connection.execute(_SELECT_HISTORY, {"fetch": task.fetch_id}).one_or_none()
    return History(*row) if row else History()
