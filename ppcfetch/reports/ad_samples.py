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


class SampledAd(NamedTuple):
    """A row of either query."""

    domain: str
    advertiser_id: str
    creative_id: str
    has_content: bool
    """Whether its text or picture has been downloaded."""
    is_among_oldest: bool = False
    """Whether `read_longest_running` has also examined every older ad of its format."""


def read_newest(
    connection: Connection, domains: Sequence[str], period: ReportPeriod
) -> list[SampledAd]:
    """Return a sample of the ads that ran in a period, the newest first."""
    formats = sorted(FORMAT_CODES.values())
    end = start_of(period.after)
    # One row per domain, advertiser and distinct text or picture: the newest such ad.
    query = t"""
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
                ORDER BY first_shown DESC NULLS LAST LIMIT {_SAMPLE_SIZE}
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
    return [SampledAd(*row) for row in run_sql(connection, query).all()]


def read_longest_running(
    connection: Connection, domains: Sequence[str], period: ReportPeriod
) -> list[SampledAd]:
    """Return a sample of the ads that ran in a period, the longest-running first."""
    formats = sorted(FORMAT_CODES.values())
    end = start_of(period.after)
    # No index covers an ad's duration. So the sample is the oldest ads that ran in the period,
    # topped up with the most recently shown, in case the oldest have ended. An ad can be in both
    # parts.
    query = t"""
        SELECT requested.domain, advertiser_id, creative_id, EXISTS (
            SELECT FROM ad_content
            WHERE domain = requested.domain AND advertiser_id = sample.advertiser_id
                AND creative_id = sample.creative_id
                AND num_nonnulls(headline, wording, picture) > 0
            OFFSET 0  -- Makes the planner look up each ad by its key.
        ) AS has_content, is_among_oldest
        FROM unnest(CAST({domains} AS text[])) AS requested (domain)
        LEFT JOIN domains USING (domain)
        CROSS JOIN unnest(CAST({formats} AS smallint[])) AS wanted (format)
        CROSS JOIN LATERAL (
            WITH by_start AS (
                SELECT advertiser_id, creative_id, first_shown, last_shown FROM ads
                WHERE domain = requested.domain AND format = wanted.format AND first_shown < {end}
                ORDER BY first_shown NULLS FIRST
                -- Without a constant limit, the planner would sort all ads of a large domain.
                LIMIT 5000
            ), oldest AS (  -- A small domain is searched completely, and a large one only briefly.
                SELECT *, true AS is_among_oldest FROM by_start
                LIMIT CASE WHEN domains.ads > 5000 THEN 1000 ELSE 5000 END
            ), recently_shown AS (
                SELECT advertiser_id, creative_id, first_shown, last_shown, false AS is_among_oldest
                FROM ads WHERE domain = requested.domain AND format = wanted.format
                    AND last_shown >= {period.start}
                ORDER BY last_shown DESC NULLS LAST LIMIT {_SAMPLE_SIZE}
            )
            SELECT * FROM (SELECT * FROM oldest UNION ALL SELECT * FROM recently_shown) both_parts
            WHERE first_shown < {end} AND last_shown >= {period.start}
            -- PostgreSQL reads the parts in order, so the oldest fill the sample first.
            LIMIT {_SAMPLE_SIZE}
        ) sample
        -- First by the days run by the end of the period.
        ORDER BY date_part('day', least(last_shown, {end}) - first_shown) DESC,
            has_content DESC, is_among_oldest DESC, creative_id
    """
    return [SampledAd(*row) for row in run_sql(connection, query).all()]
