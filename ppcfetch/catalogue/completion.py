"""Find the check that would complete a partial domain, for the page and the API to offer it.

A user may request that check at any time, even if the domain is up to date. Nothing requests it
automatically. `extent` says when a domain is partial.
"""

from dataclasses import replace

from sqlalchemy import Connection

from ppcfetch.catalogue.extent import IS_PARTIAL_SQL
from ppcfetch.checks.billing.price import CheckPrice, read_price
from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql


def read_completing_depth(
    connection: Connection, domain: DomainName, usual: CheckDepth
) -> CheckDepth | None:
    """Return how far back a check must read to complete a domain; None if it is not partial."""
    # Only a full check ends `stays_short`. The domain's usual next check fills any other gap.
    query = t"SELECT stays_short FROM domains WHERE domain = {domain.name} AND {IS_PARTIAL_SQL}"
    needs_full_check = run_sql(connection, query).scalar()
    return None if needs_full_check is None else replace(usual, full=needs_full_check)


def read_completing_price(
    connection: Connection, domain: DomainName, usual: CheckDepth
) -> CheckPrice:
    """Return the cost of the check that would complete a domain, or else of its next check."""
    depth = read_completing_depth(connection, domain, usual)
    return read_price(connection, domain.name, depth or usual)
