"""Read an advertiser's stored ads and pictures for the evidence ZIP that `bundle` builds.

Results are streamed in batches, so memory use does not depend on the number of ads.
"""

from collections import defaultdict
from collections.abc import Generator, Sequence
from dataclasses import dataclass
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, CursorResult, Row

from ppcfetch.ad_content.store import CAPTURED_AT
from ppcfetch.catalogue.extent import Extent, read_extent
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.evidence.record import AdRecord, AdSnapshot, merge_ad_rows
from ppcfetch.infrastructure.database.sql import render_sql, run_sql

PICTURE_BATCH_SIZE = 20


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
    """The number of ads in the export."""
    checked_at: datetime | None
    """When all the advertiser's ads were last checked; None if only some domains' ads were."""
    legal_name: str | None = None
    is_verified: bool | None = None
    is_political: bool = False
    profile_at: datetime | None = None
    """When `legal_name`, `is_verified` and `is_political` were last requested from the archive."""
    choice: BrandAds | None = None
    """Set if the export has only the ads of a brand alert's case."""
    extent: Extent = Extent()  # noqa: RUF009 - frozen
    """Whether the checks of the advertiser itself have found all its ads."""


def read_subject(
    connection: Connection,
    advertiser_id: str,
    creative_id: str | None,
    choice: BrandAds | None = None,
) -> EvidenceSubject:
    """Return the advertiser's profile and ad count. Raises: NotFound if no stored ad matches."""
    ad_filter = _ad_filter_sql(advertiser_id, creative_id, choice)
    query = t"""
        SELECT name, hidden AS is_hidden, now() AS read_at,
            (SELECT count(DISTINCT creative_id) FROM ads WHERE {ad_filter}) AS ads,
            (SELECT checked_at FROM domains WHERE domain = {advertiser_id}) AS checked_at,
            legal_name, verified AS is_verified, political AS is_political, profile_at
        FROM advertisers WHERE advertiser_id = {advertiser_id}
    """
    # The IDs are user input, and PostgreSQL rejects characters such as NUL.
    row = None
    if advertiser_id.isprintable() and (creative_id is None or creative_id.isprintable()):
        row = run_sql(connection, query).one_or_none()
    if row is None or not row.ads:
        what = "no ad"
        if creative_id is not None:
            what = f"no ad {creative_id!r}"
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
    ad_filter = _ad_filter_sql(subject.advertiser_id, subject.creative_id, subject.choice)
    query = t"""
        SELECT creative_id FROM ads WHERE {ad_filter}
        GROUP BY creative_id ORDER BY max(last_shown) DESC NULLS LAST, creative_id
    """
    with _stream(connection, query, batch_size) as result:
        for creatives in result.scalars().partitions(batch_size):
            yield _read_batch(connection, subject, creatives)


def read_pictures(
    connection: Connection, subject: EvidenceSubject
) -> Generator[tuple[bytes, bytes]]:
    """Yield the hash and the body of each picture once."""
    ad_filter = _ad_filter_sql(subject.advertiser_id, subject.creative_id, subject.choice)
    query = t"""
        SELECT hash, body FROM pictures WHERE hash IN (
            SELECT picture FROM domain_advertisers JOIN ad_content USING (domain, advertiser_id)
            WHERE {ad_filter}
            UNION SELECT picture FROM earlier_pictures WHERE {ad_filter}
        )
    """
    with _stream(connection, query, PICTURE_BATCH_SIZE) as result:
        for row in result:
            yield row.hash, row.body


def _stream(
    connection: Connection, query: Template, batch_size: int
) -> CursorResult[*tuple[Any, ...]]:
    """Run a query with a cursor on the server, which sends `batch_size` rows at a time."""
    sql, values = render_sql(query)
    return connection.exec_driver_sql(sql, values, execution_options={"yield_per": batch_size})


def _ad_filter_sql(
    advertiser_id: str, creative_id: str | None, choice: BrandAds | None
) -> Template:
    chosen = list(choice.ads) if choice else None
    return t"""
        advertiser_id = {advertiser_id}
        AND (CAST({creative_id} AS text) IS NULL OR creative_id = {creative_id})
        AND (CAST({chosen} AS text[]) IS NULL OR creative_id = ANY(CAST({chosen} AS text[])))
    """


def _read_batch(
    connection: Connection, subject: EvidenceSubject, creatives: Sequence[str]
) -> list[AdRecord]:
    rows = defaultdict(list)
    for row in _read_ad_rows(connection, subject.advertiser_id, creatives):
        rows[row.creative_id].append(row)

    replaced_pictures_query = t"""
        SELECT * FROM earlier_pictures
        WHERE advertiser_id = {subject.advertiser_id}
            AND creative_id = ANY(CAST({list(creatives)} AS text[]))
    """
    replaced = defaultdict(list)
    for row in run_sql(connection, replaced_pictures_query):
        version = AdSnapshot(
            picture=row.picture, captured_at=row.captured_at, until=row.replaced_at
        )
        replaced[row.creative_id].append(version)
    return [merge_ad_rows(rows[creative_id], replaced[creative_id]) for creative_id in creatives]


def _read_ad_rows(
    connection: Connection, advertiser_id: str, creatives: Sequence[str]
) -> Sequence[Row[Any]]:
    """Return one row per ad and domain, with the ad's content and details."""
    # OFFSET 0 forces a lookup per ad, even if the planner has no statistics for this advertiser.
    query = t"""
        SELECT ad.*,  -- All columns of the table ads.
            content.*,  -- NULL if the ad has no stored content.
            extra.details, extra.details_at,  -- NULL if no details are stored.
            {_check_time_sql(t"first_fetch_id")} AS first_found_at,
            {_check_time_sql(t"last_fetch_id")} AS last_found_at
        FROM unnest(CAST({list(creatives)} AS text[])) AS wanted (id)
        CROSS JOIN LATERAL (
            SELECT * FROM ads WHERE advertiser_id = {advertiser_id} AND creative_id = wanted.id
            OFFSET 0
        ) ad
        LEFT JOIN LATERAL (
            SELECT state, read_at, {CAPTURED_AT} AS captured_at, source, headline, description,
                display_url, business, call_to_action, sitelinks, landing_url, language, video_id,
                picture, look, picture_text, countries, platforms, earlier
            FROM ad_content
            WHERE domain = ad.domain AND advertiser_id = {advertiser_id} AND creative_id = wanted.id
            OFFSET 0
        ) content ON true
        LEFT JOIN LATERAL (
            SELECT details, read_at AS details_at FROM ad_details
            WHERE advertiser_id = {advertiser_id} AND creative_id = wanted.id
            OFFSET 0
        ) extra ON true
        ORDER BY ad.domain
    """
    return run_sql(connection, query).all()


def _check_time_sql(check_id: Template) -> Template:
    """Return SQL for when a check ran. `fetch_times` keeps the times of deleted checks."""
    return t"""coalesce(
        (SELECT coalesce(finished_at, started_at) FROM fetches WHERE id = {check_id}),
        (SELECT finished_at FROM fetch_times WHERE fetch_id = {check_id})
    )"""
