"""Warn an operator how many paid searches retrying dead (permanently failed) jobs may use.

Each retried job gets its full ceiling (its limit of searches) again.
"""

from collections.abc import Sequence

from sqlalchemy import Connection

from ppcfetch.archive.pace import read_default_ceiling
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.sql import run_sql


def describe_retry_price(connection: Connection, job_ids: Sequence[int]) -> str:
    """Return a sentence with the maximum cost of a retry; empty if the jobs cost nothing."""
    if read_quota(connection) is None:
        return ""
    default_ceiling = read_default_ceiling(connection)
    sum_ceilings = t"""
        SELECT CAST(sum(greatest(max_searches, {default_ceiling})) AS bigint) FROM jobs
        WHERE id = ANY(CAST({list(job_ids)} AS bigint[]))
            AND state = 'dead' AND kind NOT IN ('previews', 'message')
    """
    cost = run_sql(connection, sum_ceilings).scalar()
    if not cost:
        return ""
    return _("A retry may use up to {} searches of the plan.").format(number(cost))
