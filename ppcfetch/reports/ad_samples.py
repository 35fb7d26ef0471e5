"""List the newest and the longest-running of the ads that domains ran in a period.

A domain may have a million ads, so each query reads only a sample. The indexes of the table `ads`
begin with the format (text, image or video), so each format is sampled separately.
"""

from collections.abc import Sequence
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.days import start_of
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.period import ReportPeriod

_SAMPLE_SIZE = 100
"""The number of ads for each domain and format."""
_MAX_OLDEST_ADS = 5000
"""This many of a format's oldest ads are examined, which covers all ads of a small domain."""
_MAX_OLDEST_ADS_OF_LARGE_DOMAIN = 1000
"""A larger domain cannot be searched completely, so it is searched only briefly."""


class SampledAd(NamedTuple):
    """A row of either query."""

    domain: str
    advertiser_id: str
    creative_id: str
    has_content: bool
    """Whether its text or picture has been downloaded."""
    is_among_oldest: bool = False
    """Whether it was found by going through the oldest ads in order, so no older ad was skipped."""


def read_newest(
    connection: Connection, domains: Sequence[str], period: ReportPeriod
) -> list[SampledAd]:
    """Return a sample of the ads that ran in a period, the newest first."""
    formats = sorted(FORMAT_CODES.values())
    end = start_of(period.after)
    # One row per domain, advertiser and distinct text or picture: the newest such ad.
    select_newest = t"""
        WITH sample AS (
            SELECT newest.*, (
                SELECT coalesce(headline, wording, encode(picture, 'hex')) FROM ad_content
                WHERE (domain, advertiser_id, creative_id)
                    = (newest.domain, newest.advertiser_id, newest.creative_id)
            ) AS content
            FROM unnest(CAST({domains} AS text[])) AS requested (domain)
            CROSS JOIN unnest(CAST({formats} AS smallint[])) AS wanted (format)
            CROSS JOIN LATERAL (
                SELECT domain, advertiser_id, creative_id, first_shown, last_shown FROM ads
                WHERE domain = requested.domain AND format = wanted.format AND first_shown < {end}
                ORDER BY first_shown DESC NULLS LAST LIMIT {_SAMPLE_SIZE:literal}
            ) newest
            WHERE last_shown >= {period.start}
        ), distinct_ads AS (
            SELECT DISTINCT ON (domain, advertiser_id, content) * FROM sample
            ORDER BY domain, advertiser_id, content, first_shown DESC, creative_id
        )
        SELECT domain, advertiser_id, creative_id, content IS NOT NULL AS has_content
        FROM distinct_ads
        ORDER BY first_shown DESC, creative_id
    """
    return [SampledAd(*row) for row in run_sql(connection, select_newest, plan_once=True).all()]


def read_longest_running(
    connection: Connection, domains: Sequence[str], period: ReportPeriod, per_advertiser: int
) -> list[SampledAd]:
    """Return at least each advertiser's few longest-running ads of a period, the longest first.

    No index covers an ad's duration. So they come from a sample: the period's oldest ads, topped
    up with the most recently shown, in case the oldest have ended. An ad can be in both parts.
    """
    formats = sorted(FORMAT_CODES.values())
    end = start_of(period.after)
    select_oldest = t"""
        SELECT *, true AS is_among_oldest
        FROM (
            SELECT advertiser_id, creative_id, first_shown, last_shown
            FROM ads
            WHERE domain = requested.domain AND format = wanted.format AND first_shown < {end}
            ORDER BY first_shown NULLS FIRST
            -- Without a constant limit, the planner would sort all ads of a large domain.
            LIMIT {_MAX_OLDEST_ADS:literal}
        ) by_start
        LIMIT CASE
            WHEN domains.ads > {_MAX_OLDEST_ADS:literal}
                THEN {_MAX_OLDEST_ADS_OF_LARGE_DOMAIN:literal}
            ELSE {_MAX_OLDEST_ADS:literal}
        END
    """
    select_recently_shown = t"""
        SELECT advertiser_id, creative_id, first_shown, last_shown, false AS is_among_oldest
        FROM ads
        WHERE domain = requested.domain AND format = wanted.format AND last_shown >= {period.start}
        ORDER BY last_shown DESC NULLS LAST
        LIMIT {_SAMPLE_SIZE:literal}
    """
    has_content = t"""EXISTS (
        SELECT FROM ad_content
        WHERE domain = sample.domain
            AND advertiser_id = sample.advertiser_id
            AND creative_id = sample.creative_id
            AND num_nonnulls(headline, wording, picture) > 0
        OFFSET 0  -- Makes the planner look up each ad by its key.
    )"""
    days_run = t"date_part('day', least(last_shown, {end}) - first_shown)"
    select_sample = t"""
        SELECT requested.domain, advertiser_id, creative_id, is_among_oldest, days_run,
            rank() OVER (PARTITION BY requested.domain, advertiser_id ORDER BY days_run DESC)
        FROM unnest(CAST({domains} AS text[])) AS requested (domain)
        LEFT JOIN domains USING (domain)
        CROSS JOIN unnest(CAST({formats} AS smallint[])) AS wanted (format)
        CROSS JOIN LATERAL (
            SELECT *, {days_run} AS days_run
            FROM (({select_oldest}) UNION ALL ({select_recently_shown})) both_parts
            WHERE first_shown < {end} AND last_shown >= {period.start}
            -- PostgreSQL reads the parts in order, so the oldest fill the sample first.
            LIMIT {_SAMPLE_SIZE:literal}
        ) of_format
    """
    select_longest_running = t"""
        SELECT domain, advertiser_id, creative_id, {has_content} AS has_content, is_among_oldest
        FROM ({select_sample}) sample
        WHERE rank <= {2 * per_advertiser:literal}  -- An ad can be in the sample twice.
        ORDER BY days_run DESC, has_content DESC, is_among_oldest DESC, creative_id
    """
    return [
        SampledAd(*row) for row in run_sql(connection, select_longest_running, plan_once=True).all()
    ]
