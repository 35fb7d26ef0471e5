"""A date range for filtering ads, in the Pacific days that Google's ad archive uses."""

import re
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, datetime
from string.templatelib import Template

from ppcfetch.archive.ad import Ad
from ppcfetch.days import archive_day, end_of, start_of
from ppcfetch.errors import InvalidFilter
from ppcfetch.formatting import _, day

_DAY_PATTERN = re.compile("[0-9]{4}-[0-9]{2}-[0-9]{2}")
_MAX_QUOTED_LENGTH = 40

MAX_SCANNED_ADS = 20_000
"""A page scans about this many ads at most when no counter or index can answer its filters.

A period alone is counted exactly; combined with a filter such as "active", it needs a scan."""


@dataclass(frozen=True, slots=True)
class Period:
    """An inclusive range of days. None leaves an end open; with both open, the period is falsy.

    Raises: InvalidFilter if it ends before it begins.
    """

    first: date | None = None
    last: date | None = None

    def __post_init__(self) -> None:
        if self.first and self.last and self.last < self.first:
            problem = _("The period ends on {}, before it begins on {}. Swap “from” and “to”.")
            raise InvalidFilter(problem.format(self.last, self.first))

    @classmethod
    def parse(cls, first: str | None, last: str | None) -> Period:
        """Return the period between two typed days, which may be empty. Raises: InvalidFilter."""
        return cls(parse_day(first), parse_day(last))

    def __bool__(self) -> bool:
        return self.first is not None or self.last is not None

    def __str__(self) -> str:
        if not self:
            return ""
        if self.first is None:
            return _("until {}").format(day(self.last))
        if self.last is None:
            return _("from {}").format(day(self.first))
        return _("{} to {}").format(day(self.first), day(self.last))

    def has(self, ad: Ad) -> bool:
        """Return whether an ad's dates overlap the period. A missing date never excludes it."""
        is_over = self.first and ad.last_shown and archive_day(ad.last_shown) < self.first
        is_later = self.last and ad.first_shown and archive_day(ad.first_shown) > self.last
        return not (is_over or is_later)

    @property
    def start(self) -> datetime | None:
        """Its first instant."""
        return start_of(self.first) if self.first else None

    @property
    def end(self) -> datetime | None:
        """Its last instant."""
        return end_of(self.last or date.max)


def in_period_sql(period: Period) -> Template:
    """Return the SQL version of `Period.has` for a row of `ads`."""
    return t"""
        (last_shown < CAST({period.start} AS timestamptz)) IS NOT TRUE
            AND (first_shown > CAST({period.end} AS timestamptz)) IS NOT TRUE
    """


def parse_day(typed: str | None) -> date | None:
    """Parse a date such as 2026-11-30; empty input gives None. Raises: InvalidFilter."""
    typed = (typed or "").strip()
    if not typed:
        return None
    if _DAY_PATTERN.fullmatch(typed):
        with suppress(ValueError):
            return date.fromisoformat(typed)
    problem = _("{} is not a day; write year, month and day, such as 2026-11-30.")
    raise InvalidFilter(problem.format(repr(typed[:_MAX_QUOTED_LENGTH])))
