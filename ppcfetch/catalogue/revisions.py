"""Read a domain's revision: a string that changes with its data, like an ETag."""

from collections.abc import Mapping, Sequence

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.store import verdicts_version_sql

# The revision of a row of `domains`.
REVISION_SQL = t"""concat(
    -- PostgreSQL's row version. Storing a page of ads updates the domain's row, and so changes it.
    domains.xmin, ' ',
    -- Tells a domain apart from an earlier row of the same name, which was deleted.
    domains.created_at, ' ',
    -- The number and times of the operators' verdicts on the domain's advertisers.
    {verdicts_version_sql(t"domains.domain")},
    -- On any other change, a trigger stores a new unique `mark`. The domain '' means all domains.
    ARRAY(SELECT mark FROM revisions WHERE domain IN (domains.domain, '') ORDER BY domain, mark)
)"""


def read_revisions(connection: Connection, domains: Sequence[str]) -> Mapping[str, str]:
    """Map each of these domains to its revision. Domains that are not stored are left out."""
    query = t"""
        SELECT domain, {REVISION_SQL} FROM domains
        WHERE domain = ANY(CAST({list(domains)} AS text[]))
    """
    return dict(run_sql(connection, query, plan_once=True).all())
