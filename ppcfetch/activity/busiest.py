"""Which of many domains run the most ads, for the inbox and the weekly e-mail."""

from collections.abc import Sequence
from datetime import date, timedelta

from sqlalchemy import Connection

from ppcfetch.activity.thresholds import SETTLED
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once

_BUSIEST = planned_once("""
SELECT domain FROM domain_activity WHERE domain = ANY(string_to_array(:domains, ' '))
ORDER BY checked_on < :recent, running_ads DESC, domain LIMIT :most
""")


def first_recent_day(today: date) -> date:
    """Return the oldest day whose counts rank as recent. Older counts rank behind all of those."""
    return today - timedelta(SETTLED)


def read_busiest(
    connection: Connection, domains: Sequence[str], today: date, most: int
) -> Sequence[DomainName]:
    """Return the counted domains with the most running ads. Outdated counts come last."""
    values = {"domains": " ".join(domains), "recent": first_recent_day(today), "most": most}
    return list(map(DomainName, connection.scalars(_BUSIEST, values))) if domains else []
