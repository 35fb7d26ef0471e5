"""Keep a domain off the start page, the domain index and the sitemap (`ppcfetch unlist`)."""

from collections.abc import Sequence

from sqlalchemy import Connection, Engine, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.audit import OperatorAction, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors

_UNLIST = text("INSERT INTO unlisted_domains (domain) VALUES (:domain) ON CONFLICT DO NOTHING")
_RELIST = text("DELETE FROM unlisted_domains WHERE domain = :domain")
_SELECT_UNLISTED = text("SELECT domain FROM unlisted_domains ORDER BY domain")


def set_unlisted(
    engine: Engine, domain: DomainName, action: OperatorAction, *, unlisted: bool
) -> bool:
    """Unlist a domain, stored or not, or list it again; return whether anything has changed."""
    with translate_db_errors(), engine.begin() as connection:
        result = connection.execute(_UNLIST if unlisted else _RELIST, {"domain": domain.name})
        if result.rowcount:
            record_audit(connection, action, f"domain {domain.name}")
    return bool(result.rowcount)


def read_unlisted(connection: Connection) -> Sequence[DomainName]:
    """Return all unlisted domains, by name."""
    return [DomainName(domain) for domain in connection.scalars(_SELECT_UNLISTED)]
