"""Helpers that the response parsers of paid providers (SerpApi and SearchApi) share.

A provider's results are converted to the row format of Google's ad archive, so that one parser,
`RowReader`, applies the same validation and limits to every source.
"""

from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, date, datetime
from typing import NoReturn

from ppcfetch.archive.ad import PAGE_SIZE, ArchivePage, Preview, PreviewKind, Query
from ppcfetch.archive.preview.hosts import PREVIEW_URL_PREFIXES
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.page import build_archive_page
from ppcfetch.archive.wire.preview import checked_preview
from ppcfetch.archive.wire.response import Moment, WirePage, WireRow
from ppcfetch.archive.wire.rows import FORMATS, RowReader
from ppcfetch.errors import ArchiveUnreadable

NO_ADS_PAGE = ArchivePage((), None, None)
"""The page returned when a provider reports no ads. The client still has to verify that."""

_FORMAT_CODES = {str(name): code for code, name in FORMATS.items()}
_MAX_EXACT_TOTAL = 100
_MAX_PIXELS = 99_999
_MAX_COUNT = 10**9
_INVALID_MOMENT = Moment(seconds="")
"""Stands for a time that is present but unreadable, which `RowReader` rejects."""


class ListedAd(WireRow, frozen=True):
    """An ad in Google's row format, except that its preview is a URL rather than HTML."""

    preview: Preview | None = None


class _ProviderRowReader(RowReader):
    def _parse_preview(self, row: WireRow) -> Preview:
        if isinstance(row, ListedAd) and row.preview:
            return checked_preview(row.preview, self.anomalies)
        return super()._parse_preview(row)

    def _raise_unreadable(self, _row: WireRow | None) -> NoReturn:
        raise ArchiveUnreadable("no ad of the page has well-formed IDs", field="ad_creatives[0]")


def build_provider_page(
    rows: Sequence[ListedAd | None],
    *,
    next_cursor: str | None,
    total: int | None,
    query: Query | None,
    now: datetime,
    anomalies: Anomalies,
) -> ArchivePage:
    """Validate rows and build a page, dropping ads that do not match the query's target.

    Raises: ArchiveUnreadable.
    """
    # Google's format gives the total as a range, and its bounds as text.
    lower = upper = None
    if total is not None:
        lower = str(_lower_bound(total))
        upper = str(total)
    wire_page = WirePage(list(rows), next_cursor, lower, upper)
    reader = _ProviderRowReader(now, query.domain.name if query else None, anomalies)
    return build_archive_page(wire_page, reader)


def require_cursor(page: ArchivePage, field: str) -> None:
    """Raise ArchiveUnreadable if a full first page reports more ads but has no cursor."""
    has_more_ads = len(page.ads) == PAGE_SIZE and page.total and page.total.lower > PAGE_SIZE
    if has_more_ads and page.next_cursor is None:
        raise ArchiveUnreadable(f"the page counts more ads, but has no {field}", field=field)


def _lower_bound(total: int) -> int:
    """Return the lower bound of Google's rounded ad count; providers give only the upper bound.

    For example, 300 gives 200 and 1,000 gives 900. A count such as 80 or 250 is taken as exact.
    """
    is_rounded = len(str(total).rstrip("0")) == 1  # one digit followed by zeros
    if total <= _MAX_EXACT_TOTAL or not is_rounded:
        return total
    # Round the next lower number down to its first digit: 299 to 200, or 999 to 900.
    digits = str(total - 1)
    return int(digits[0].ljust(len(digits), "0"))


def preview_of(
    picture: str | None, link: str | None, width: int | None, height: int | None
) -> Preview | None:
    """Build an unvalidated preview from a picture's URL, or else a script's or page's `link`."""
    width = _plausible_pixels(width)
    height = _plausible_pixels(height)
    page_prefixes = PREVIEW_URL_PREFIXES[PreviewKind.PAGE]

    if picture:
        # Pictures can share the URL prefix of web pages, so only ".html" marks a page here.
        if picture.startswith(page_prefixes) and ".html" in picture:
            return Preview(PreviewKind.PAGE, picture, width, height)
        return Preview(PreviewKind.IMAGE, picture, width, height)

    if not link:
        return None
    if link.startswith(page_prefixes):
        return Preview(PreviewKind.PAGE, link, width, height)
    return Preview(PreviewKind.SCRIPT, link)


def _plausible_pixels(pixels: int | None) -> int | None:
    if pixels is not None and 0 < pixels <= _MAX_PIXELS:
        return pixels
    return None


def format_code(name: str | None) -> int | None:
    """Return Google's numeric code for an ad format such as ``video``, or None if unknown."""
    return _FORMAT_CODES.get(name or "")


def parse_iso_moment(text: str | None) -> Moment | None:
    """Convert ISO 8601 to Google's timestamp, which has the seconds since 1970 as text."""
    if text is None:
        return None
    time = _parse_utc_time(text)
    if time is None:
        return _INVALID_MOMENT
    return Moment(seconds=str(int(time.timestamp())))


def parse_utc_day(text: str | None) -> date | None:
    """Return the UTC date of an ISO 8601 date or time, or None if the text is invalid."""
    time = _parse_utc_time(text or "")
    return time.date() if time else None


def _parse_utc_time(text: str) -> datetime | None:
    with suppress(ValueError, OverflowError):
        time = datetime.fromisoformat(text)
        if time.tzinfo is None:
            return time.replace(tzinfo=UTC)
        return time.astimezone(UTC)
    return None


def clamp_count(number: int | None) -> int | None:
    """Clamp a search count to the storable range. An overdrawn plan's negative count becomes 0."""
    if number is None:
        return None
    return min(max(number, 0), _MAX_COUNT)
