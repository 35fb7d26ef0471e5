"""Test whether enough of a domain's older ads have been read to call any ad text new.

An ad's text is *read* (downloaded or OCRed) some time after a check has listed the ad. Until the
older active ads are read, any of them may have the same text. Large domains are only read up to the
preview limit (`PPCFETCH_PREVIEWS`). There, 90% of the limit suffices, and the news says that not
all ads were read.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime

from sqlalchemy import Connection

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS_BY_CODE
from ppcfetch.catalogue.read_ads import read_since_sql
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day, archive_day_sql, start_of, start_of_sql
from ppcfetch.infrastructure.database.sql import run_sql

FAR_FUTURE = datetime(9000, 1, 1, tzinfo=UTC)
"""A time later than any ad's dates."""

_TEXT_AD = FORMAT_CODES[AdFormat.TEXT]

_MAX_CHECK_ID = 2**63 - 1


@dataclass(frozen=True, slots=True)
class NewAds:
    """A domain's new ads, with the cut-offs that define its older ads."""

    domain: str
    ads: Sequence[StoredAd]
    base: int
    """Ads found by the check with this ID, or an earlier one, are older."""
    start: datetime
    """Ads first shown before this time are older too."""
    quiet: datetime
    """Ads last shown at or after this time are active."""
    active: int
    """The number of active ads."""


def read_all_older(connection: Connection, domain: str) -> NewAds:
    """Return cut-offs by which all active ads count as older; see `read_since_sql`."""
    count_active_ads = t"""
        SELECT since, (
            -- `ended` counts the ads last shown on a day. The empty advertiser ID holds the
            -- domain's total.
            SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
            WHERE domain = {domain} AND advertiser_id = '' AND day > first_day
        ) + (
            -- Only a part of the first day is read, so its ads are counted one by one.
            SELECT count(*) FROM ads
            WHERE format = ANY(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AND domain = {domain}
                AND last_shown > since AND last_shown < {start_of_sql(t"first_day + 1")}
        ) FROM (SELECT {read_since_sql(domain)} AS since OFFSET 0) cutoff,
            {archive_day_sql(t"since")} AS first_day
    """
    since, active = run_sql(connection, count_active_ads).one()
    return NewAds(domain, (), _MAX_CHECK_ID, FAR_FUTURE, since + since.resolution, active)


def read_ready_domains(
    connection: Connection, domains: Sequence[NewAds]
) -> Mapping[str, int | None]:
    """Return the domains for which enough older ads are read.

    Each maps to the preview limit if it has more active ads than that, and otherwise to None.
    """
    names = [new_ads.domain for new_ads in domains]
    bases = [new_ads.base for new_ads in domains]
    starts = [new_ads.start for new_ads in domains]
    quiet = [new_ads.quiet for new_ads in domains]
    active = [new_ads.active for new_ads in domains]
    # One row per domain whose older ads are read. `cutoffs` holds the fields of `NewAds`. An ad is
    # read if it has text (`wording`), or awaits neither its download nor OCR (`to_transcribe`), as
    # after a failed preview or a deleted picture.
    query = t"""
        SELECT cutoffs.domain,
            CASE WHEN cutoffs.active > previews.max_ads THEN previews.max_ads END AS read_ads
        FROM unnest(
            CAST({names} AS text[]), CAST({bases} AS bigint[]), CAST({starts} AS timestamptz[]),
            CAST({quiet} AS timestamptz[]), CAST({active} AS bigint[])
        ) AS cutoffs (domain, base, start, quiet, active), (
            SELECT max(CAST(CAST(value AS json) ->> 'PPCFETCH_PREVIEWS' AS bigint)) AS max_ads
            FROM facts
            WHERE name = 'settings of workers'
        ) previews
        WHERE CASE WHEN cutoffs.active > previews.max_ads THEN EXISTS (
            -- A domain with more active ads than the preview limit needs nine tenths of the limit
            -- read.
            SELECT FROM ad_content
            WHERE domain = cutoffs.domain
                AND (
                    wording IS NOT NULL
                    OR state <> 'waiting' AND (NOT to_transcribe OR picture IS NULL)
                )
            OFFSET greatest(previews.max_ads * 9 / 10 - 1, 0) -- This avoids counting them all.
        ) ELSE (
            -- Any other domain is ready if this search for an unread, older, active ad finds none.
            SELECT true
            FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS wanted (format)
            CROSS JOIN LATERAL (
                SELECT FROM ads old
                WHERE format = wanted.format AND domain = cutoffs.domain
                    AND last_shown >= cutoffs.quiet
                    -- An undated ad counts as older.
                    AND (first_fetch_id <= cutoffs.base
                        OR (first_shown >= cutoffs.start) IS NOT true)
                    AND NOT EXISTS (
                        SELECT FROM ad_content
                        WHERE domain = old.domain AND advertiser_id = old.advertiser_id
                            AND creative_id = old.creative_id AND (
                                wording IS NOT NULL
                                OR state <> 'waiting' AND (
                                    NOT to_transcribe
                                    OR picture IS NULL OR old.format <> {_TEXT_AD:literal}
                                )
                            )
                        OFFSET 0 -- This forces one index lookup per ad.
                    )
                ORDER BY last_shown NULLS FIRST LIMIT 1
            ) unread
            LIMIT 1
        ) IS NULL END
    """
    return {row.domain: row.read_ads for row in run_sql(connection, query)}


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
    return archive_day(began) if began else None


def awaits_rereading(connection: Connection, domain: str, models: Sequence[str]) -> bool:
    """Return whether OCR may retry older pictures, given the `models` that read the new ads."""
    # Whether OCR will retry any picture: because a newer OCR version has read another picture, or
    # because it has no text and was not tried with a model that has read one of the new ads.
    # The recursion skips through the index, visiting each distinct kind of attempt once.
    query = t"""
        WITH RECURSIVE tries (version, is_read, is_wordless, models) AS (
            SELECT -1, false, false, CAST('{{}}' AS text[])
            UNION ALL
            SELECT next.* FROM tries
            CROSS JOIN LATERAL (
                SELECT coalesce(tried_version, 0), read_by IS NOT NULL, source IS NULL,
                    coalesce(tried_models, '{{}}')
                FROM ad_content
                WHERE domain = {domain} AND picture IS NOT NULL AND source IS DISTINCT FROM 'script'
                    AND NOT to_transcribe AND (
                        coalesce(tried_version, 0), read_by IS NOT NULL, source IS NULL,
                        coalesce(tried_models, '{{}}')
                    ) > (version, is_read, is_wordless, models)
                ORDER BY 1, 2, 3, 4 LIMIT 1
            ) next
        )
        SELECT EXISTS (
            SELECT FROM tries
            WHERE version BETWEEN 0 AND (SELECT max(version) - 1 FROM tries WHERE is_read)
                OR is_wordless AND NOT models @> CAST({list(models)} AS text[])
        )
    """
    return bool(run_sql(connection, query).scalar())
