"""Find the ads whose content or countries are missing from an advertiser's evidence export.

Both are downloaded ad by ad from Google's archive, so they lag behind the listing of ads. The
evidence page shows these gaps, and lets the user request the missing data.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.ad_content.request import (
    MAX_DETAILS_ADS,
    MAX_OPENED_ADS,
    ContentRequests,
    failed_details_sql,
    pending_details_sql,
)
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.database.sql import run_sql

_BATCH_SIZE = MAX_DETAILS_ADS
"""The most ads whose content, or whose countries, a user can request at a time."""


@dataclass(frozen=True, slots=True)
class EvidenceGaps:
    """Counts of an advertiser's ads with missing data, and the next batches to request."""

    advertiser_id: str
    unread: int
    """The number of ads whose content was never downloaded, or whose picture was pruned."""
    without_countries: int
    under_way: int
    """The number of ads whose missing data has already been requested."""
    next_unread: Sequence[tuple[str, str]]
    """The next unread ads, as (target, creative ID). A target is a domain or advertiser ID."""
    next_countries: Sequence[str]
    """The creative IDs of the next batch of ads without countries."""
    failed: int = 0
    """The number of ads whose request for countries failed in the last hour. Batches skip them."""


def min_ad_count(connection: Connection, advertiser_id: str) -> int:
    """Return a lower bound for an advertiser's number of ads, without scanning the ads."""
    storable_id = advertiser_id.replace("\0", "")  # PostgreSQL refuses NUL.
    query = t"SELECT max(ads) FROM domain_advertisers WHERE advertiser_id = {storable_id}"
    return run_sql(connection, query).scalar() or 0


def read_gaps(
    connection: Connection, advertiser_id: str, ads: Sequence[str] | None = None
) -> EvidenceGaps:
    """Return the gaps in all of an advertiser's ads, or only in the creative IDs `ads`."""
    chosen = None
    if ads is not None:
        chosen = list(ads)
    # Pruning deletes a picture but keeps its `look`, a perceptual hash.
    is_picture_pruned = t"(state = 'read' AND picture IS NULL AND look IS NOT NULL)"
    # One row per ad, merged over the domains that it is stored under.
    gaps_per_ad = t"""
        SELECT creative_id, min(domain) AS domain, max(last_shown) AS last_shown,
            bool_and(coalesce(content.is_unread, true)) AS is_unread,
            bool_or(content.asked_at IS NOT NULL) AS content_requested,
            creative_id NOT IN (
                SELECT creative_id FROM ad_details WHERE advertiser_id = {advertiser_id}
            ) AS lacks_countries,
            creative_id IN ({pending_details_sql(advertiser_id)}) AS countries_requested,
            creative_id IN ({failed_details_sql(advertiser_id)}) AS countries_failed
        FROM ads
        LEFT JOIN LATERAL (
            SELECT asked_at, (state = 'waiting' OR {is_picture_pruned}) AS is_unread
            FROM ad_content
            WHERE domain = ads.domain AND advertiser_id = {advertiser_id}
                AND creative_id = ads.creative_id
            OFFSET 0  -- Forces one lookup per ad.
        ) content ON true
        WHERE advertiser_id = {advertiser_id}
            AND (CAST({chosen} AS text[]) IS NULL OR creative_id = ANY(CAST({chosen} AS text[])))
        GROUP BY creative_id
    """
    # One row, whose columns are fields of `EvidenceGaps`.
    gaps_query = t"""
        WITH per_ad AS MATERIALIZED ({gaps_per_ad})
        SELECT count(*) FILTER (WHERE is_unread) AS unread,
            count(*) FILTER (WHERE lacks_countries) AS without_countries,
            count(*) FILTER (WHERE content_requested OR (countries_requested AND lacks_countries))
                AS under_way,
            ARRAY(
                SELECT ARRAY[domain, creative_id] FROM per_ad
                WHERE is_unread AND NOT content_requested
                ORDER BY last_shown DESC NULLS LAST, creative_id LIMIT {_BATCH_SIZE:literal}
            ) AS next_unread,
            ARRAY(
                SELECT creative_id FROM per_ad
                WHERE lacks_countries AND NOT countries_requested AND NOT countries_failed
                ORDER BY last_shown DESC NULLS LAST, creative_id LIMIT {_BATCH_SIZE:literal}
            ) AS next_countries,
            count(*) FILTER (WHERE lacks_countries AND countries_failed) AS failed
        FROM per_ad
    """
    row = run_sql(connection, gaps_query).one()
    return EvidenceGaps(advertiser_id, **row._asdict())


def request_unread(gaps: EvidenceGaps, content: ContentRequests, user_id: int) -> None:
    """Request the content of the next batch of unread ads, on behalf of a user.

    Raises: NotAllowedNow if the first target's ads are refused. A later refusal ends the batch.
    """
    ads_by_target = defaultdict(list)
    for target, creative_id in gaps.next_unread:
        ads_by_target[target].append((gaps.advertiser_id, creative_id))

    is_first_target = True
    for target, ads in ads_by_target.items():
        try:
            for start in range(0, len(ads), MAX_OPENED_ADS):
                batch = ads[start : start + MAX_OPENED_ADS]
                content.request_ads(DomainName(target), batch, user_id)
        except NotAllowedNow:
            if is_first_target:
                raise
            return
        is_first_target = False


def request_countries(
    gaps: EvidenceGaps, content: ContentRequests, user_id: int, pages_per_day: int | None = None
) -> None:
    """Request the next batch's countries. Raises: NotAllowedNow if no ad can be queued."""
    content.request_many_details(
        gaps.advertiser_id, gaps.next_countries, user_id, pages_per_day=pages_per_day
    )
