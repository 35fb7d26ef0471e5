"""A year of a domain's ads by day: the count that people see, and the levels that rules compare.

A day's *level* is the number of ads whose first and last showing enclose that day, without those
that a check has seen pausing. A day's *count* also has the ads of the three days before.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from operator import add
from typing import NamedTuple

from ppcfetch.activity.running import RunningAds
from ppcfetch.activity.thresholds import HORIZON
from ppcfetch.archive.ad import AdFormat

TODAY = HORIZON
"""The index of the check's own day in every series. The horizon has index 0."""
_NONE = (0,) * (TODAY + 1)


class Series(NamedTuple):
    """The ads of one format, or of all, with a number for each day."""

    starts: Sequence[int]
    """Listed ads that were first shown on the day."""
    regular: Sequence[int]
    """The level of the listed ads that are not rare."""
    listed: Sequence[int]
    """The level of all listed ads."""
    stored: Sequence[int]
    """The level of all stored ads. Those that have only just left the archive still count."""
    drawn: Sequence[int]
    """`regular`, with the running ads that skip days counted up to the check."""
    running: Sequence[int] = _NONE
    """The count. A removed ad is in it before the day of the check that missed the ad."""
    unlisted: Sequence[int] = _NONE
    """The level of the ads that have left the archive, without rare ones."""
    unseen: Sequence[int] = _NONE
    """Removed ads that no longer count, but may have run on until a check missed them."""
    began: Sequence[int] = _NONE
    """`starts`, with the ads that have since left the archive."""
    ended: Sequence[int] = _NONE
    """Counted ads that were last shown on the day, for good or before a seen pause."""
    resumed: Sequence[int] = _NONE
    """Counted ads whose seen pause ended with the day before."""
    removed: Sequence[int] = _NONE
    """Running ads that the day's check no longer found."""

    @property
    def whole(self) -> Sequence[int]:
        """`regular`, with the ads that have since left the archive."""
        return list(map(add, self.regular, self.unlisted))


@dataclass(frozen=True, slots=True)
class Counts:
    """What one count of a domain's ads has found."""

    by_format: Mapping[AdFormat, Series]
    running: Mapping[AdFormat, int]
    running_ads: RunningAds | None = None
    """The ads behind `running`."""


def add_up(formats: Iterable[Series]) -> Series:
    """Return the series of several formats together."""
    empty = Series(*[_NONE] * len(Series._fields))
    alike = zip(empty, *formats, strict=True)
    return Series(*(list(map(sum, zip(*each, strict=True))) for each in alike))
