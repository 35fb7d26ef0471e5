"""Select the rows from which `brand_alerts.news` builds the news of brand alerts.

A row is about one *suspect*: an advertiser or a look-alike domain that uses a brand word. A suspect
that the user has cleared has no rows. In `brand_findings`, `target` identifies the suspect, `named`
is the brand word in its name, and `said_at` is when its first ad with a brand word was found.

A *span* is the part of the news to read, limited by time or by *position* (a serial number). An ad
in `brand_ads` has `is_new` if it is news; `brand_alerts.hits` decides that.
"""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, time, timedelta
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.findings import FINDINGS, IS_AD_OF_FINDING_SQL, QUOTE_SQL, UNCLEARED_SQL
from ppcfetch.days import ACTIVE_PERIOD, PACIFIC, archive_day_sql
from ppcfetch.followed import user_alerts_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.queries.event_filter import EventFilter

# Whether a sentence may call an ad in `brand_ads` a "new ad" for the alert `brand`.
_HAS_JUST_STARTED_SQL = t"""
SELECT
    -- The first check to store the ad was requested after the words of the alert were saved.
    (SELECT asked_at FROM fetches WHERE fetches.id = ads.first_fetch_id) >= brand.changed_at
    -- An old ad is not new because it was edited, has resumed or was listed late.
    AND {archive_day_sql(t"ads.first_shown")}
        >= {archive_day_sql(t"brand_ads.found_at")} - {ACTIVE_PERIOD.days:literal}
FROM ads
WHERE ads.advertiser_id = brand_ads.advertiser_id AND ads.creative_id = brand_ads.creative_id
ORDER BY ads.first_fetch_id
LIMIT 1
"""

# Sums up rows of `brand_ads`, as the fields of `BrandNews` with the same names. `ads` includes
# `new_ads`, which includes `started_ads`.
_AD_TOTALS_SQL = t"""
count(creative_id) AS ads,
count(*) FILTER (WHERE is_new) AS new_ads,
count(*) FILTER (WHERE is_new AND ({_HAS_JUST_STARTED_SQL})) AS started_ads,
-- Quote one ad. Prefer an ad that is news, and then exact text to OCR.
(array_agg({QUOTE_SQL} ORDER BY is_new DESC, from_picture, creative_id))[1] AS quote
"""


def select_news(connection: Connection, spans: Mapping[int, EventFilter]) -> Sequence[Row[Any]]:
    """Return one row per alert and suspect with news. `spans` has a filter for each alert ID."""
    # One row per suspect that was found in the span, or had an ad found in it.
    touched_suspects = t"""
        SELECT span.*, target, bool_or(is_suspect) AS is_suspect_found_in_span,
            max(position) AS position, max(found_at) AS known_at
        FROM ({_spans_sql(spans)}) span
        CROSS JOIN LATERAL (
            SELECT target, position, found_at, true AS is_suspect FROM brand_findings
            WHERE alert_id = span.alert_id
            UNION ALL
            SELECT advertiser_id, position, found_at, false FROM brand_ads
            WHERE alert_id = span.alert_id
        ) discovery
        WHERE discovery.position > span.after_position AND discovery.position <= span.last_position
            AND discovery.found_at > span.after_time AND discovery.found_at <= span.last_time
        GROUP BY span.alert_id, span.after_position, span.last_position,
            span.after_time, span.last_time, target
    """
    news_query = t"""
        WITH touched AS MATERIALIZED ({touched_suspects})
        SELECT brand.domain, finding.*, totals.*, touched.position, touched.known_at,
            -- Whether this is the first news of the suspect, or of its ads.
            (first_ad.is_in_span OR touched.is_suspect_found_in_span) AS is_first
        FROM touched
        JOIN brand_alerts brand ON brand.id = touched.alert_id
        CROSS JOIN LATERAL (
            SELECT * FROM ({FINDINGS}) findings
            WHERE alert_id = touched.alert_id AND target = touched.target
            OFFSET 0  -- Makes Postgres compute the review only for the touched suspects.
        ) finding
        CROSS JOIN LATERAL (
            -- Whether none of the suspect's ads was found before the span.
            SELECT finding.said_at > touched.after_time AND NOT EXISTS (
                SELECT FROM brand_ads
                WHERE {IS_AD_OF_FINDING_SQL} AND brand_ads.position <= touched.after_position
            ) AS is_in_span
        ) first_ad
        CROSS JOIN LATERAL (
            SELECT {_AD_TOTALS_SQL}
            FROM brand_ads
            WHERE {IS_AD_OF_FINDING_SQL}
                -- The first report counts all ads. Later reports count only the ads that are news.
                AND (brand_ads.is_new OR first_ad.is_in_span)
                AND brand_ads.position > touched.after_position
                AND brand_ads.position <= touched.last_position
                AND brand_ads.found_at > touched.after_time
                AND brand_ads.found_at <= touched.last_time
        ) totals
        WHERE finding.review IN {UNCLEARED_SQL}
            -- Without ads to report, only a new suspect with a brand word in its name is news.
            AND (totals.ads > 0 OR (finding.named IS NOT NULL AND touched.is_suspect_found_in_span))
        ORDER BY totals.new_ads DESC, totals.ads DESC, brand.domain, finding.target
    """
    return run_sql(connection, news_query, plan_once=True).all()


def _spans_sql(spans: Mapping[int, EventFilter]) -> Template:
    """Return a query with a row per alert, in which every limit of its span is filled in."""
    alert_ids = list(spans)
    after_positions = [span.after for span in spans.values()]
    last_positions = [span.until for span in spans.values()]
    after_times = [_start_time(span) for span in spans.values()]
    last_times = [_end_time(span) for span in spans.values()]
    return t"""
        SELECT alert_id,
            coalesce(after_position, 0) AS after_position,
            -- The subquery runs once. A bare call would be repeated for every stored ad.
            coalesce(last_position, (SELECT last_position())) AS last_position,
            -- A suspect that was found only by correcting OCR is not news, so its `said_at` is set
            -- to the epoch (1970). Only a span with no start at all includes that time.
            coalesce(
                after_time,
                CASE WHEN after_position IS NULL THEN timestamptz '-infinity' ELSE 'epoch' END
            ) AS after_time,
            coalesce(last_time, 'infinity') AS last_time
        FROM unnest(
            CAST({alert_ids} AS bigint[]),
            CAST({after_positions} AS bigint[]), CAST({last_positions} AS bigint[]),
            CAST({after_times} AS timestamptz[]), CAST({last_times} AS timestamptz[])
        ) AS limits (alert_id, after_position, last_position, after_time, last_time)
    """


def _start_time(span: EventFilter) -> datetime | None:
    starts = []
    if span.known_after:
        starts.append(span.known_after)
    if span.first_day:
        starts.append(datetime.combine(span.first_day, time.min, PACIFIC).astimezone(UTC))
    return max(starts, default=None)


def _end_time(span: EventFilter) -> datetime | None:
    if span.last_day is None:
        return None
    return datetime.combine(span.last_day, time.max, PACIFIC)


def select_feed(
    connection: Connection, user_id: int, age: timedelta, max_entries: int | None
) -> Sequence[Row[Any]]:
    """Return one row per suspect and time at which something was found, the newest first.

    Rows with the same brand and time form one entry of the feed, and share an `entry` number.
    """
    feed_query = t"""
        SELECT * FROM (
            SELECT brand.domain, finding.target, finding.name, finding.named, finding.review,
                totals.*, dense_rank() OVER (ORDER BY totals.found_at DESC, brand.domain) AS entry
            FROM brand_alerts brand
            CROSS JOIN LATERAL (
                SELECT * FROM ({FINDINGS}) findings WHERE alert_id = brand.id
                OFFSET 0  -- Makes Postgres collect the findings alert by alert.
            ) finding
            CROSS JOIN LATERAL (
                -- The ads that are news, and the first ads that were found for the suspect.
                SELECT brand_ads.found_at, {_AD_TOTALS_SQL}
                FROM brand_ads
                WHERE {IS_AD_OF_FINDING_SQL}
                    AND (brand_ads.is_new OR brand_ads.found_at = finding.said_at)
                GROUP BY brand_ads.found_at
                UNION ALL
                -- A brand word in the name, unless it was found together with the first ads.
                SELECT finding.found_at, 0 AS ads, 0 AS new_ads, 0 AS started_ads, NULL AS quote
                WHERE finding.named IS NOT NULL
                    AND finding.said_at IS DISTINCT FROM finding.found_at
            ) totals
            WHERE brand.id IN ({user_alerts_sql(user_id)})
                AND finding.review IN {UNCLEARED_SQL}
                AND totals.found_at > now() - CAST({age} AS interval)
        ) recent
        WHERE entry <= coalesce(CAST({max_entries} AS bigint), entry)
        ORDER BY entry, ads DESC, target
    """
    return run_sql(connection, feed_query).all()
