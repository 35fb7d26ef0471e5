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
    lower, upper = (None, None) if total is None else (str(_lower_bound(total)), str(total))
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
    # A rounded count is one digit followed by zeros.
    if total <= _MAX_EXACT_TOTAL or len(str(total).rstrip("0")) > 1:
        return total
    step: int = 10 ** (len(str(total - 1)) - 1)
    return total - step


def preview_of(
    picture: str | None, link: str | None, width: int | None, height: int | None
) -> Preview | None:
    """Build an unvalidated preview from a picture's URL, or else a script's or page's `link`."""
    url = picture or link
    if not url:
        return None
    size = [side if side and 0 < side <= _MAX_PIXELS else None for side in (width, height)]
    # Pictures can share the URL prefix of web pages, so a `picture` is a page only with ".html".
    may_be_page = not picture or ".html" in url
    if may_be_page and url.startswith(PREVIEW_URL_PREFIXES[PreviewKind.PAGE]):
        return Preview(PreviewKind.PAGE, url, *size)
    return Preview(PreviewKind.IMAGE, url, *size) if picture else Preview(PreviewKind.SCRIPT, url)


def format_code(name: str | None) -> int | None:
    """Return Google's numeric code for an ad format such as ``video``, or None if unknown."""
    return _FORMAT_CODES.get(name or "")


def parse_iso_moment(text: str | None) -> Moment | None:
    """Convert ISO 8601 to Google's timestamp. Bad input gives a value that `RowReader` rejects."""
    if text is None:
        return None
    time = _parse_utc_time(text)
    return Moment(str(int(time.timestamp())) if time else "")


def parse_utc_day(text: str | None) -> date | None:
    """Return the UTC date of an ISO 8601 date or time, or None if the text is invalid."""
    time = _parse_utc_time(text or "")
    return time.date() if time else None


def _parse_utc_time(text: str) -> datetime | None:
    with suppress(ValueError, OverflowError):
        time = datetime.fromisoformat(text)
        return time.astimezone(UTC) if time.tzinfo else time.replace(tzinfo=UTC)
    return None


def clamp_count(number: int | None) -> int | None:
    """Clamp a search count to the storable range. An overdrawn plan's negative count becomes 0."""
    return None if number is None else min(max(number, 0), _MAX_COUNT)
