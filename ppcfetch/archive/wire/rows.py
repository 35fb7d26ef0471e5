"""Validates the rows of a search response from the ad archive, and converts them to `Ad` objects.

One bad row does not fail a page. Invalid values become None, and rows with malformed IDs or from
another domain are dropped. Each such anomaly is counted, and becomes a warning on the page.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta

from ppcfetch.archive.ad import Ad, AdFormat, Preview
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.preview import read_preview
from ppcfetch.archive.wire.response import Moment, WireRow
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnreadable, InvalidDomain

FORMATS = {1: AdFormat.TEXT, 2: AdFormat.IMAGE, 3: AdFormat.VIDEO}
MAX_NAME_LENGTH = 500
MAX_DAYS = 100_000

_MIN_TIMESTAMP = int(datetime(2001, 1, 1, tzinfo=UTC).timestamp())
_FUTURE_TOLERANCE = timedelta(days=1)
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MAX_DIGITS = 12
_NANOS_PER_SECOND = 1_000_000_000
ADVERTISER_ID_PATTERN = re.compile(r"AR[0-9]{20}")
_CREATIVE_ID_PATTERN = re.compile(r"CR[0-9]{20}")


@dataclass(slots=True)
class RowReader:
    """Converts the rows of one page, counting anything unexpected in `anomalies`."""

    now: datetime
    """The current time. Dates more than a day later are invalid."""
    domain: str | None = None
    """The domain or advertiser that was searched for, or None if unknown."""
    anomalies: Anomalies = field(default_factory=Anomalies)
    foreign: int = field(init=False, default=0)
    """How many rows were left out because they belong to another domain or advertiser."""
    dropped: int = field(init=False, default=0)
    """How many rows were unreadable or foreign."""
    _max_timestamp: int = field(init=False)

    def __post_init__(self) -> None:
        self._max_timestamp = int((self.now + _FUTURE_TOLERANCE - _EPOCH).total_seconds())

    def read(self, rows: Iterable[WireRow | None]) -> tuple[Ad, ...]:
        """Return the ads in the order of their rows, each once, with repeated rows merged.

        Raises: ArchiveUnreadable if none of the rows can be read.
        """
        rows = list(rows)
        parsed = list(self._parse_rows(rows))
        self.dropped = len(rows) - len(parsed)
        ads: dict[tuple[str, str], Ad] = {}
        for ad in parsed:
            key = (ad.advertiser_id, ad.creative_id)
            if key in ads:
                self.anomalies.note("ad listed twice")
                ads[key] = _merge_duplicates(ads[key], ad)
            else:
                ads[key] = ad
        if rows and not ads and not self.foreign:
            self._raise_unreadable(rows[0])
        return tuple(ads.values())

    def _parse_rows(self, rows: Iterable[WireRow | None]) -> Iterator[Ad]:
        """Yield the valid ads, counting any that break the most-recently-shown-first order."""
        previous_time: datetime | None = None
        for ad in filter(None, map(self._parse_row, rows)):
            if previous_time and ad.last_shown and ad.last_shown > previous_time:
                self.anomalies.note("row out of order")
            previous_time = ad.last_shown or previous_time
            yield ad

    def _parse_row(self, row: WireRow | None) -> Ad | None:
        if row is None:
            self.anomalies.note("row that is not an object")
            return None
        if _malformed_id_key(row):
            self.anomalies.note("row without a well-formed id")
            return None
        if self.domain and (mismatch := _describe_mismatch(row, self.domain)):
            self.anomalies.note(mismatch)
            self.foreign += 1
            return None
        first, last = self._parse_dates(row)
        return Ad(
            advertiser_id=row.advertiser or "",
            creative_id=row.creative or "",
            advertiser_name=self._parse_name(row.name),
            format=self._parse_format(row.format),
            first_shown=first,
            last_shown=last,
            days_shown=self._parse_days(row.days),
            preview=self._parse_preview(row),
        )

    def _parse_preview(self, row: WireRow) -> Preview:
        return read_preview(row.content, self.anomalies)

    def _parse_name(self, name: str | None) -> str | None:
        if not name:
            self.anomalies.note("row without a name")
            return None
        return self.anomalies.text(name, max_length=MAX_NAME_LENGTH, name="name") or None

    def _parse_format(self, code: int | None) -> AdFormat:
        ad_format = FORMATS.get(code or 0)
        if ad_format is None:
            self.anomalies.note("row without a known format")
        return ad_format or AdFormat.UNKNOWN

    def _parse_days(self, days: int | None) -> int | None:
        if days is None:
            self.anomalies.note("row without days shown")
        elif not 0 <= days <= MAX_DAYS:
            self.anomalies.note("impossible number of days")
            return None
        return days

    def _parse_dates(self, row: WireRow) -> tuple[datetime | None, datetime | None]:
        first = self._parse_date(row.first_shown, "first-shown date")
        last = self._parse_date(row.last_shown, "last-shown date")
        if first and last and first > last:
            # We cannot know which one is wrong, but the first must not be later than the last.
            self.anomalies.note("row first shown after it was last shown")
            return last, first
        return first, last

    def _parse_date(self, moment: Moment | None, name: str) -> datetime | None:
        if moment is None or moment.seconds is None:
            self.anomalies.note(f"row without {name}")
            return None
        text, nanos = moment.seconds, moment.nanos or 0
        is_numeric = len(text) <= _MAX_DIGITS and text.isascii() and text.isdecimal()
        if is_numeric and 0 <= nanos < _NANOS_PER_SECOND:
            seconds = int(text)
            if _MIN_TIMESTAMP <= seconds <= self._max_timestamp:
                return _EPOCH + timedelta(seconds=seconds, microseconds=nanos // 1000)
        self.anomalies.note(f"impossible {name}")
        return None

    def _raise_unreadable(self, row: WireRow | None) -> None:
        """Raise ArchiveUnreadable with the JSON path of the fault in the page's first row."""
        field_path = f"1[0].{_malformed_id_key(row)}" if row else "1[0]"
        raise ArchiveUnreadable(
            f"no row of the archive's page can be read; the first fault is at {field_path}",
            field=field_path,
        )


def _malformed_id_key(row: WireRow) -> str | None:
    """Return the JSON key of the row's malformed ID ("1" advertiser, "2" ad), or None."""
    if not ADVERTISER_ID_PATTERN.fullmatch(row.advertiser or ""):
        return "1"
    if not _CREATIVE_ID_PATTERN.fullmatch(row.creative or ""):
        return "2"
    return None


def _describe_mismatch(row: WireRow, target: str) -> str | None:
    """Return a warning if the row does not belong to `target`, a domain or an advertiser ID."""
    if ADVERTISER_ID_PATTERN.fullmatch(target):
        if row.advertiser != target:
            return "row of another advertiser"
    elif not _matches_domain(row.domain, target):
        return "row of another domain"
    return None


def _matches_domain(row_domain: str | None, domain: str) -> bool:
    """Return whether a row's domain is `domain` or a subdomain. A blank domain matches too."""
    if not row_domain or row_domain.isspace():
        return True
    if row_domain == domain or row_domain.endswith(f".{domain}"):
        return True
    try:
        return DomainName.parse(row_domain).name == domain
    except InvalidDomain:
        return False


def _merge_duplicates(original: Ad, duplicate: Ad) -> Ad:
    """Merge two rows for the same ad, taking the widest date range and the highest day count."""
    first_times = [ad.first_shown for ad in (original, duplicate) if ad.first_shown]
    last_times = [ad.last_shown for ad in (original, duplicate) if ad.last_shown]
    days = [ad.days_shown for ad in (original, duplicate) if ad.days_shown is not None]
    return replace(
        original,
        first_shown=min(first_times, default=None),
        last_shown=max(last_times, default=None),
        days_shown=max(days, default=None),
    )
