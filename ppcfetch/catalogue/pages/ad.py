"""Load the data for an ad's page: its text, earlier versions, details and related ads.

A user clicks an ad on a domain's page, to see what it said before, where it ran, and what else its
advertiser shows.

An ad has one *record* for each domain or advertiser whose check found it. Its *details*, such as
impressions, come from its own page in the archive, which a job downloads on request.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from operator import attrgetter
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.ad import Advertiser
from ppcfetch.archive.details import AdDetails
from ppcfetch.catalogue.ads import newest_ads, read_ad_records
from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.catalogue.transcriber import read_transcriber
from ppcfetch.catalogue.views import AdQuery, StoredAd
from ppcfetch.catalogue.wordings import SameAds, group_into_cards
from ppcfetch.catalogue.words import public_error
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql

MAX_RELATED_ADS = 60
"""This many of the advertiser's newest ads are searched for duplicates and related ads."""

_EXTRA_FIELDS = ("display_url", "business", "call_to_action")


@dataclass(frozen=True, slots=True)
class EarlierWords:
    """A previous version of an ad's text."""

    headline: str | None
    description: str | None
    until: datetime
    """When we noticed that the text had changed."""
    landing_url: str | None = None
    extras: str = ""
    """Its display URL, business, button and sitelinks."""


@dataclass(frozen=True, slots=True)
class AdPage:
    """The data for an ad's page."""

    sightings: Sequence[StoredAd]
    """The ad, once for each domain that the archive lists it under."""
    newest: StoredAd
    """The record to display: that of the requested domain, or else the most recently checked.
    It may be stored under the ad's advertiser."""
    checks: Mapping[int, datetime]
    """When the checks that first and last found the ad ended, by ID. Deleted checks are missing."""
    earlier: Sequence[EarlierWords]
    """Oldest first."""
    same: SameAds
    """This ad, grouped with the advertiser's other ads that have the same content."""
    looked_at: int
    """How many of the advertiser's newest ads were searched for `same` and `others`."""
    others: Sequence[SameAds]
    """Other ads of its advertiser for the same domain, the most recently shown first."""
    details: AdDetails | None
    """None until the details have been requested and downloaded."""
    is_being_read: bool
    """Whether a download of the details is queued or running."""
    old_details_at: datetime | None = None
    """When the details were downloaded, if they are old enough to be requested again."""
    lacks_words: bool = False
    """Whether the ad's picture waits for OCR, and an OCR process is running."""
    awaits_content: bool = False
    """Whether the download or OCR of its content has priority, because a user opened the ad."""
    advertiser: Advertiser | None = None
    details_failure: str = ""
    """Why the details could not be read within the last hour."""


def read_ad(
    connection: Connection,
    advertiser_id: str,
    creative_id: str,
    stored_under: DomainName | None = None,
) -> AdPage:
    """Load everything that an ad's page shows. Raises: NotFound.

    The page shows the record of the domain `stored_under`, or else the most recently checked one.
    """
    records = read_ad_records(connection, advertiser_id, creative_id)
    requested_records = [record for record in records if record.domain == stored_under]
    displayed = max(requested_records or records, key=attrgetter("last_check_id"))
    details_row = _read_details(connection, advertiser_id, creative_id)
    details = None
    if details_row.details is not None:
        details = AdDetails.from_json(details_row.details)

    earlier: list[EarlierWords] = []
    awaits_ocr = has_priority = False
    content = _read_content_status(connection, displayed)
    if content is not None:
        earlier = [_earlier_words(version) for version in content.earlier]
        if content.needs_ocr:
            awaits_ocr = read_transcriber(connection) is not None
        # Opening an ad sets `asked_at` for the download, and priority 0 for OCR.
        has_priority = content.asked_at is not None or (awaits_ocr and content.priority == 0)

    query = AdQuery(displayed.domain, advertiser_id=advertiser_id)
    recent_ads = newest_ads(connection, query, MAX_RELATED_ADS)
    other_ads = [stored for stored in recent_ads if stored.ad.creative_id != creative_id]
    # Group duplicates. This ad is passed first, so the first group is its own.
    own_card, *other_cards = group_into_cards([displayed, *other_ads])
    return AdPage(
        sightings=[record for record in records if not record.domain.advertiser_id],
        newest=displayed,
        checks=_read_check_times(connection, records),
        earlier=earlier,
        same=own_card,
        looked_at=len(recent_ads),
        others=other_cards,
        details=details,
        is_being_read=details_row.is_active,
        old_details_at=details_row.old_at,
        details_failure=public_error(details_row.failure).rstrip("."),
        lacks_words=awaits_ocr,
        awaits_content=has_priority,
        advertiser=read_profiles(connection, [advertiser_id]).get(advertiser_id),
    )


def _read_content_status(connection: Connection, record: StoredAd) -> Row[Any] | None:
    query = t"""
        SELECT earlier,  -- A JSON list of the ad's previous texts.
            asked_at,
            priority,
            to_transcribe AND picture IS NOT NULL AS needs_ocr
        FROM ad_content
        WHERE domain = {record.domain.name} AND advertiser_id = {record.ad.advertiser_id}
            AND creative_id = {record.ad.creative_id}
    """
    return run_sql(connection, query, plan_once=True).one_or_none()


def details_failure_sql(creative_id: str) -> Template:
    """Return a query for the error of a details download in the last hour, which blocks a retry."""
    return t"""
        SELECT coalesce(checkpoint ->> 'failure', error) FROM jobs
        WHERE kind = 'details' AND (state = 'dead' OR checkpoint ? 'failure')
            AND subject = {creative_id} AND finished_at > now() - interval '1 hour'
        ORDER BY finished_at DESC LIMIT 1
    """


def _read_details(connection: Connection, advertiser_id: str, creative_id: str) -> Row[Any]:
    """Return an ad's stored details, if any, and the status of their download."""
    query = t"""
        SELECT stored.details,
            EXISTS (
                SELECT FROM jobs
                WHERE kind = 'details' AND subject = {creative_id}
                    AND state IN ('queued', 'running')
                    AND kind <> 'walk'  -- Redundant, but needed to match a partial index.
            ) AS is_active,
            -- Details over a day old may be requested again.
            CASE WHEN read_at < now() - interval '1 day' THEN read_at END AS old_at,
            ({details_failure_sql(creative_id)}) AS failure
        FROM (VALUES (1)) one_row  -- Gives a result even if no details are stored.
        LEFT JOIN ad_details stored
            ON advertiser_id = {advertiser_id} AND creative_id = {creative_id}
    """
    return run_sql(connection, query).one()


def _read_check_times(
    connection: Connection, records: Sequence[StoredAd]
) -> Mapping[int, datetime]:
    check_ids = [record.first_check_id for record in records]
    check_ids += [record.last_check_id for record in records]
    query = t"SELECT id, finished_at FROM fetches WHERE id = ANY(CAST({check_ids} AS bigint[]))"
    rows = run_sql(connection, query, plan_once=True)
    return {row.id: row.finished_at for row in rows if row.finished_at}


def _earlier_words(version: Mapping[str, Any]) -> EarlierWords:
    extras = [version.get(name) for name in _EXTRA_FIELDS]
    extras += version.get("sitelinks", ())
    return EarlierWords(
        headline=version["headline"],
        description=version["description"],
        until=datetime.fromisoformat(version["until"]),
        landing_url=version.get("landing_url"),
        extras=" · ".join(filter(None, extras)),
    )
