"""Whether the older ads of a domain have been read, so that its wordings can be compared.

A wording is new only once the older active ads have been read: until then, any of them may say the
same. Of a large domain they never all are, so there it is enough that the most have been read that
are read unasked, and the news says so.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS
from ppcfetch.catalogue.same_wording import Question
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.days import ACTIVE, archive_day, start_of

EVER = datetime(9000, 1, 1, tzinfo=UTC)
"""Later than any ad."""

_TEXT = FORMAT_CODES[AdFormat.TEXT]

_ANY_CHECK = 2**63 - 1

_ACTIVE_ADS = text("""
SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
WHERE domain = :domain AND advertiser_id = '' AND day >= :first_day
""")

# Nothing waits for words that will not come: those of a failed preview, or of a deleted picture.
_READY = text(f"""
SELECT asked.domain, CASE WHEN asked.active > unasked.most THEN unasked.most END AS read_ads
FROM unnest(
    CAST(:domains AS text[]), CAST(:bases AS bigint[]), CAST(:starts AS timestamptz[]),
    CAST(:quiet AS timestamptz[]), CAST(:active AS bigint[])
) AS asked (domain, base, start, quiet, active), (
    SELECT max(CAST(CAST(value AS json) ->> 'PPCFETCH_PREVIEWS' AS bigint)) AS most FROM facts
    WHERE name = 'settings of workers'
) unasked
WHERE CASE WHEN asked.active > unasked.most THEN EXISTS (
    SELECT FROM ad_content
    WHERE domain = asked.domain
        AND (wording IS NOT NULL OR state <> 'waiting' AND (NOT to_transcribe OR picture IS NULL))
    OFFSET greatest(unasked.most * 9 / 10 - 1, 0)
) ELSE (
    SELECT true FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT FROM ads old
        WHERE format = wanted.format AND domain = asked.domain AND last_shown >= asked.quiet
            AND (first_fetch_id <= asked.base OR (first_shown >= asked.start) IS NOT true)
            AND NOT EXISTS (
                SELECT FROM ad_content
                WHERE domain = old.domain AND advertiser_id = old.advertiser_id
                    AND creative_id = old.creative_id AND (
                        wording IS NOT NULL
                        OR state <> 'waiting'
                            AND (NOT to_transcribe OR picture IS NULL OR old.format <> {_TEXT})
                    )
                OFFSET 0
            )
        ORDER BY last_shown NULLS FIRST LIMIT 1
    ) unread
    LIMIT 1
) IS NULL END
""")

_NEWEST_UNREAD = text(f"""
SELECT first_shown FROM ads
WHERE format = {_TEXT} AND domain = :domain AND first_shown >= :since AND NOT EXISTS (
    SELECT FROM ad_content
    WHERE domain = ads.domain AND advertiser_id = ads.advertiser_id
        AND creative_id = ads.creative_id AND wording IS NOT NULL
    OFFSET 0
)
ORDER BY first_shown DESC NULLS LAST LIMIT 1
""")

# A picture is going to be read again if a later version of the reader has read another one, or if
# it has no words and was not tried with a model that has read one of the new ads.
# The recursion steps through the index from one way in which pictures were tried to the next.
_IS_REREADING = text("""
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
    """The new ads of a domain, and what tells the older ones from them."""

    domain: str
    ads: Sequence[StoredAd]
    base: int
    """The check that knew the older ones."""
    start: datetime
    """Those first shown earlier are older too."""
    quiet: datetime
    """Those last shown then or later are active."""
    active: int

    def question(self, same: SameAds, after: datetime | None = None) -> Question:
        """Return the question for older ads with a wording."""
        return Question(same.ads[0], self.start, self.base, after)


def read_all_older(connection: Connection, domain: str, checked_at: datetime) -> NewAds:
    """Return a domain as of its last check, with no new ads: all its active ads count as older."""
    first_day = archive_day(checked_at) - ACTIVE + timedelta(days=1)
    active = connection.execute(_ACTIVE_ADS, {"domain": domain, "first_day": first_day})
    return NewAds(domain, (), _ANY_CHECK, EVER, start_of(first_day), active.scalar_one())


def read_ready(connection: Connection, asked: Sequence[NewAds]) -> Mapping[str, int | None]:
    """Return the domains whose older ads have been read, each with how many if not all."""
    values = {
        "domains": [one.domain for one in asked],
        "bases": [one.base for one in asked],
        "starts": [one.start for one in asked],
        "quiet": [one.quiet for one in asked],
        "active": [one.active for one in asked],
        "formats": sorted(FORMATS),
    }
    return {row.domain: row.read_ads for row in connection.execute(_READY, values)}


def read_newest_unread(connection: Connection, domain: str, since: date) -> date | None:
    """Return the first day of the newest text ad without words, if one has begun since a day."""
    began = connection.scalar(_NEWEST_UNREAD, {"domain": domain, "since": start_of(since)})
    return archive_day(began) if began else None


def awaits_rereading(connection: Connection, domain: str, models: Sequence[str]) -> bool:
    """Return whether older pictures may be read again, given the models that read new ones."""
    return bool(connection.scalar(_IS_REREADING, {"domain": domain, "models": list(models)}))
