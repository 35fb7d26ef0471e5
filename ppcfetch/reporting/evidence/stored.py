"""Read the records and pictures of an advertiser in batches, however many there are."""

from collections import defaultdict
from collections.abc import Generator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.content.store import CAPTURED_AT
from ppcfetch.errors import NotFound
from ppcfetch.reporting.evidence.record import Record, Version, merge

PICTURES_AT_ONCE = 20

_CHOSEN = """
advertiser_id = :advertiser AND (CAST(:creative AS text) IS NULL OR creative_id = :creative)
    AND (CAST(:chosen AS text[]) IS NULL OR creative_id = ANY(CAST(:chosen AS text[])))
"""

_SUBJECT = text(f"""
SELECT name, hidden, now() AS read_at,
    (SELECT count(DISTINCT creative_id) FROM ads WHERE {_CHOSEN}) AS ads,
    (SELECT checked_at FROM domains WHERE domain = :advertiser) AS checked_at,
    legal_name, verified, political, profile_at
FROM advertisers WHERE advertiser_id = :advertiser
""")

_ORDER = text(f"""
SELECT creative_id FROM ads WHERE {_CHOSEN}
GROUP BY creative_id ORDER BY max(last_shown) DESC NULLS LAST, creative_id
""")

_FOUND_AT = """coalesce(
    (SELECT coalesce(finished_at, started_at) FROM fetches WHERE id = {0}),
    (SELECT finished_at FROM fetch_times WHERE fetch_id = {0})
)"""

# One by one, whatever the planner believes about an advertiser that is new to its statistics.
_ROWS = text(f"""
SELECT ad.*, said.*, page.*, {_FOUND_AT.format("first_fetch_id")} AS first_found_at,
    {_FOUND_AT.format("last_fetch_id")} AS last_found_at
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
) said ON true
LEFT JOIN LATERAL (
    SELECT details, read_at AS details_at FROM ad_details
    WHERE advertiser_id = :advertiser AND creative_id = wanted.id
    OFFSET 0
) page ON true
ORDER BY ad.domain
""")

_REPLACED = text("""
SELECT * FROM earlier_pictures
WHERE advertiser_id = :advertiser AND creative_id = ANY(CAST(:creatives AS text[]))
""")

_PICTURES = text(f"""
SELECT hash, body FROM pictures WHERE hash IN (
    SELECT picture FROM domain_advertisers JOIN ad_content USING (domain, advertiser_id)
    WHERE {_CHOSEN}
    UNION SELECT picture FROM earlier_pictures WHERE {_CHOSEN}
)
""")


@dataclass(frozen=True, slots=True)
class Choice:
    """The ads of an advertiser that use a brand."""

    ads: Sequence[str]
    words: Sequence[str]
    domains: Sequence[str] = ()
    """The look-alikes to which some of them lead."""


@dataclass(frozen=True, slots=True)
class Subject:
    """What evidence is about: an advertiser, or one or some of its ads."""

    advertiser_id: str
    creative_id: str | None
    name: str | None
    is_hidden: bool
    read_at: datetime
    ads: int
    checked_at: datetime | None
    """When all ads of the advertiser were last checked; None if only those of some domains were."""
    legal_name: str | None = None
    is_verified: bool | None = None
    is_political: bool = False
    profile_at: datetime | None = None
    """When the archive was last asked for these three."""
    choice: Choice | None = None


def read_subject(
    connection: Connection,
    advertiser_id: str,
    creative_id: str | None,
    choice: Choice | None = None,
) -> Subject:
    """Return an advertiser that has stored ads, or one such ad. Raises: NotFound."""
    values = _values_of(advertiser_id, creative_id, choice)
    is_storable = f"{advertiser_id}{creative_id}".isprintable()
    row = connection.execute(_SUBJECT, values).one_or_none() if is_storable else None
    if row is None or not row.ads:
        what = "no ad" if creative_id is None else f"no ad {creative_id!r}"
        raise NotFound(
            f"{what} of {advertiser_id} is stored; `ppcfetch fetch {advertiser_id}` reads its ads"
        )
    return replace(Subject(advertiser_id, creative_id, *row), choice=choice)


def read_records(connection: Connection, subject: Subject, count: int) -> Generator[list[Record]]:
    """Yield each ad once, in batches of `count`, the most recently shown first."""
    options = {"yield_per": count}
    with connection.execute(_ORDER, _values(subject), execution_options=options) as result:
        for creatives in result.scalars().partitions(count):
            yield _records(connection, subject, creatives)


def read_pictures(connection: Connection, subject: Subject) -> Generator[tuple[bytes, bytes]]:
    """Yield the hash and the body of each picture once."""
    options = {"yield_per": PICTURES_AT_ONCE}
    with connection.execute(_PICTURES, _values(subject), execution_options=options) as result:
        for row in result:
            yield row.hash, row.body


def _values(subject: Subject) -> dict[str, object]:
    return _values_of(subject.advertiser_id, subject.creative_id, subject.choice)


def _values_of(advertiser: str, creative: str | None, choice: Choice | None) -> dict[str, object]:
    return {"advertiser": advertiser, "creative": creative, "chosen": choice and list(choice.ads)}


def _records(connection: Connection, subject: Subject, creatives: Sequence[str]) -> list[Record]:
    values = {"advertiser": subject.advertiser_id, "creatives": list(creatives)}
    rows, replaced = defaultdict(list), defaultdict(list)
    for row in connection.execute(_ROWS, values):
        rows[row.creative_id].append(row)
    for row in connection.execute(_REPLACED, values):
        version = Version(picture=row.picture, captured_at=row.captured_at, until=row.replaced_at)
        replaced[row.creative_id].append(version)
    return [merge(rows[one], replaced[one]) for one in creatives]
