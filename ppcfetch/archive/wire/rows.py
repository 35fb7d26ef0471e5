"""Turns the archive's rows into ads; impossible values are left out and counted."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta

from ppcfetch.archive.ad import Ad, AdFormat, Preview
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.answer import Moment, Row
from ppcfetch.archive.wire.preview import read_preview
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnreadable, InvalidDomain

FORMATS = {1: AdFormat.TEXT, 2: AdFormat.IMAGE, 3: AdFormat.VIDEO}
MAX_NAME_LENGTH = 500
MAX_DAYS = 100_000

_EARLIEST = int(datetime(2001, 1, 1, tzinfo=UTC).timestamp())
_AHEAD = timedelta(days=1)
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MAX_DIGITS = 12
_SECOND_NANOS = 1_000_000_000
ADVERTISER = re.compile(r"AR[0-9]{20}")
_CREATIVE = re.compile(r"CR[0-9]{20}")


@dataclass(slots=True)
class RowReader:
    """Reads the rows of one page."""

    now: datetime
    """Ads cannot have been shown more than a day later."""
    domain: str | None = None
    """The domain or advertiser that was searched for, or None if unknown."""
    findings: Anomalies = field(default_factory=Anomalies)
    foreign: int = field(init=False, default=0)
    """How many rows were left out because they belong to another domain or advertiser."""
    _latest: int = field(init=False)

    def __post_init__(self) -> None:
        self._latest = int((self.now + _AHEAD - _EPOCH).total_seconds())

    def read(self, rows: Iterable[Row | None]) -> tuple[Ad, ...]:
        """Return the ads in the order of their rows, each once, with repeated rows merged.

        Raises: ArchiveUnreadable if none of the rows can be read.
        """
        rows = list(rows)
        ads: dict[tuple[str, str], Ad] = {}
        for ad in self._in_order(rows):
            key = (ad.advertiser_id, ad.creative_id)
            known = ads.get(key)
            if known:
                self.findings.note("ad listed twice")
            ads[key] = _merged(known, ad) if known else ad
        if rows and not ads and not self.foreign:
            self._refuse(rows[0])
        return tuple(ads.values())

    def _in_order(self, rows: Iterable[Row | None]) -> Iterator[Ad]:
        before: datetime | None = None
        for ad in filter(None, map(self._ad, rows)):
            if before and ad.last_shown and ad.last_shown > before:
                self.findings.note("row out of order")
            before = ad.last_shown or before
            yield ad

    def _ad(self, row: Row | None) -> Ad | None:
        if row is None:
            self.findings.note("row that is not an object")
            return None
        if _faulty_id(row):
            self.findings.note("row without a well-formed id")
            return None
        if self.domain and (mismatch := _mismatch(row, self.domain)):
            self.findings.note(mismatch)
            self.foreign += 1
            return None
        first, last = self._dates(row)
        return Ad(
            advertiser_id=row.advertiser or "",
            creative_id=row.creative or "",
            advertiser_name=self._name(row.name),
            format=self._format(row.format),
            first_shown=first,
            last_shown=last,
            days_shown=self._days(row.days),
            preview=self._preview(row),
        )

    def _preview(self, row: Row) -> Preview:
        return read_preview(row.content, self.findings)

    def _name(self, name: str | None) -> str | None:
        if not name:
            self.findings.note("row without a name")
            return None
        return self.findings.text(name, longest=MAX_NAME_LENGTH, name="name") or None

    def _format(self, code: int | None) -> AdFormat:
        known = FORMATS.get(code or 0)
        if known is None:
            self.findings.note("row without a known format")
        return known or AdFormat.UNKNOWN

    def _days(self, days: int | None) -> int | None:
        if days is None:
            self.findings.note("row without days shown")
        elif not 0 <= days <= MAX_DAYS:
            self.findings.note("impossible number of days")
            return None
        return days

    def _dates(self, row: Row) -> tuple[datetime | None, datetime | None]:
        first = self._date(row.first_shown, "first-shown date")
        last = self._date(row.last_shown, "last-shown date")
        if first and last and first > last:
            # We cannot know which one is wrong, but the first must not be later than the last.
            self.findings.note("row first shown after it was last shown")
            return last, first
        return first, last

    def _date(self, moment: Moment | None, name: str) -> datetime | None:
        if moment is None or moment.seconds is None:
            self.findings.note(f"row without {name}")
            return None
        text, nanos = moment.seconds, moment.nanos or 0
        digits = len(text) <= _MAX_DIGITS and text.isascii() and text.isdecimal()
        if digits and 0 <= nanos < _SECOND_NANOS:
            seconds = int(text)
            if _EARLIEST <= seconds <= self._latest:
                return _EPOCH + timedelta(0, seconds, nanos // 1000)
        self.findings.note(f"impossible {name}")
        return None

    def _refuse(self, row: Row | None) -> None:
        field_path = f"1[0].{_faulty_id(row)}" if row else "1[0]"
        raise ArchiveUnreadable(
            f"no row of the archive's page can be read; the first fault is at {field_path}",
            field=field_path,
        )


def _faulty_id(row: Row) -> str | None:
    """Return the key of a malformed id, or None."""
    if not ADVERTISER.fullmatch(row.advertiser or ""):
        return "1"
    return None if _CREATIVE.fullmatch(row.creative or "") else "2"


def _mismatch(row: Row, target: str) -> str | None:
    """Return why a row is not one that was searched for, or None."""
    if ADVERTISER.fullmatch(target):
        return None if row.advertiser == target else "row of another advertiser"
    return None if _leads_to(row.domain, target) else "row of another domain"


def _leads_to(named: str | None, domain: str) -> bool:
    """Return whether a row belongs to the domain or a subdomain; without a name it can."""
    if not named or named == domain or named.endswith(f".{domain}") or named.isspace():
        return True
    try:
        return DomainName.parse(named).name == domain
    except InvalidDomain:
        return False


def _merged(one: Ad, other: Ad) -> Ad:
    firsts = [ad.first_shown for ad in (one, other) if ad.first_shown]
    lasts = [ad.last_shown for ad in (one, other) if ad.last_shown]
    days = [ad.days_shown for ad in (one, other) if ad.days_shown is not None]
    return replace(
        one,
        first_shown=min(firsts, default=None),
        last_shown=max(lasts, default=None),
        days_shown=max(days, default=None),
    )
