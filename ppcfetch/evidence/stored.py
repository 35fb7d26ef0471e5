"""Read an advertiser's stored ads and pictures for the evidence ZIP that `bundle` builds.

Results are streamed in batches, so memory use does not depend on the number of ads.
"""

from collections import defaultdict
from collections.abc import Generator, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.ad_content.store import CAPTURED_AT
from ppcfetch.catalogue.extent import Extent, read_extent
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.evidence.record import AdRecord, AdSnapshot, merge_ad_rows

PICTURE_BATCH_SIZE = 20

_AD_FILTER_SQL = """
advertiser_id = :advertiser AND (CAST(:creative AS text) IS NULL OR creative_id = :creative)
    AND (CAST(:chosen AS text[]) IS NULL OR creative_id = ANY(CAST(:chosen AS text[])))
"""

_SELECT_SUBJECT = text(f"""
SELECT name, hidden AS is_hidden, now() AS read_at,
    (SELECT count(DISTINCT creative_id) FROM ads WHERE {_AD_FILTER_SQL}) AS ads,
    (SELECT checked_at FROM domains WHERE domain = :advertiser) AS checked_at,
    legal_name, verified AS is_verified, political AS is_political, profile_at
FROM advertisers WHERE advertiser_id = :advertiser
""")

_SELECT_CREATIVE_IDS = text(f"""
SELECT creative_id FROM ads WHERE {_AD_FILTER_SQL}
GROUP BY creative_id ORDER BY max(last_shown) DESC NULLS LAST, creative_id
""")

# When the check with the ID {0} ran. `fetch_times` keeps the times of deleted checks.
_CHECK_TIME_SQL = """coalesce(
    (SELECT coalesce(finished_at, started_at) FROM fetches WHERE id = {0}),
    (SELECT finished_at FROM fetch_times WHERE fetch_id = {0})
)"""

# One row per ad and domain, with the ad's content and details. OFFSET 0 forces a lookup per ad,
# even if the planner has no statistics for this advertiser yet.
_SELECT_AD_ROWS = text(f"""
SELECT ad.*, content.*, extra.*, {_CHECK_TIME_SQL.format("first_fetch_id")} AS first_found_at,
    {_CHECK_TIME_SQL.format("last_fetch_id")} AS last_found_at
FROM unnest(CAST(:creatives AS text[])) AS wanted (id)
CROSS JOIN LATERAL (
    SELECT * FROM ads WHERE advertiser_id = :advertiser AND creative_id = wanted.id OFFSET 0
) ad
LEFT JOIN LATERAL (
    SELECT state, read_at, {CAPTURED_AT} AS captured_at, source, headline, description,
        display_url, business, call_to_action, sitelinks, landing_url, language, video_id,
        picture, look, picture_text, countries, platforms, earlier
    FROM ad_content
    WHERE domain = ad.domain AND advertiser_id = :advertiser AND creative_id = wanted.id
    OFFSET 0
) content ON true
LEFT JOIN LATERAL (
    SELECT details, read_at AS details_at FROM ad_details
    WHERE advertiser_id = :advertiser AND creative_id = wanted.id
    OFFSET 0
) extra ON true
ORDER BY ad.domain
""")

_SELECT_REPLACED_PICTURES = text("""
SELECT * FROM earlier_pictures
WHERE advertiser_id = :advertiser AND creative_id = ANY(CAST(:creatives AS text[]))
""")

_SELECT_PICTURES = text(f"""
SELECT hash, body FROM pictures WHERE hash IN (
    SELECT picture FROM domain_advertisers JOIN ad_content USING (domain, advertiser_id)
    WHERE {_AD_FILTER_SQL}
    UNION SELECT picture FROM earlier_pictures WHERE {_AD_FILTER_SQL}
)
""")


@dataclass(frozen=True, slots=True)
class BrandAds:
    """Limits an export to the `ads` (creative IDs) that use a brand's `words`."""

    ads: Sequence[str]
    words: Sequence[str]
    domains: Sequence[str] = ()
    """Domains that imitate the brand's, and to which some of the ads lead."""


@dataclass(frozen=True, slots=True)
class EvidenceSubject:
    """What an export covers: all ads of an advertiser, one `creative_id`, or a `choice` of ads."""

    advertiser_id: str
    creative_id: str | None
    name: str | None
    is_hidden: bool
    """Whether the advertiser's name is withheld on this site."""
    read_at: datetime
    ads: int
    checked_at: datetime | None
    """When all the advertiser's ads were last checked; None if only some domains' ads were."""
    legal_name: str | None = None
    is_verified: bool | None = None
    is_political: bool = False
    profile_at: datetime | None = None
    """When `legal_name`, `is_verified` and `is_political` were last requested from the archive."""
    choice: BrandAds | None = None
    extent: Extent = Extent()  # noqa: RUF009 - frozen
    """Whether the checks of the advertiser itself have found all its ads."""


def read_subject(
    connection: Connection,
    advertiser_id: str,
    creative_id: str | None,
    choice: BrandAds | None = None,
) -> EvidenceSubject:
    """Return the advertiser's profile and ad count. Raises: NotFound if no stored ad matches."""
    parameters = _parameters(advertiser_id, creative_id, choice)
    # The IDs are user input, and PostgreSQL rejects characters such as NUL.
    is_storable = f"{advertiser_id}{creative_id}".isprintable()
    row = connection.execute(_SELECT_SUBJECT, parameters).one_or_none() if is_storable else None
    if row is None or not row.ads:
        what = "no ad" if creative_id is None else f"no ad {creative_id!r}"
        raise NotFound(
            f"{what} of {advertiser_id} is stored; `ppcfetch fetch {advertiser_id}` reads its ads"
        )
    extent = read_extent(connection, DomainName(advertiser_id))
    return EvidenceSubject(
        advertiser_id, creative_id, choice=choice, extent=extent, **row._asdict()
    )


def read_records(
    connection: Connection, subject: EvidenceSubject, batch_size: int
) -> Generator[list[AdRecord]]:
    """Yield each ad once, in batches, the most recently shown first."""
    streamed = _SELECT_CREATIVE_IDS.execution_options(yield_per=batch_size)
    with connection.execute(streamed, _subject_parameters(subject)) as result:
        for creatives in result.scalars().partitions(batch_size):
            yield _read_batch(connection, subject, creatives)


def read_pictures(
    connection: Connection, subject: EvidenceSubject
) -> Generator[tuple[bytes, bytes]]:
    """Yield the hash and the body of each picture once."""
    streamed = _SELECT_PICTURES.execution_options(yield_per=PICTURE_BATCH_SIZE)
    with connection.execute(streamed, _subject_parameters(subject)) as result:
        for row in result:
            yield row.hash, row.body


def _subject_parameters(subject: EvidenceSubject) -> dict[str, object]:
    return _parameters(subject.advertiser_id, subject.creative_id, subject.choice)


def _parameters(
    advertiser: str, creative: str | None, choice: BrandAds | None
) -> dict[str, object]:
    chosen = list(choice.ads) if choice else None
    return {"advertiser": advertiser, "creative": creative, "chosen": chosen}


def _read_batch(
    connection: Connection, subject: EvidenceSubject, creatives: Sequence[str]
) -> list[AdRecord]:
    parameters = {"advertiser": subject.advertiser_id, "creatives": list(creatives)}
    rows, replaced = defaultdict(list), defaultdict(list)
    for row in connection.execute(_SELECT_AD_ROWS, parameters):
        rows[row.creative_id].append(row)
    for row in connection.execute(_SELECT_REPLACED_PICTURES, parameters):
        version = AdSnapshot(
            picture=row.picture, captured_at=row.captured_at, until=row.replaced_at
        )
        replaced[row.creative_id].append(version)
    return [merge_ad_rows(rows[creative_id], replaced[creative_id]) for creative_id in creatives]
