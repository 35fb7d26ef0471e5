"""Rank domains by their number of running ads, for the inbox and the weekly e-mail."""

from collections.abc import Sequence
from datetime import date, timedelta

from sqlalchemy import Connection

from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql


def first_recent_day(today: date) -> date:
    """Return the earliest day on which a domain's count is recent. Older counts rank last."""
    return today - timedelta(CONFIRM_DAYS)


def read_busiest(
    connection: Connection, domains: Sequence[str], today: date, limit: int
) -> Sequence[DomainName]:
    """Return up to `limit` counted domains, by descending running ads, outdated counts last."""
    if not domains:
        return []
    names = " ".join(domains)
    select_busiest = t"""
        SELECT domain
        FROM domain_activity
        WHERE domain = ANY(string_to_array({names}, ' '))
        ORDER BY checked_on < {first_recent_day(today)}, running_ads DESC, domain
        LIMIT {limit}
    """
    busiest = run_sql(connection, select_busiest, plan_once=True).scalars()
    return [DomainName(name) for name in busiest]
