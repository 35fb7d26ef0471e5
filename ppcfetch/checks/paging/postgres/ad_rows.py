"""Convert between `AdRow` and the columns of the table `ads` that `page_write` writes."""

from collections.abc import Callable, Mapping
from typing import Any

from ppcfetch.archive.ad import Ad, Preview
from ppcfetch.archive.ad_codes import (
    FORMAT_CODES,
    FORMATS_BY_CODE,
    PREVIEW_CODES,
    PREVIEW_KINDS_BY_CODE,
)
from ppcfetch.checks.paging.page_changes import AdRow
from ppcfetch.infrastructure.database.sql import verbatim_sql

_COLUMNS: Mapping[str, Callable[[AdRow], object]] = {
    "advertiser_id": lambda stored: stored.ad.advertiser_id,
    "creative_id": lambda stored: stored.ad.creative_id,
    "format": lambda stored: FORMAT_CODES[stored.ad.format],
    "first_shown": lambda stored: stored.ad.first_shown,
    "last_shown": lambda stored: stored.ad.last_shown,
    "days_shown": lambda stored: stored.ad.days_shown,
    "preview_kind": lambda stored: PREVIEW_CODES[stored.ad.preview.kind],
    "preview_url": lambda stored: stored.ad.preview.url,
    "preview_width": lambda stored: stored.ad.preview.width,
    "preview_height": lambda stored: stored.ad.preview.height,
    "first_fetch_id": lambda stored: stored.first_check_id,
    "last_fetch_id": lambda stored: stored.last_check_id,
    "changed_fetch_id": lambda stored: stored.changed_check_id,
}
_IMMUTABLE_COLUMNS = {"advertiser_id", "creative_id", "first_fetch_id"}
_MUTABLE_COLUMNS = [column for column in _COLUMNS if column not in _IMMUTABLE_COLUMNS]

AD_COLUMNS = verbatim_sql(", ".join(_COLUMNS))
AD_UPDATES = verbatim_sql(", ".join(f"{name} = excluded.{name}" for name in _MUTABLE_COLUMNS))
"""The assignments for the `ON CONFLICT DO UPDATE SET` clause of an upsert."""


def make_row(stored: AdRow) -> Mapping[str, object]:
    """Return an ad's value for each of the `AD_COLUMNS`."""
    return {column: value_of(stored) for column, value_of in _COLUMNS.items()}


def read_row(row: Any) -> AdRow:
    """Return the ad of a row with the `AD_COLUMNS`."""
    kind = PREVIEW_KINDS_BY_CODE[row.preview_kind]
    ad = Ad(
        advertiser_id=row.advertiser_id,
        creative_id=row.creative_id,
        advertiser_name=None,
        format=FORMATS_BY_CODE[row.format],
        first_shown=row.first_shown,
        last_shown=row.last_shown,
        days_shown=row.days_shown,
        preview=Preview(kind, row.preview_url, row.preview_width, row.preview_height),
    )
    return AdRow(ad, row.first_fetch_id, row.last_fetch_id, row.changed_fetch_id)
