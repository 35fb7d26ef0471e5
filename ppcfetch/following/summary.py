"""What a list shows of a domain, as of its last complete check.

The end of each check stores it (`ppcfetch.content.summary`), because finding it out takes too long
for thousands of domains at once. What is not stored yet is found out here.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.figures import ACTIVE, ALL_ADVERTISERS
from ppcfetch.catalogue.payers import has_name_of
from ppcfetch.catalogue.several import CHECKED_ON
from ppcfetch.days import archive_day_sql
from ppcfetch.domain_name import DomainName

IS_ACTIVE = f"""
coalesce({archive_day_sql("held.last_shown")} > {CHECKED_ON} - {ACTIVE.days}, false)
"""
"""Whether a row of `domain_advertisers` has ads that were active at the domain's last check."""

LIKELY = 50
"""The advertisers with the most ads, among which the one with the most active ads is looked for."""

_SUMMARIES = text(f"""
SELECT asked.domain, domains.complete_fetch_id AS fetch_id, counted.active, paid.*,
    largest.advertiser_id, advertisers.name
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
JOIN domains ON domains.domain = asked.domain
CROSS JOIN LATERAL (
    SELECT CAST(coalesce(sum(ended), 0) AS bigint) AS active FROM ad_days
    WHERE domain = asked.domain AND advertiser_id = '{ALL_ADVERTISERS}'
        AND day > {CHECKED_ON} - {ACTIVE.days}
) counted
CROSS JOIN LATERAL (
    SELECT count(*) FILTER (WHERE {IS_ACTIVE}) AS payers,
        min(first_shown) AS first_shown, max(last_shown) AS last_shown
    FROM domain_advertisers held WHERE held.domain = asked.domain AND held.ads > 0
) paid
LEFT JOIN LATERAL (
    SELECT likely.advertiser_id FROM (
        SELECT held.advertiser_id, held.ads FROM domain_advertisers held
        WHERE held.domain = asked.domain AND held.ads > 0
        ORDER BY {IS_ACTIVE} DESC, held.ads DESC, held.advertiser_id LIMIT {LIKELY}
    ) likely
    CROSS JOIN LATERAL (
        SELECT coalesce(sum(ended), 0) AS active FROM ad_days
        WHERE domain = asked.domain AND advertiser_id = likely.advertiser_id
            AND day > {CHECKED_ON} - {ACTIVE.days}
    ) shown
    ORDER BY shown.active DESC, likely.ads DESC, likely.advertiser_id LIMIT 1
) largest ON true
LEFT JOIN advertisers ON advertisers.advertiser_id = largest.advertiser_id
""")


@dataclass(frozen=True, slots=True)
class Summary:
    """What a list shows of a domain, as far as no person says something else."""

    domain: str
    fetch_id: int | None
    """The complete fetch that it is about."""
    active: int
    payers: int
    """Advertisers with active ads."""
    advertiser_id: str | None
    """The one with the most active ads."""
    name: str | None
    own: bool
    """Whether it is named like the domain."""
    first_shown: datetime | None
    last_shown: datetime | None


def summarise(connection: Connection, domains: Sequence[str]) -> Sequence[Summary]:
    """Return the summaries of these domains."""
    return [_summary(row) for row in connection.execute(_SUMMARIES, {"domains": list(domains)})]


def _summary(row: Row[Any]) -> Summary:
    return Summary(
        domain=row.domain,
        fetch_id=row.fetch_id,
        active=row.active,
        payers=row.payers,
        advertiser_id=row.advertiser_id,
        name=row.name,
        own=has_name_of(row.name, DomainName(row.domain)),
        first_shown=row.first_shown,
        last_shown=row.last_shown,
    )
