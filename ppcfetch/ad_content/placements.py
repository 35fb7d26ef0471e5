"""Decide which placements still need searching for a domain's ads, and how many pages it takes.

A placement is a country or platform, such as `DE` or `youtube`. `countries` runs the searches.
"""

from collections.abc import Sequence

from sqlalchemy import Connection

from ppcfetch.ad_content.window import current_ads_sql, newest_ads_sql
from ppcfetch.archive.ad import PAGE_SIZE
from ppcfetch.archive.placements import (
    ALL_COUNTRIES,
    PLACEMENT_RECHECK_DELAY,
    PLATFORMS_BEGIN,
    is_looked_up,
    is_platform,
)
from ppcfetch.infrastructure.database.sql import run_sql

MAX_PLACEMENT_ADS = 2_000
"""The maximum number of a domain's ads whose placements a user can request."""


def max_search_pages(ads: int) -> int:
    """Return the page limit for finding this many ads in one placement."""
    # One page to round up, and one for ads that were shown again since they were stored.
    return ads // PAGE_SIZE + 2


def unknown_placements(
    connection: Connection,
    domain: str,
    placements: Sequence[str],
    window: int,
    *,
    only_active: bool = False,
    again: bool = False,
) -> Sequence[str]:
    """Return the placements that lack a result for any of the domain's newest `window` ads.

    If `placements` is empty, return `[ALL_COUNTRIES]` if any ad has no country results at all. With
    `again`, a result of "not shown there" expires after `PLACEMENT_RECHECK_DELAY`.
    """
    if only_active:
        ads = current_ads_sql(domain, window)
    else:
        ads = newest_ads_sql(domain, window)
    # One row per distinct state of `ads`. `known` lists the placements where an ad was found,
    # plus those searched for it (`looked_up`); with `again`, only recent searches.
    # `is_too_old` means that the ad ended before the archive began to record platforms.
    states_query = t"""
        SELECT DISTINCT countries IS NOT NULL AS has_countries,
            countries || platforms || CASE WHEN NOT {again} THEN looked_up ELSE ARRAY(
                SELECT key FROM jsonb_each_text(looked_up_at)
                WHERE CAST(value AS timestamptz)
                    > now() - CAST({PLACEMENT_RECHECK_DELAY} AS interval)
            ) END AS known,
            last_shown < {PLATFORMS_BEGIN} AS is_too_old
        FROM ({ads}) newest LEFT JOIN ad_content USING (domain, advertiser_id, creative_id)
    """
    states = run_sql(connection, states_query).all()
    if not placements:
        return [] if all(state.has_countries for state in states) else [ALL_COUNTRIES]
    return [
        placement
        for placement in placements
        if not all(
            is_looked_up(placement, state.known or ())
            or (state.is_too_old and is_platform(placement))
            for state in states
        )
    ]
