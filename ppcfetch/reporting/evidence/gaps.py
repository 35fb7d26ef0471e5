"""What the evidence of an advertiser still lacks, and having that read."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.content.request import (
    ADS_AT_ONCE,
    ASKED_IN_VAIN,
    BEING_ASKED_ABOUT,
    DETAILS_AT_ONCE,
    ContentRequests,
)
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow

_STORED = text("SELECT max(ads) FROM domain_advertisers WHERE advertiser_id = :advertiser")

_GAPS = text(f"""
WITH each AS MATERIALIZED (
    SELECT creative_id, min(domain) AS domain, max(last_shown) AS last_shown,
        bool_and(coalesce(is_unread, true)) AS is_unread, bool_or(asked_at IS NOT NULL) AS is_asked,
        creative_id NOT IN (
            SELECT creative_id FROM ad_details WHERE advertiser_id = :advertiser
        ) AS lacks_countries,
        creative_id IN ({BEING_ASKED_ABOUT}) AS has_job,
        creative_id IN ({ASKED_IN_VAIN}) AS has_failed
    FROM ads LEFT JOIN LATERAL (
        SELECT asked_at, state = 'waiting'
            OR state = 'read' AND picture IS NULL AND look IS NOT NULL AS is_unread
        FROM ad_content
        WHERE domain = ads.domain AND advertiser_id = :advertiser AND creative_id = ads.creative_id
        OFFSET 0
    ) said ON true
    WHERE advertiser_id = :advertiser
        AND (CAST(:chosen AS text[]) IS NULL OR creative_id = ANY(CAST(:chosen AS text[])))
    GROUP BY creative_id
)
SELECT count(*) FILTER (WHERE is_unread), count(*) FILTER (WHERE lacks_countries),
    count(*) FILTER (WHERE is_asked OR (has_job AND lacks_countries)),
    ARRAY(
        SELECT ARRAY[domain, creative_id] FROM each WHERE is_unread AND NOT is_asked
        ORDER BY last_shown DESC NULLS LAST, creative_id LIMIT {DETAILS_AT_ONCE}
    ),
    ARRAY(
        SELECT creative_id FROM each WHERE lacks_countries AND NOT has_job AND NOT has_failed
        ORDER BY last_shown DESC NULLS LAST, creative_id LIMIT {DETAILS_AT_ONCE}
    ),
    count(*) FILTER (WHERE lacks_countries AND has_failed)
FROM each
""")


@dataclass(frozen=True, slots=True)
class Gaps:
    """Ads of an advertiser about which the archive may know more than we do."""

    advertiser_id: str
    unread: int
    """Never read, or their picture was pruned."""
    without_countries: int
    under_way: int
    next_unread: Sequence[tuple[str, str]]
    """The target and the ID of those that one request covers."""
    next_countries: Sequence[str]
    failed: int = 0
    """How many were asked for their countries in vain within an hour. No request covers them."""


def count_at_least(connection: Connection, advertiser_id: str) -> int:
    """Return a lower bound of an advertiser's ads, at a cost that does not depend on them."""
    return connection.scalar(_STORED, {"advertiser": advertiser_id.replace("\0", "")}) or 0


def read_gaps(connection: Connection, advertiser_id: str, ads: Sequence[str] | None = None) -> Gaps:
    """Return what is missing of some ads, or of all."""
    values = {"advertiser": advertiser_id, "chosen": None if ads is None else list(ads)}
    return Gaps(advertiser_id, *connection.execute(_GAPS, values).one())


def request_unread(gaps: Gaps, content: ContentRequests, person: int) -> None:
    """Have the next unread ads read. Raises: NotAllowedNow if there is room for none."""
    targets = defaultdict(list)
    for target, creative_id in gaps.next_unread:
        targets[target].append((gaps.advertiser_id, creative_id))
    for requested, (target, ads) in enumerate(targets.items()):
        try:
            for first in range(0, len(ads), ADS_AT_ONCE):
                content.request_ads(DomainName(target), ads[first : first + ADS_AT_ONCE], person)
        except NotAllowedNow:
            if requested:
                return
            raise


def request_countries(
    gaps: Gaps, content: ContentRequests, person: int, pages_per_day: int | None = None
) -> None:
    """Have the countries of the next ads read. Raises: NotAllowedNow if there is room for none."""
    content.request_many_details(
        gaps.advertiser_id, gaps.next_countries, person, pages_per_day=pages_per_day
    )
