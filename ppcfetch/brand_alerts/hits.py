"""Store the ads in which a brand alert has found a brand word, and decide which are news.

Ada saves an alert for "Oak" today. An ad that has said "Cheap Oak Tents" for a year is listed on
the alert's page, but is not news just because we read it late. An ad that begins tomorrow is news,
and so is an old ad that is reworded or resumes tomorrow.
"""

import json
from collections.abc import Sequence
from datetime import datetime
from string.templatelib import Template
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.brand_alerts.findings import FINDINGS, Review
from ppcfetch.days import (
    ACTIVE_PERIOD,
    ARCHIVE_LAG,
    MAX_LISTING_DELAY,
    RECENT_PERIOD,
    archive_day_sql,
)
from ppcfetch.infrastructure.database.sql import run_sql


class Hit(NamedTuple):
    """An ad that contains a brand word."""

    advertiser: str
    creative: str
    word: str
    quote: str
    from_picture: bool
    may_be_news: bool
    """False if the text was read before the alert had its words, or is only our own correction."""
    reworded_at: str | None
    """The time of the ad's latest edit, as text."""


def upsert_hits(
    connection: Connection, alert_id: int, hits: Sequence[Hit], *, saved_at: datetime, now: datetime
) -> bool:
    """Store hits, and return whether any is news. The alert got its words at `saved_at`."""
    # In the three conditions for news, `hit` is a row of the statement below.
    was_reworded = t"hit.reworded_at > greatest({saved_at}, {now} - {RECENT_PERIOD:literal})"
    has_resumed = t"""EXISTS (
        SELECT FROM resumed_ads
        WHERE advertiser_id = hit.advertiser AND creative_id = hit.creative
            AND found_at > greatest({saved_at}, {now} - {ACTIVE_PERIOD:literal})
    )"""
    is_new_ad = _is_new_ad_sql(alert_id, saved_at, now)
    hits_json = json.dumps([hit._asdict() for hit in hits])
    upsert = t"""
        INSERT INTO brand_ads AS stored
            (alert_id, advertiser_id, creative_id, word, quote, from_picture, found_at, is_new)
        SELECT {alert_id}, advertiser, creative, word, quote, from_picture, {now},
            (may_be_news AND ({was_reworded} OR {has_resumed} OR ({is_new_ad}))) IS true
        FROM jsonb_to_recordset(CAST({hits_json} AS jsonb)) AS hit (
            advertiser text, creative text, word text, quote text, from_picture boolean,
            may_be_news boolean, reworded_at timestamptz
        )
        ON CONFLICT (alert_id, advertiser_id, creative_id) DO UPDATE
        SET word = excluded.word, quote = excluded.quote, from_picture = excluded.from_picture,
            found_at = {now}, is_new = true
        -- An existing hit is updated only if its ad has resumed since.
        WHERE excluded.is_new AND EXISTS (
            SELECT FROM resumed_ads
            WHERE advertiser_id = stored.advertiser_id AND creative_id = stored.creative_id
                AND found_at > stored.found_at
        )
        RETURNING is_new
    """
    return any(run_sql(connection, upsert).scalars().all())


def _is_new_ad_sql(alert_id: int, saved_at: datetime, now: datetime) -> Template:
    """Return a query for whether the ad of the row `hit` is new, by the rule of `events.checks`.

    The conditions use three rows: the ad (`ads`), the check that first found it (`first_check`),
    and the last complete check before that (`previous_check`).
    """
    # We have looked for such ads since the words were saved, or since the previous check if that is
    # later. The ad is new if it began after that time, or at most a week before it.
    began_recently = t"""
        coalesce(ads.first_shown, ads.last_shown, {now}) + {RECENT_PERIOD:literal}
            > greatest({saved_at}, coalesce(previous_check.ended_at, first_check.ended_at))
    """
    # An older ad is new too if the archive listed it late, so that the previous check lacked it.
    # It must have begun within the longest listing delay, or else belong to a confirmed third party
    # and have run until about the previous check or later.
    began_within_listing_delay = t"""
        {archive_day_sql(t"ads.first_shown")}
            >= {archive_day_sql(t"first_check.ended_at")} - {MAX_LISTING_DELAY.days:literal}
    """
    ran_until_previous_check = t"""
        {archive_day_sql(t"ads.last_shown")}
            >= {archive_day_sql(t"previous_check.ended_at")} - {ARCHIVE_LAG.days:literal}
    """
    is_confirmed_third_party = t"""hit.advertiser IN (
        SELECT target FROM ({FINDINGS}) finding
        WHERE alert_id = {alert_id} AND review = {Review.OTHER}
    )"""
    was_listed_late = t"""
        first_check.ended_at > {saved_at}
        AND previous_check.ended_at IS NOT NULL
        AND (
            {began_within_listing_delay}
            OR ({ran_until_previous_check} AND {is_confirmed_third_party})
        )
    """
    return t"""
        SELECT first_check.ended_at > {now} - {ACTIVE_PERIOD:literal}  -- It was found recently.
            AND ({began_recently} OR ({was_listed_late}))
        FROM (
            -- An ad can be stored under several domains. This is the copy that was found first.
            SELECT * FROM ads
            WHERE advertiser_id = hit.advertiser AND creative_id = hit.creative
            ORDER BY first_fetch_id
            LIMIT 1
        ) ads, LATERAL (
            -- `max` makes this and the next subquery return a row of NULL if they find no check.
            SELECT max(coalesce(finished_at, {now})) AS ended_at FROM fetches
            WHERE id = ads.first_fetch_id
        ) first_check, LATERAL (
            SELECT max(finished_at) AS ended_at FROM complete_checks
            WHERE domain = ads.domain AND id < ads.first_fetch_id
        ) previous_check
    """
