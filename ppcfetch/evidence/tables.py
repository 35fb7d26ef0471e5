"""Write the CSV files of the evidence ZIP. web/help/guides/brands.md explains their columns.

ads.csv has a row per ad, and earlier.csv a row per past version of an ad.
"""

import csv
from collections.abc import Mapping
from datetime import UTC, datetime

from ppcfetch.catalogue.export import escape_csv_cell
from ppcfetch.days import archive_day
from ppcfetch.evidence.record import AdRecord, AdSnapshot
from ppcfetch.evidence.zip_stream import Member


class CsvTable:
    """A CSV file inside the ZIP. Cells are escaped so that spreadsheets run no formulas."""

    def __init__(self, member: Member) -> None:
        self.member = member
        self._writer = csv.writer(member)

    def add(self, row: Mapping[str, object]) -> None:
        """Append a row. The keys of the first row become the header."""
        if not self.member.size:
            self.member.write("\N{BYTE ORDER MARK}")  # for Excel
            self._writer.writerow(row)
        self._writer.writerow(map(_format_cell, row.values()))


def ad_row(
    record: AdRecord,
    *,
    name: str | None,
    archive: str,
    page: str,
    legal_name: str | None = None,
    is_verified: bool | None = None,
) -> dict[str, object]:
    """Return a row of ads.csv. `name` is the advertiser's, `page` the ad's HTML file in the ZIP."""
    summary = record.summary
    preview: str = record.state
    if preview == "waiting":
        preview = "unread"
    verified_text = None
    if is_verified is not None:
        verified_text = str(is_verified).lower()
    return {
        "advertiser_id": record.advertiser_id,
        "advertiser": name,
        "payer": record.payer,
        "ad_id": record.creative_id,
        "format": record.format.value,
        "domain": " ".join(record.domains),
        "domain_source": record.origin,
        "first_shown": record.first_shown and archive_day(record.first_shown),
        "last_shown": record.last_shown and archive_day(record.last_shown),
        "days_shown": record.days_shown,
        "countries": " ".join(record.countries),
        "countries_asked_at": record.countries_at,
        **_content_columns(record.content),
        "preview": preview,
        "preview_tried_at": record.tried_at,
        "first_found_at": record.first_found_at,
        "last_found_at": record.last_found_at,
        "archive_url": record.link(archive),
        "page": page,
        "platforms": " ".join(record.platforms),
        "impressions": summary.impressions_text,
        "audience_included": " ".join(summary.audience_included or ()),
        "audience_excluded": " ".join(summary.audience_excluded or ()),
        "topic": summary.topic,
        "legal_name": legal_name,
        "is_verified": verified_text,
    }


def earlier_row(record: AdRecord, version: AdSnapshot) -> dict[str, object]:
    """Return a row of earlier.csv."""
    return {
        "advertiser_id": record.advertiser_id,
        "ad_id": record.creative_id,
        **_content_columns(version),
        "replaced_at": version.until,
    }


def _content_columns(version: AdSnapshot) -> dict[str, object]:
    words = version.words
    return {
        "headline": words.headline,
        "description": words.description,
        "display_url": words.display_url,
        "business": words.business,
        "call_to_action": words.call_to_action,
        "sitelinks": " | ".join(words.sitelinks),
        "landing_page": words.landing_url,
        "language": words.language,
        "video": words.video_id,
        "picture_text": version.picture_text,
        "words_from": version.source,
        "picture": version.file,
        "picture_state": _picture_state(version),
        "captured_at": version.captured_at,
    }


def _picture_state(version: AdSnapshot) -> str:
    if version.picture:
        return "re-encoded"
    if version.is_pruned:
        return "pruned"
    return ""


def _format_cell(value: object) -> object:
    if isinstance(value, datetime):
        return f"{value.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}"
    return escape_csv_cell(value)
