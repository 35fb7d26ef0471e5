"""An act: a launch, a cutback, a stop, a return or a new format, with its numbers."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, timedelta
from typing import NamedTuple

from ppcfetch.activity.thresholds import MANY_ADS, RUNNING, SETTLED, STALE
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind

FALLS = frozenset({Kind.ADS_CUT_BACK, Kind.ADS_STOPPED})
"""The acts that are about ads which ended. The others are about ads which began."""


class Share(NamedTuple):
    """One advertiser's part in an act."""

    advertiser_id: str
    ads: int
    is_owners: bool
    """Whether the evidence says that it advertises for the domain's owner."""


@dataclass(frozen=True, slots=True)
class Act:
    """What the event of an act stores beside its kind and day."""

    before: int
    """The count on the day before its first new ads, or on the day of a fall."""
    after: int
    """The count once the ads that ended with it no longer count, or at the last check."""
    started: Mapping[AdFormat, int] = field(default_factory=dict, hash=False)
    """The ads that it has started."""
    days: int = 1
    """Over how many days, from the event's day on, those ads started, or a cutback's ended."""
    absent_days: int = 0
    """How long there had been no ad before a return, or at least none of a new format."""
    established_after: int = 0
    """The days from the event's day until it was certain."""
    shares: Sequence[Share] = ()
    """Of the advertisers with the most of its ads."""
    new_formats: Sequence[AdFormat] = ()
    """The new ones among the formats of `started`, if those are not all."""

    @property
    def size(self) -> float:
        """A factor from 1 to 3 for ranking, by the share of the running ads that came or went."""
        return 1 + 2 * abs(self.after - self.before) / max(self.before, self.after, MANY_ADS)

    def is_of_new_ads(self, ads: int) -> bool:
        """Return whether most of the act's ads are new ones. A return may only resume old ones."""
        return 2 * sum(self.started.values()) > ads


class DatedAct(NamedTuple):
    """An act on a day of a series: the first day of new ads, or the last day before a fall."""

    kind: Kind
    day: int
    act: Act

    @property
    def ads(self) -> int:
        """How many ads began, ended or came back."""
        act = self.act
        if self.kind in FALLS or self.kind is Kind.ADS_RESUMED:
            return abs(act.after - act.before)
        return sum(act.started.values())


def days_of_ads(kind: Kind, day: date, act: Act) -> tuple[date, date]:
    """Return the first and last day on which an act's ads began, or those of a fall ended."""
    if kind in FALLS:
        return day - timedelta(days=RUNNING), day + timedelta(days=act.days - 1)
    return day, day + timedelta(days=act.days - 1)


def established_on(kind: Kind, day: date, act: Act) -> date:
    """Return when an act became certain. If it was found months late, when it could have."""
    wait = act.established_after
    if wait > STALE:
        wait = act.days - 1 + (SETTLED if kind in FALLS else RUNNING)
    return day + timedelta(days=wait)


def dated_from(kind: Kind, day: date) -> date:
    """Return the first day with an act's new ads, or the first day without the ads of a fall."""
    return day + timedelta(days=kind in FALLS)


def lead_day(kind: Kind, day: date, act: Act, tracked_from: date) -> date:
    """Return the one day that a period must include for an act to lead its report.

    That is the day on which the act was established, since earlier reports were sent without it.
    An act from before tracking has missed no report, and keeps its own date.
    """
    dated = dated_from(kind, day)
    return dated if dated < tracked_from else max(dated, established_on(kind, day, act))
