"""Which countries and platforms of a domain's ads are still to be looked up, at what cost."""

from collections.abc import Sequence

from sqlalchemy import Connection, text

from ppcfetch.archive.placements import (
    ALL_COUNTRIES,
    ASK_AGAIN_AFTER,
    PLATFORMS_BEGIN,
    is_looked_up,
    is_platform,
)
from ppcfetch.content.window import CURRENT, NEWEST, window_of

PAGE = 100
"""Ads on a full page of the archive."""
MOST_ADS = 2_000
"""That a person can have looked up in one domain."""

_STATES = """
SELECT DISTINCT countries IS NOT NULL AS has_countries,
    countries || platforms || CASE WHEN NOT :again THEN looked_up ELSE ARRAY(
        SELECT key FROM jsonb_each_text(looked_up_at)
        WHERE CAST(value AS timestamptz) > now() - CAST(:fresh AS interval)
    ) END AS known,
    last_shown < :platforms_begin AS is_too_old
FROM ({}) newest LEFT JOIN ad_content USING (domain, advertiser_id, creative_id)
"""
_OF_ACTIVE = text(_STATES.format(CURRENT))
_OF_NEWEST = text(_STATES.format(NEWEST))


def most_pages(ads: int) -> int:
    """Return how many pages are read at most to look up this many ads in one placement."""
    return ads // PAGE + 2  # one more, for ads that were shown again since they were stored


def unknown_placements(
    connection: Connection,
    domain: str,
    placements: Sequence[str],
    window: int,
    *,
    only_active: bool = False,
    again: bool = False,
) -> Sequence[str]:
    """Return the placements in which a search would tell something new about an ad of the window.

    Without `placements`, that is `ALL_COUNTRIES` if an ad was never looked up in any.
    With `again`, a "no" counts as known only while it is fresh.
    """
    values = {**window_of(domain, window), "platforms_begin": PLATFORMS_BEGIN}
    values |= {"again": again, "fresh": ASK_AGAIN_AFTER}
    states = connection.execute(_OF_ACTIVE if only_active else _OF_NEWEST, values).all()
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
