"""A period of the archive's days, by which ads are chosen."""

import re
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, datetime

from ppcfetch.archive.ad import Ad
from ppcfetch.days import archive_day, end_of, start_of
from ppcfetch.errors import InvalidFilter
from ppcfetch.words import _, day

_DAY = re.compile("[0-9]{4}-[0-9]{2}-[0-9]{2}")
_QUOTED = 40

LOOKED_AT = 20_000
"""Ads that a page goes through where neither counters nor an index can tell which ones match.

A period's count is exact by itself. Combined with a view such as Active, the count covers so many.
"""

OVERLAPS = """
(last_shown < CAST(:period_start AS timestamptz)) IS NOT TRUE
    AND (first_shown > CAST(:period_end AS timestamptz)) IS NOT TRUE
"""
"""`Period.has` for a row of `ads`, with `Period.values`."""


@dataclass(frozen=True, slots=True)
class Period:
    """Pacific days, both included; an end that is None is open. It is false if both are.

    Raises: InvalidFilter if it ends before it begins.
    """

    first: date | None = None
    last: date | None = None

    def __post_init__(self) -> None:
        if self.first and self.last and self.last < self.first:
            problem = _("The period ends on {}, before it begins on {}. Swap “from” and “to”.")
            raise InvalidFilter(problem.format(self.last, self.first))

    @classmethod
    def parse(cls, first: str | None, last: str | None) -> "Period":
        """Return the period between two typed days, which may be empty. Raises: InvalidFilter."""
        return cls(parse_day(first), parse_day(last))

    def __bool__(self) -> bool:
        return self.first is not None or self.last is not None

    def __str__(self) -> str:
        if self.first is None:
            return _("until {}").format(day(self.last)) if self.last else ""
        if self.last is None:
            return _("from {}").format(day(self.first))
        return _("{} to {}").format(day(self.first), day(self.last))

    def has(self, ad: Ad) -> bool:
        """Return whether the time of an ad overlaps. A date that is unknown rules out nothing."""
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

    @property
    def values(self) -> dict[str, datetime | None]:
        """What `OVERLAPS` compares with."""
        return {"period_start": self.start, "period_end": self.end}


def parse_day(typed: str | None) -> date | None:
    """Return the day of a text such as 2026-11-30, None for an empty one. Raises: InvalidFilter."""
    typed = (typed or "").strip()
    if not typed:
        return None
    if _DAY.fullmatch(typed):
        with suppress(ValueError):
            return date.fromisoformat(typed)
    problem = _("{} is not a day; write year, month and day, such as 2026-11-30.")
    raise InvalidFilter(problem.format(repr(typed[:_QUOTED])))
