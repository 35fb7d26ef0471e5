"""Decide whether we know the text of enough older ads to call the text of a new ad news.

A check lists a new ad that says "20% off". That is only news if no older active ad says the same.
But an ad's text is downloaded or recognised by OCR some time after the check, perhaps hours later.
Until then, we call the ad *unread*, and the news waits.

Of a large domain, only as many ads are read as the *preview limit* (`PPCFETCH_PREVIEWS`) allows.
There, 90% of the limit suffices, and the news says that not all ads were read.

In the SQL, `OFFSET 0` makes PostgreSQL run a subquery as one index lookup per outer row.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from string.templatelib import Template
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS_BY_CODE
from ppcfetch.catalogue.read_ads import read_since_sql
from ppcfetch.days import archive_day, archive_day_sql, start_of, start_of_sql
from ppcfetch.infrastructure.database.sql import run_sql

FAR_FUTURE = datetime(9000, 1, 1, tzinfo=UTC)
"""A time later than any ad's dates."""

_TEXT_AD = FORMAT_CODES[AdFormat.TEXT]

_MAX_CHECK_ID = 2**63 - 1


@dataclass(frozen=True, slots=True)
class OlderAds:
    """The cut-offs that select the active ads of a domain for which new text must wait."""

    domain: str
    found_by_check_id: int
    """Ads found by the check with this ID, or an earlier one, are older."""
    began_before: datetime
    """Ads first shown before this time are older too."""
    active_from: datetime
    """Ads last shown at or after this time are active."""
    active_count: int
    """The number of the domain's active ads, whether older or not."""


def read_active_ads(connection: Connection, domain: str) -> OlderAds:
    """Return cut-offs that select all active ads. `read_since_sql` defines which are active."""
    count_active_ads = t"""
        SELECT since, (
            -- Whole days are summed from `ad_days`, where `ended` counts the ads last shown on a
            -- day, and the empty advertiser ID holds the domain's total.
            SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
            WHERE domain = {domain} AND advertiser_id = '' AND day > cutoff_day
        ) + (
            -- The cut-off falls in the middle of a day, so that day's ads are counted one by one.
            SELECT count(*) FROM ads
            WHERE format = ANY(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AND domain = {domain}
                AND last_shown > since AND last_shown < {start_of_sql(t"cutoff_day + 1")}
        )
        FROM (SELECT {read_since_sql(domain)} AS since OFFSET 0) cutoff,
            {archive_day_sql(t"since")} AS cutoff_day
    """
    since, active_count = run_sql(connection, count_active_ads).one()
    return OlderAds(
        domain,
        # Every ad is within these two cut-offs, so every active ad counts as older.
        found_by_check_id=_MAX_CHECK_ID,
        began_before=FAR_FUTURE,
        active_from=since + timedelta(microseconds=1),  # The first instant after `since`.
        active_count=active_count,
    )


class Coverage(NamedTuple):
    """How far the reading of a domain's older ads has come."""

    is_enough: bool
    read_ads: int | None = None
    """The preview limit, if enough ads are read but the domain has more active ads than that."""


def _has_read_most_of_limit_sql() -> Template:
    """Return SQL for whether the number of read ads has reached 90% of the preview limit."""
    return t"""EXISTS (
        SELECT FROM ad_content
        WHERE domain = cutoffs.domain AND (
            wording IS NOT NULL -- We have the ad's text,
            -- or none will come: the download is over, and no picture awaits OCR.
            OR (state <> 'waiting' AND (NOT to_transcribe OR picture IS NULL))
        )
        -- A row exists after skipping N - 1 rows if there are at least N. That saves a full count.
        OFFSET greatest(previews.max_ads * 9 / 10 - 1, 0)
    )"""


def _has_unread_older_ad_sql() -> Template:
    is_ad_read = t"""EXISTS (
        SELECT FROM ad_content
        WHERE domain = ads.domain AND advertiser_id = ads.advertiser_id
            AND creative_id = ads.creative_id
            AND (
                wording IS NOT NULL -- We have the ad's text,
                OR (
                    -- or the download is over, and no OCR is awaited. Only text ads wait for OCR.
                    state <> 'waiting'
                    AND (NOT to_transcribe OR picture IS NULL OR ads.format <> {_TEXT_AD:literal})
                )
            )
        OFFSET 0
    )"""
    return t"""EXISTS (
        SELECT FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS wanted (format)
        CROSS JOIN LATERAL (
            SELECT FROM ads
            WHERE format = wanted.format AND domain = cutoffs.domain
                AND last_shown >= cutoffs.active_from
                AND (
                    first_fetch_id <= cutoffs.found_by_check_id
                    -- An undated ad counts as older too.
                    OR (first_shown >= cutoffs.began_before) IS NOT true
                )
                AND NOT {is_ad_read}
            ORDER BY last_shown NULLS FIRST
            LIMIT 1
        ) unread
    )"""


def read_coverage(connection: Connection, older: OlderAds) -> Coverage:
    """Find out whether enough of the older ads are read."""
    # Returns one row if enough ads are read, and otherwise none.
    query = t"""
        SELECT CASE WHEN cutoffs.active > previews.max_ads THEN previews.max_ads END AS read_ads
        FROM (
            SELECT CAST({older.domain} AS text) AS domain,
                {older.found_by_check_id} AS found_by_check_id,
                {older.began_before} AS began_before,
                {older.active_from} AS active_from,
                {older.active_count} AS active
            OFFSET 0 -- The plan must not depend on the statistics of one domain.
        ) cutoffs, (
            -- The workers publish their settings as JSON. Without that row, there is no limit.
            SELECT max(CAST(CAST(value AS json) ->> 'PPCFETCH_PREVIEWS' AS bigint)) AS max_ads
            FROM facts
            WHERE name = 'settings of workers'
        ) previews
        WHERE CASE WHEN cutoffs.active > previews.max_ads
            THEN {_has_read_most_of_limit_sql()}
            ELSE NOT {_has_unread_older_ad_sql()}
        END
    """
    row = run_sql(connection, query).one_or_none()
    if row is None:
        return Coverage(is_enough=False)
    return Coverage(is_enough=True, read_ads=row.read_ads)


def read_newest_unread(connection: Connection, domain: str, since: date) -> date | None:
    """Return when the newest text ad without stored text began; None if before `since`."""
    newest_unread_query = t"""
        SELECT first_shown FROM ads
        WHERE format = {_TEXT_AD:literal} AND domain = {domain} AND first_shown >= {start_of(since)}
            AND NOT EXISTS (
                SELECT FROM ad_content
                WHERE domain = ads.domain AND advertiser_id = ads.advertiser_id
                    AND creative_id = ads.creative_id AND wording IS NOT NULL
                OFFSET 0
            )
        ORDER BY first_shown DESC NULLS LAST LIMIT 1
    """
    began = run_sql(connection, newest_unread_query).scalar()
    if began is None:
        return None
    return archive_day(began)


def awaits_rereading(connection: Connection, domain: str, models: Sequence[str]) -> bool:
    """Return whether OCR will read older pictures again, and so may find an offer in them.

    `models` are the OCR models that have read the new ads.
    """
    # Thousands of pictures share a few kinds of OCR attempt. The query lists those kinds.
    attempt = t"""
        coalesce(tried_version, 0), -- ocr_version
        read_by IS NOT NULL, -- is_read
        source IS NULL, -- is_wordless
        coalesce(tried_models, '{{}}') -- models
    """
    query = t"""
        WITH RECURSIVE attempts (ocr_version, is_read, is_wordless, models) AS (
            -- Begin with a dummy that sorts before every real attempt.
            SELECT -1, false, false, CAST('{{}}' AS text[])
            UNION ALL
            -- Skip through the index to the next kind. DISTINCT would visit every picture.
            SELECT next_attempt.* FROM attempts
            CROSS JOIN LATERAL (
                SELECT {attempt}
                FROM ad_content
                WHERE domain = {domain} AND picture IS NOT NULL AND source IS DISTINCT FROM 'script'
                    AND NOT to_transcribe
                    AND ({attempt}) > (ocr_version, is_read, is_wordless, models)
                ORDER BY 1, 2, 3, 4
                LIMIT 1
            ) next_attempt
        )
        SELECT EXISTS (
            SELECT FROM attempts
            -- OCR retries a picture if a newer OCR version has read another picture,
            WHERE ocr_version BETWEEN 0
                    AND (SELECT max(ocr_version) - 1 FROM attempts WHERE is_read)
                -- or if it has no text and was not tried with every model that read a new ad.
                OR (is_wordless AND NOT models @> CAST({list(models)} AS text[]))
        )
    """
    return bool(run_sql(connection, query).scalar())
