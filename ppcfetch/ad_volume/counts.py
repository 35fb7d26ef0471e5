"""A year of daily figures about a domain's ads, as built by `counting` and read by `rules`.

A day's *level* is the number of ads whose first and last showing enclose that day, except ads seen
to be paused. A day's *count*, which users see, adds the ads of the three days before. A *listed* ad
is still in Google's archive. A *rare* ad was shown on under a third of the days of its lifetime.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from operator import add
from typing import NamedTuple

from ppcfetch.ad_volume.running import RunningAds
from ppcfetch.ad_volume.thresholds import HORIZON
from ppcfetch.archive.ad import AdFormat

TODAY_INDEX = HORIZON
"""The index of the day of the check in every series. Index 0 is a year earlier."""
_ZEROS = (0,) * (TODAY_INDEX + 1)


class Series(NamedTuple):
    """The daily figures for one ad format, or for all formats together."""

    listed_starts: Sequence[int]
    """Listed ads that were first shown on the day."""
    regular_level: Sequence[int]
    """The level of the listed ads that are not rare."""
    listed_level: Sequence[int]
    """The level of all listed ads."""
    stored_level: Sequence[int]
    """The level of all stored ads. Those that have only just left the archive still count."""
    regular_and_running_level: Sequence[int]
    """`regular_level`, with the running ads that skip days counted up to the check."""
    running_count: Sequence[int] = _ZEROS
    """The count. It includes a removed ad only before the day of the check that missed the ad."""
    removed_level: Sequence[int] = _ZEROS
    """The level of the ads that have left the archive, without rare ones."""
    maybe_running: Sequence[int] = _ZEROS
    """Removed ads that no longer count, but may have run on until a check missed them."""
    all_starts: Sequence[int] = _ZEROS
    """`listed_starts`, with the ads that have since left the archive."""
    ended: Sequence[int] = _ZEROS
    """Counted ads that were last shown on the day, permanently or before an observed pause."""
    resumed: Sequence[int] = _ZEROS
    """Counted ads that were shown again on the day, after an observed pause."""
    removed: Sequence[int] = _ZEROS
    """Running ads that the day's check no longer found."""
    came_and_went: Sequence[int] = _ZEROS
    """Ads that were both first and last shown in the week up to the day, as for a short sale."""

    @property
    def regular_and_removed_level(self) -> Sequence[int]:
        """`regular_level`, with the ads that have since left the archive."""
        return list(map(add, self.regular_level, self.removed_level))


@dataclass(frozen=True, slots=True)
class ActivityCounts:
    """A domain's daily series, and its `running` ads on the day of the check."""

    by_format: Mapping[AdFormat, Series]
    running: Mapping[AdFormat, int]
    running_ads: RunningAds | None = None
    """The ads behind `running`."""


def sum_series(formats: Iterable[Series]) -> Series:
    """Return the day-by-day sum of the series of several formats."""
    empty = Series(*[_ZEROS] * len(Series._fields))
    by_field = zip(empty, *formats, strict=True)
    return Series(*(list(map(sum, zip(*field_series, strict=True))) for field_series in by_field))
