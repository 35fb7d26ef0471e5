"""Data types and date rules for volume changes: big changes in a domain's number of running ads.

A volume change is a launch, a new format, a return, or a *fall* (a cutback or a stop). It has
several dates. Suppose that Oak's last ad was shown on 10 May. The stop's *day* is then 10 May, and
it is *effective* from 11 May. Google's archive lists some ads late, so the stop is only
*established* (certain) two weeks later, on 24 May.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, timedelta
from typing import NamedTuple

from ppcfetch.ad_volume.counts import TODAY_INDEX
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, LAG_DAYS, MAX_NEWS_DAYS
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind

FALL_KINDS = frozenset({Kind.ADS_CUT_BACK, Kind.ADS_STOPPED})
"""The kinds of volume change in which ads ended. In all other kinds, ads began."""


class Contribution(NamedTuple):
    """One advertiser's contribution to a volume change, as a number of ads."""

    advertiser_id: str
    ads: int
    is_owners: bool
    """Whether the account seems to advertise for the domain's owner, ignoring users' verdicts."""


@dataclass(frozen=True, slots=True)
class VolumeChange:
    """The figures of a volume change, stored as JSON in its event."""

    before: int
    """The running ads on the day before the first new ads, or on the last day before a fall."""
    after: int
    """The running ads afterwards. Ended ads count for three more days, so this is the count on the
    fourth day after the change, or at the last check if that is earlier."""
    started: Mapping[AdFormat, int] = field(default_factory=dict, hash=False)
    """The number of new ads, by format."""
    days: int = 1
    """Over how many days, from the event's day on, the ads started (or, in a cutback, ended)."""
    absent_days: int = 0
    """The days without any ad before a return; for a new format, the minimum days without it."""
    established_after: int = 0
    """The days from the event's day until it was certain."""
    shares: Sequence[Contribution] = ()
    """The contributions of the advertisers with the most ads in the volume change."""
    new_formats: Sequence[AdFormat] = ()
    """For a new format, which formats in `started` are new. Empty if all of them are."""

    def is_of_new_ads(self, ads: int) -> bool:
        """Return whether most of the change's `ads` are new. A return may just resume old ads."""
        return 2 * sum(self.started.values()) > ads


class DatedVolumeChange(NamedTuple):
    """A volume change with its kind and day."""

    kind: Kind
    day: int
    """The first day of the new ads, or the last before a fall, as an index into `counts.Series`."""
    change: VolumeChange

    @property
    def age_days(self) -> int:
        """How many days before the check it happened."""
        return TODAY_INDEX - self.day

    @property
    def ads(self) -> int:
        """How many ads began, ended or came back."""
        if self.kind in FALL_KINDS or self.kind is Kind.ADS_RESUMED:
            return abs(self.change.after - self.change.before)
        return sum(self.change.started.values())


def volume_change_dates(kind: Kind, day: date, change: VolumeChange) -> tuple[date, date]:
    """Return the first and last day on which a change's ads began, or those of a fall ended."""
    last_day = day + timedelta(days=change.days - 1)
    if kind in FALL_KINDS:
        # The ads that counted on `day` include those last shown up to three days earlier.
        return day - timedelta(days=LAG_DAYS), last_day
    return day, last_day


def established_on(kind: Kind, day: date, change: VolumeChange) -> date:
    """Return the day on which a volume change became certain.

    If it was detected months late, return the earliest day on which it could have been.
    """
    if change.established_after <= MAX_NEWS_DAYS:
        return day + timedelta(days=change.established_after)

    last_day = day + timedelta(days=change.days - 1)
    if kind in FALL_KINDS:
        return last_day + timedelta(days=CONFIRM_DAYS)
    return last_day + timedelta(days=LAG_DAYS)


def effective_date(kind: Kind, day: date) -> date:
    """Return the first day with a change's new ads, or the first day without the ads of a fall."""
    if kind in FALL_KINDS:
        return day + timedelta(days=1)
    return day


def lead_day(kind: Kind, day: date, change: VolumeChange, tracked_from: date) -> date:
    """Return the day that decides which period's report may begin with this volume change.

    That is the day on which it was established, since earlier reports were sent without it. A
    change from before tracking began has missed no report, and keeps its own date.
    """
    effective_day = effective_date(kind, day)
    if effective_day < tracked_from:
        return effective_day
    return max(effective_day, established_on(kind, day, change))
