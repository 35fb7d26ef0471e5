"""Test whether enough of a domain's older ads have been read to call any ad text new.

An ad's text is *read* (downloaded or OCRed) some time after a check has listed the ad. Until the
older active ads are read, any of them may have the same text. Large domains are only read up to the
preview limit (`PPCFETCH_PREVIEWS`). There, 90% of the limit suffices, and the news says that not
all ads were read.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS_BY_CODE
from ppcfetch.catalogue.read_ads import READ_SINCE_SQL
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day, archive_day_sql, start_of, start_of_sql

FAR_FUTURE = datetime(9000, 1, 1, tzinfo=UTC)
"""A time later than any ad's dates."""

_TEXT_AD = FORMAT_CODES[AdFormat.TEXT]

_MAX_CHECK_ID = 2**63 - 1

_COUNT_ACTIVE_ADS = text(f"""
SELECT since, (
    -- `ended` counts the ads last shown on a day. The empty advertiser ID holds the domain's total.
    SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
    WHERE domain = :domain AND advertiser_id = '' AND day > first_day
) + (
    -- Only a part of the first day is read, so its ads are counted one by one.
    SELECT count(*) FROM ads
    WHERE format = ANY(CAST(:formats AS smallint[])) AND domain = :domain
        AND last_shown > since AND last_shown < {start_of_sql("first_day + 1")}
) FROM (SELECT {READ_SINCE_SQL} AS since OFFSET 0) cutoff, {archive_day_sql("since")} AS first_day
""")

# One row per domain whose older ads are read. `cutoffs` holds the fields of `NewAds`. An ad is read
# if it has text (`wording`), or awaits neither its download nor OCR (`to_transcribe`), as after a
# failed preview or a deleted picture.
_SELECT_READY_DOMAINS = text(f"""
SELECT cutoffs.domain,
    CASE WHEN cutoffs.active > previews.max_ads THEN previews.max_ads END AS read_ads
FROM unnest(
    CAST(:domains AS text[]), CAST(:bases AS bigint[]), CAST(:starts AS timestamptz[]),
    CAST(:quiet AS timestamptz[]), CAST(:active AS bigint[])
) AS cutoffs (domain, base, start, quiet, active), (
    SELECT max(CAST(CAST(value AS json) ->> 'PPCFETCH_PREVIEWS' AS bigint)) AS max_ads FROM facts
    WHERE name = 'settings of workers'
) previews
WHERE CASE WHEN cutoffs.active > previews.max_ads THEN EXISTS (
    -- A domain with more active ads than the preview limit needs nine tenths of the limit read.
    SELECT FROM ad_content
    WHERE domain = cutoffs.domain
        AND (wording IS NOT NULL OR state <> 'waiting' AND (NOT to_transcribe OR picture IS NULL))
    OFFSET greatest(previews.max_ads * 9 / 10 - 1, 0) -- This avoids counting them all.
) ELSE (
    -- Any other domain is ready if this search for an unread, older, active ad finds none.
    SELECT true FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT FROM ads old
        WHERE format = wanted.format AND domain = cutoffs.domain AND last_shown >= cutoffs.quiet
            -- An undated ad counts as older.
            AND (first_fetch_id <= cutoffs.base OR (first_shown >= cutoffs.start) IS NOT true)
            AND NOT EXISTS (
                SELECT FROM ad_content
                WHERE domain = old.domain AND advertiser_id = old.advertiser_id
                    AND creative_id = old.creative_id AND (
                        wording IS NOT NULL
                        OR state <> 'waiting'
                            AND (NOT to_transcribe OR picture IS NULL OR old.format <> {_TEXT_AD})
                    )
                OFFSET 0 -- This forces one index lookup per ad.
            )
        ORDER BY last_shown NULLS FIRST LIMIT 1
    ) unread
    LIMIT 1
) IS NULL END
""")

_SELECT_NEWEST_UNREAD = text(f"""
SELECT first_shown FROM ads
WHERE format = {_TEXT_AD} AND domain = :domain AND first_shown >= :since AND NOT EXISTS (
    SELECT FROM ad_content
    WHERE domain = ads.domain AND advertiser_id = ads.advertiser_id
        AND creative_id = ads.creative_id AND wording IS NOT NULL
    OFFSET 0
)
ORDER BY first_shown DESC NULLS LAST LIMIT 1
""")

# Whether OCR will retry any picture: because a newer OCR version has read another picture, or
# because it has no text and was not tried with a model that has read one of the new ads.
# The recursion skips through the index, visiting each distinct kind of attempt once.
_SELECT_IS_REREADING = text("""
WITH RECURSIVE tries (version, is_read, is_wordless, models) AS (
    SELECT -1, false, false, CAST('{}' AS text[])
    UNION ALL
    SELECT next.* FROM tries
    CROSS JOIN LATERAL (
        SELECT coalesce(tried_version, 0), read_by IS NOT NULL, source IS NULL,
            coalesce(tried_models, '{}')
        FROM ad_content
        WHERE domain = :domain AND picture IS NOT NULL AND source IS DISTINCT FROM 'script'
            AND NOT to_transcribe AND (
                coalesce(tried_version, 0), read_by IS NOT NULL, source IS NULL,
                coalesce(tried_models, '{}')
            ) > (version, is_read, is_wordless, models)
        ORDER BY 1, 2, 3, 4 LIMIT 1
    ) next
)
SELECT EXISTS (
    SELECT FROM tries
    WHERE version BETWEEN 0 AND (SELECT max(version) - 1 FROM tries WHERE is_read)
        OR is_wordless AND NOT models @> CAST(:models AS text[])
)
""")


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
    """Return cut-offs by which all active ads count as older; see `READ_SINCE_SQL`."""
    parameters = {"domain": domain, "formats": sorted(FORMATS_BY_CODE)}
    since, active = connection.execute(_COUNT_ACTIVE_ADS, parameters).one()
    return NewAds(domain, (), _MAX_CHECK_ID, FAR_FUTURE, since + since.resolution, active)


def read_ready_domains(
    connection: Connection, domains: Sequence[NewAds]
) -> Mapping[str, int | None]:
    """Return the domains for which enough older ads are read.

    Each maps to the preview limit if it has more active ads than that, and otherwise to None.
    """
    parameters = {
        "domains": [new_ads.domain for new_ads in domains],
        "bases": [new_ads.base for new_ads in domains],
        "starts": [new_ads.start for new_ads in domains],
        "quiet": [new_ads.quiet for new_ads in domains],
        "active": [new_ads.active for new_ads in domains],
        "formats": sorted(FORMATS_BY_CODE),
    }
    return {
        row.domain: row.read_ads for row in connection.execute(_SELECT_READY_DOMAINS, parameters)
    }


def read_newest_unread(connection: Connection, domain: str, since: date) -> date | None:
    """Return when the newest text ad without stored text began; None if before `since`."""
    began = connection.scalar(_SELECT_NEWEST_UNREAD, {"domain": domain, "since": start_of(since)})
    return archive_day(began) if began else None


def awaits_rereading(connection: Connection, domain: str, models: Sequence[str]) -> bool:
    """Return whether OCR may retry older pictures, given the `models` that read the new ads."""
    return bool(connection.scalar(_SELECT_IS_REREADING, {"domain": domain, "models": list(models)}))
