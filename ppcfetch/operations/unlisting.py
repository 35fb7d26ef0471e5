"""Keep a domain off the start page, the domain index and the sitemap (`ppcfetch unlist`)."""

from collections.abc import Sequence

from sqlalchemy import Connection, Engine

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.audit import OperatorAction, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql


def set_unlisted(
    engine: Engine, domain: DomainName, action: OperatorAction, *, unlisted: bool
) -> bool:
    """Unlist a domain, stored or not, or list it again; return whether anything has changed."""
    if unlisted:
        change = t"""
            INSERT INTO unlisted_domains (domain) VALUES ({domain.name}) ON CONFLICT DO NOTHING
        """
    else:
        change = t"DELETE FROM unlisted_domains WHERE domain = {domain.name}"
    with translate_db_errors(), engine.begin() as connection:
        result = run_sql(connection, change)
        if result.rowcount:
            record_audit(connection, action, f"domain {domain.name}")
    return bool(result.rowcount)


def read_unlisted(connection: Connection) -> Sequence[DomainName]:
    """Return all unlisted domains, by name."""
    rows = run_sql(connection, t"SELECT domain FROM unlisted_domains ORDER BY domain")
    return [DomainName(row.domain) for row in rows]
