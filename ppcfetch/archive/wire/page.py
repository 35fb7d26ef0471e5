"""Encodes a search of Google's ad archive, and parses the page of ads in the response.

`ArchiveClient` does the I/O. The JSON has numbered keys, whose meanings are known from recorded
traffic. The archive returns ``{}`` if a request lacks `REQUEST_CONTEXT` or asks for more than 100
rows.
"""

import re
from datetime import datetime

from ppcfetch.archive.ad import PAGE_SIZE, ArchivePage, Query, TotalRange
from ppcfetch.archive.regions import REGIONS
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.request import REQUEST_CONTEXT, encode_form
from ppcfetch.archive.wire.response import WirePage, decode
from ppcfetch.archive.wire.rows import RowReader
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
)

PATH = "/anji/_/rpc/SearchService/SearchCreatives?authuser=0"
MAX_ROWS = 1_000
MAX_CURSOR_LENGTH = 4_096
PLATFORM_CODES = {"play": 1, "maps": 2, "search": 3, "shopping": 4, "youtube": 5}

COUNT_PATTERN = re.compile(r"[0-9]{1,18}")
# The gRPC status codes that the archive's errors use.
_INVALID_ARGUMENT = 3
_RESOURCE_EXHAUSTED = 8


def request_body(query: Query, cursor: str | None) -> bytes:
    """Return the form that requests one page.

    The keys are 2 (page size), 3 (filters), 4 (cursor) and 7 (context). The filters are 8
    (country), 12 (domain), 13 (advertiser) and 14 (platform).
    """
    filters: dict[str, object] = {}
    if query.region:
        filters["8"] = [REGIONS[query.region]]
    if query.domain.advertiser_id:
        # A search for an advertiser still has the domain filter, with an empty name.
        filters["12"] = {"1": "", "2": True}
        filters["13"] = {"1": [query.domain.advertiser_id]}
    else:
        filters["12"] = {"1": query.domain.name, "2": True}
    if query.platform:
        filters["14"] = [PLATFORM_CODES[query.platform]]
    request: dict[str, object] = {"2": PAGE_SIZE, "3": filters}
    if cursor:
        request["4"] = cursor
    request["7"] = REQUEST_CONTEXT
    return encode_form(request)


def read_page(body: bytes, *, now: datetime, query: Query | None = None) -> ArchivePage:
    """Parse a response body into a page of ads.

    If `query` is given, ads of other domains or advertisers are dropped. An empty page is
    ambiguous; see `is_empty_response`.

    Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveRejected, ArchiveChanged.
    """
    anomalies = Anomalies()
    response = decode(body, anomalies)
    raise_for_error_body(response)
    reader = RowReader(now, query.domain.name if query else None, anomalies)
    return build_archive_page(response, reader)


def build_archive_page(response: WirePage, reader: RowReader) -> ArchivePage:
    """Validate a decoded response and convert it to a page. Raises: ArchiveUnreadable."""
    rows, anomalies = response.rows or [], reader.anomalies
    if len(rows) > MAX_ROWS:
        raise ArchiveUnreadable(f"the archive's page has {len(rows)} rows", field="1")
    ads = reader.read(rows)
    if len(rows) > PAGE_SIZE:
        anomalies.note(f"page of more than {PAGE_SIZE} rows")
    next_cursor = _validated_cursor(response)
    if next_cursor and not rows:
        anomalies.note("page without rows before the last one")
    total = read_total(response.lower, response.upper, anomalies)
    total = _subtract_rows(total, reader.foreign)
    if total is None and response.rows and response.lower is None and response.upper is None:
        anomalies.note("page without a total")
    return ArchivePage(
        ads,
        next_cursor,
        total,
        anomalies.warnings(),
        is_full=len(rows) >= PAGE_SIZE,
        dropped_rows=reader.dropped,
    )


def is_empty_response(page: ArchivePage) -> bool:
    """Return whether the response was ``{}``: no ads, a misunderstood request or a silent block."""
    return not page.ads and page.next_cursor is None and page.total is None


def one_line(text: str, max_length: int = 200) -> str:
    """Make untrusted text safe for an error message: printable, on one line and short."""
    words = "".join(char if char.isprintable() else " " for char in text).split()
    line = " ".join(words)
    if len(line) <= max_length:
        return line
    return f"{line[: max_length - 3]}..."


def error_text(body: bytes) -> str:
    """Return the message of an error body, or its text if there is none."""
    try:
        message = decode(body, Anomalies()).cursor
    except ArchiveUnavailable, ArchiveChanged:
        message = None
    if message is None:
        message = body.decode("utf-8", "replace")
    return one_line(message)


def raise_for_error_body(response: WirePage) -> None:
    """Raise if a response with HTTP status 200 contains an error.

    An error has no rows, and reuses the other keys of a page:

    | Key | Field of `WirePage` | In a page | In an error |
    | --- | --- | --- | --- |
    | 2 | `cursor` | the link to the next page | a message |
    | 4 | `lower` | the total's lower bound | usually absent |
    | 5 | `upper` | the total's upper bound, as text | an error code, as a number |
    | 9 | `status` | absent | a gRPC status |

    Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveRejected, ArchiveUnreadable.
    """
    if response.rows is not None:
        return

    error_message = response.cursor
    if error_message is not None and "Exception" in error_message:
        raise ArchiveRejected(f"the archive rejects the request: {one_line(error_message)}")

    if response.upper is None:
        return  # There is no error code, as in `{}`.
    has_code_and_status = isinstance(response.upper, int) and response.status is not None
    if response.lower is not None and not has_code_and_status:
        return  # These are the two bounds of a total.

    if response.status is None:
        raise ArchiveUnreadable("the archive's field 5 came without rows and field 4", field="5")
    code = one_line(str(response.upper), 20)
    message = f"the archive answers with error {code}, status {response.status}"
    if response.status == _RESOURCE_EXHAUSTED:
        raise ArchiveThrottled(message)
    if response.status == _INVALID_ARGUMENT:
        raise ArchiveRejected(message)
    raise ArchiveUnavailable(message)


def _validated_cursor(response: WirePage) -> str | None:
    cursor = response.cursor or None
    if cursor is None:
        return None
    if len(cursor) > MAX_CURSOR_LENGTH or not (cursor.isascii() and cursor.isprintable()):
        raise ArchiveUnreadable("the archive's cursor is too long or not printable", field="2")
    return cursor


def read_total(
    lower: str | None, upper: str | int | None, anomalies: Anomalies
) -> TotalRange | None:
    """Parse the bounds of the total number of ads; None if they are missing or invalid."""
    if lower is None and upper is None:
        return None
    if isinstance(upper, int):
        anomalies.note("number where text was expected")
        upper = str(upper)
    if COUNT_PATTERN.fullmatch(lower or "") and COUNT_PATTERN.fullmatch(upper or ""):
        low, high = int(lower or 0), int(upper or 0)
        if low <= high:
            return TotalRange(low, high)
    anomalies.note("impossible total")
    return None


def _subtract_rows(total: TotalRange | None, foreign_rows: int) -> TotalRange | None:
    """Subtract other domains' rows from a total. A rounded upper bound is left unchanged."""
    if total is None or not foreign_rows:
        return total
    is_exact = total.lower == total.upper
    lower = max(total.lower - foreign_rows, 0)
    return TotalRange(lower, lower if is_exact else total.upper)
