"""What retrying dead jobs may cost at a provider: each gets its whole ceiling again."""

from collections.abc import Sequence

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import read_ordinary_searches
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.words import _, number

_CEILINGS = text("""
SELECT CAST(sum(greatest(max_searches, :ordinary)) AS bigint) FROM jobs
WHERE id = ANY(CAST(:ids AS bigint[])) AND state = 'dead' AND kind NOT IN ('previews', 'message')
""")


def describe_retry_price(connection: Connection, job_ids: Sequence[int]) -> str:
    """Return a sentence with the most that the jobs may use; empty if they cost nothing."""
    if read_quota(connection) is None:
        return ""
    values = {"ids": list(job_ids), "ordinary": read_ordinary_searches(connection)}
    most = connection.scalar(_CEILINGS, values)
    return _("A retry may use up to {} searches of the plan.").format(number(most)) if most else ""
