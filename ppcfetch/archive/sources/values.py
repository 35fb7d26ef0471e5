"""A provider's values in our terms. Its rows pass the same checks as Google's own."""

from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, date, datetime
from typing import NoReturn

from ppcfetch.archive.ad import ArchivePage, Preview, PreviewKind, Query
from ppcfetch.archive.preview.hosts import HOSTS
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.answer import Answer, Moment, Row
from ppcfetch.archive.wire.page import PAGE_SIZE, page_in
from ppcfetch.archive.wire.preview import checked_preview
from ppcfetch.archive.wire.rows import FORMATS, RowReader
from ppcfetch.errors import ArchiveUnreadable

NOTHING = ArchivePage((), None, None)
"""What a provider has said that found no ads. It is not believed yet."""

_FORMAT_CODES = {str(name): code for code, name in FORMATS.items()}
_EXACT_UP_TO = 100
_MAX_PIXELS = 99_999
_MAX_COUNT = 10**9


class ListedAd(Row, frozen=True):
    """A row as Google would have sent it, except that its preview is an address, not markup."""

    preview: Preview | None = None


class _Reader(RowReader):
    def _preview(self, row: Row) -> Preview:
        if isinstance(row, ListedAd) and row.preview:
            return checked_preview(row.preview, self.findings)
        return super()._preview(row)

    def _refuse(self, _row: Row | None) -> NoReturn:
        raise ArchiveUnreadable("no ad of the page has well-formed IDs", field="ad_creatives[0]")


def page_of(
    rows: Sequence[ListedAd | None],
    *,
    next_cursor: str | None,
    total: int | None,
    query: Query | None,
    now: datetime,
    findings: Anomalies,
) -> ArchivePage:
    """Return a page, without ads of another domain or advertiser than the query's.

    Raises: ArchiveUnreadable.
    """
    lower, upper = (None, None) if total is None else (str(_at_least(total)), str(total))
    answer = Answer(list(rows), next_cursor, lower, upper)
    return page_in(answer, _Reader(now, query.domain.name if query else None, findings))


def require_cursor(first: ArchivePage, field: str) -> None:
    """Raise ArchiveUnreadable if a full first page counts more ads, but does not lead to them."""
    is_cut = len(first.ads) == PAGE_SIZE and first.total and first.total.lower > PAGE_SIZE
    if is_cut and first.next_cursor is None:
        raise ArchiveUnreadable(f"the page counts more ads, but has no {field}", field=field)


def _at_least(total: int) -> int:
    """Return the lower end of Google's range, of which providers give only the upper one."""
    if total <= _EXACT_UP_TO or len(str(total).rstrip("0")) > 1:
        return total
    step: int = 10 ** (len(str(total - 1)) - 1)
    return total - step


def preview_of(
    picture: str | None, link: str | None, width: int | None, height: int | None
) -> Preview | None:
    """Return the unchecked preview of a row: its picture, or else its script or web page."""
    url = picture or link
    if not url:
        return None
    size = [one if one and 0 < one <= _MAX_PIXELS else None for one in (width, height)]
    if url.startswith(HOSTS[PreviewKind.PAGE]) and not (picture and ".html" not in url):
        return Preview(PreviewKind.PAGE, url, *size)
    return Preview(PreviewKind.IMAGE, url, *size) if picture else Preview(PreviewKind.SCRIPT, url)


def format_code(name: str | None) -> int | None:
    """Return Google's number of a format such as ``video``."""
    return _FORMAT_CODES.get(name or "")


def moment_of(text: str | None) -> Moment | None:
    """Return a time in ISO 8601 as Google writes it; one that is no time stays impossible."""
    if text is None:
        return None
    time = _time_of(text)
    return Moment(str(int(time.timestamp())) if time else "")


def day_of(text: str | None) -> date | None:
    """Return the day of a date or time in ISO 8601, or None if it is neither."""
    time = _time_of(text or "")
    return time.date() if time else None


def _time_of(text: str) -> datetime | None:
    with suppress(ValueError, OverflowError):
        time = datetime.fromisoformat(text)
        return time.astimezone(UTC) if time.tzinfo else time.replace(tzinfo=UTC)
    return None


def count_of(number: int | None) -> int | None:
    """Return a number of searches within what can be stored. An overdrawn plan has none left."""
    return None if number is None else min(max(number, 0), _MAX_COUNT)
