"""Rank domains by their number of running ads, for the inbox and the weekly e-mail."""

from collections.abc import Sequence
from datetime import date, timedelta

from sqlalchemy import Connection

from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.cached_plans import planned_once

_SELECT_BUSIEST = planned_once("""
SELECT domain FROM domain_activity WHERE domain = ANY(string_to_array(:domains, ' '))
ORDER BY checked_on < :recent, running_ads DESC, domain LIMIT :most
""")


def first_recent_day(today: date) -> date:
    """Return the earliest day on which a domain's count is recent. Older counts rank last."""
    return today - timedelta(CONFIRM_DAYS)


def read_busiest(
    connection: Connection, domains: Sequence[str], today: date, limit: int
) -> Sequence[DomainName]:
    """Return up to `limit` counted domains, by descending running ads, outdated counts last."""
    if not domains:
        return []
    parameters = {"domains": " ".join(domains), "recent": first_recent_day(today), "most": limit}
    return list(map(DomainName, connection.scalars(_SELECT_BUSIEST, parameters)))
