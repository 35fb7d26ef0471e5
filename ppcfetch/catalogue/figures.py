"""Numbers of ads by day, for a domain of any size: they are read from counters, not from ads.

All of them are about one day, usually that of the last complete check. An ad is *active* if it was
shown within the 30 days before, *new* if it was first shown within the last 7, and *gone quiet* if
it stopped being active within the last 7. So these numbers always add up. Until the ads of a
takedown return, only ads shown after it are active or new. Those that it ended in their first week
have gone quiet without having been active a week earlier.

Figures change every night without new data, and counting millions of rows takes seconds. `ad_days`
turns them into short sums, but only by day, format and advertiser. A takedown changes no counter,
so nothing has to be undone when ads return.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime, timedelta
from enum import StrEnum
from functools import cached_property

from sqlalchemy import Connection, text

from ppcfetch.activity.running import Listing, RunningAds
from ppcfetch.archive.ad import Ad, AdFormat
from ppcfetch.archive.ad_codes import FORMATS
from ppcfetch.days import ACTIVE as ACTIVE  # noqa: PLC0414 - also imported from here
from ppcfetch.days import LAG, archive_day, start_of
from ppcfetch.days import RECENT as RECENT  # noqa: PLC0414 - also imported from here
from ppcfetch.days import end_of as end_of  # noqa: PLC0414 - also imported from here
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once

MONTHS = 13
"""Twelve whole months and the current one."""

ALL_ADVERTISERS = ""
"""The counters of all advertisers together are stored under this ID."""

# Every ad that was first shown later was also last shown later.
HELD = "coalesce(sum(started) FILTER (WHERE day <= :until), 0)"
"""From all rows of `ad_days`."""
SUMS = """
CAST(coalesce(sum(ended) FILTER (WHERE day > :quiet), 0)
    - coalesce(sum(started) FILTER (WHERE day > :until), 0) AS bigint) AS active,
CAST(coalesce(sum(started) FILTER (WHERE day > :recent AND day <= :until), 0) AS bigint) AS new,
CAST(coalesce(sum(ended) FILTER (WHERE day > :quieter AND day <= :quiet), 0) AS bigint) AS quiet
"""
"""The other fields of `Figures`, from the rows of recent days."""

_FIGURES = text(f"""
SELECT format, CAST({HELD} AS bigint) AS held, {SUMS}, CAST(
    coalesce(sum(started) FILTER (WHERE day > :week_ago AND day <= :recent), 0) AS bigint
) AS new_before_takedown
FROM ad_days
WHERE domain = :domain AND advertiser_id = :advertiser
GROUP BY format ORDER BY format
""")  # noqa: S608 -- our own names

_CHECKED = planned_once("""
SELECT coalesce((SELECT checked_at FROM domains WHERE domain = :domain), clock_timestamp()) AS at,
    (SELECT max(day) FROM takedowns WHERE domain = :domain) AS taken_down_on,
    (SELECT max(day) FROM removals WHERE domain = :domain) AS removed_on
""")

_MONTHS = text("""
SELECT CAST(date_trunc('month', day) AS date) AS month, CAST(sum(started) AS bigint) AS ads
FROM ad_days
WHERE domain = :domain AND advertiser_id = '' AND day BETWEEN :first AND :until
GROUP BY 1
""")

_READ_BACK_TO = text("""
SELECT min(day) FROM ad_days
WHERE domain = :domain AND advertiser_id = '' AND ended > 0 AND day > '-infinity'
""")


class Shown(StrEnum):
    """Ads by when they were shown."""

    RUNNING = "running"
    """Those behind the domain's count: see `ppcfetch.activity.running`."""
    ACTIVE = "active"
    NEW = "new"
    QUIET = "quiet"
    EARLIER = "earlier"
    """No longer active."""
    ALL = "all"


@dataclass(frozen=True, slots=True)
class Figures:
    """How many ads there were on a day."""

    held: int = 0
    """First shown until then."""
    active: int = 0
    new: int = 0
    quiet: int = 0
    new_before_takedown: int = 0
    """First shown within the last week, but not after a takedown. Only `read_figures` has it."""
    running: int = 0
    """Known only on a day that has `AsOf.running`."""

    @property
    def before(self) -> int:
        """How many were active a week earlier."""
        return self.active - self.new - self.new_before_takedown + self.quiet

    def of(self, shown: Shown) -> int:
        """Return how many ads there were of a kind."""
        counts = {
            Shown.RUNNING: self.running,
            Shown.ACTIVE: self.active,
            Shown.NEW: self.new,
            Shown.QUIET: self.quiet,
            Shown.EARLIER: self.held - self.active,
            Shown.ALL: self.held,
        }
        return counts[shown]

    def __add__(self, other: "Figures") -> "Figures":
        return Figures(
            self.held + other.held,
            self.active + other.active,
            self.new + other.new,
            self.quiet + other.quiet,
            self.new_before_takedown + other.new_before_takedown,
            self.running + other.running,
        )


@dataclass(frozen=True, slots=True)
class Bounds:
    """When ads were shown; a bound that is not set excludes none."""

    first_after: datetime | None = None
    last_after: datetime | None = None
    last_until: datetime | None = None
    """Ads without a date count as earlier."""
    listing: Listing | None = None
    """Leaves out the ads that have left the archive, or began after the count."""


def new_from(checked_at: datetime) -> datetime:
    """Return when an ad must have been first shown at the earliest to be new at a check."""
    return start_of(archive_day(checked_at) - RECENT + timedelta(days=1))


@dataclass(frozen=True)
class AsOf:
    """The day that numbers are about, and the last one that counts at all."""

    day: date
    until: date = date.max
    """Later for the last check than `day`, since ads may be found while a new check runs."""
    taken_down_on: date | None = None
    """The day of a takedown that still lasts."""
    removed_on: date | None = None
    """The day of a takedown whose ads are still gone, even if new ads have ended it."""
    running: RunningAds | None = field(default=None, compare=False)
    """None in the past, and unless `ppcfetch.catalogue.running` has read them."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "removed_on", self.removed_on or self.taken_down_on)

    @classmethod
    def past(cls, day: date) -> "AsOf":
        """Return a day in the past, as if nothing had happened since."""
        return cls(day, day)

    @cached_property
    def recent(self) -> date:
        """Ads that were first shown later are new."""
        return max(self.day - RECENT, self.removed_on or date.min)

    @cached_property
    def quiet(self) -> date:
        """Ads that were last shown later are active."""
        return max(self.day - ACTIVE, self.removed_on or date.min)

    @cached_property
    def quieter(self) -> date:
        """Ads that were last shown between this day and the one before have gone quiet."""
        week_ago = self.day - RECENT
        if self.removed_on and self.removed_on <= week_ago:
            return max(week_ago - ACTIVE, self.removed_on)
        return week_ago - ACTIVE

    def has_ended(self, last_shown: datetime | None) -> bool:
        """Return whether an ad is not among the running ones, or was taken down."""
        day = archive_day(last_shown) if last_shown else date.min
        return day < self.day - LAG or day <= (self.removed_on or date.min)

    def kinds(self, ad: Ad) -> Sequence[Shown]:
        """Return among which ads an ad is counted."""
        first = archive_day(ad.first_shown) if ad.first_shown else None
        last = archive_day(ad.last_shown) if ad.last_shown else date.min
        if first is not None and first > self.until:
            return ()
        if last <= self.quieter:
            return _EARLIER
        if last <= self.quiet:
            return _QUIET
        return _NEW if first is not None and first > self.recent else _ACTIVE

    def is_running(self, ad: Ad, last_fetch_id: int) -> bool:
        """Return whether an ad is among the running ones, given the last check that found it."""
        running, last = self.running, ad.last_shown
        if running is None or last is None or last < running.since:
            return False
        return running.listing.has(ad, last_fetch_id)

    def bounds(self, shown: Shown) -> Bounds:
        """Return when the ads were shown that are counted as something, as `kinds` says."""
        match shown:
            case Shown.RUNNING:
                running = self.running or RunningAds(start_of(self.day - LAG))
                return Bounds(
                    last_after=running.since - timedelta.resolution, listing=running.listing
                )
            case Shown.NEW:
                return Bounds(first_after=end_of(self.recent))
            case Shown.ACTIVE:
                return Bounds(last_after=end_of(self.quiet))
            case Shown.QUIET:
                return Bounds(last_after=end_of(self.quieter), last_until=end_of(self.quiet))
            case Shown.EARLIER:
                return Bounds(last_until=end_of(self.quiet))
            case Shown.ALL:
                return Bounds()

    def is_new(self, first_shown: datetime | None) -> bool:
        """Return whether ads are new of which the first was shown then."""
        return first_shown is not None and archive_day(first_shown) > self.recent

    @property
    def values(self) -> dict[str, date]:
        """What `SUMS` compares days with."""
        names = ("until", "recent", "quiet", "quieter")
        return {name: getattr(self, name) for name in names}


_EARLIER = (Shown.EARLIER, Shown.ALL)
_QUIET = (Shown.QUIET, *_EARLIER)
_ACTIVE = (Shown.ACTIVE, Shown.ALL)
_NEW = (Shown.NEW, *_ACTIVE)


def read_as_of(connection: Connection, domain: DomainName) -> AsOf:
    """Return the day that a domain's numbers are about: that of its last complete check."""
    checked = connection.execute(_CHECKED, {"domain": domain.name}).one()
    return AsOf(
        archive_day(checked.at), taken_down_on=checked.taken_down_on, removed_on=checked.removed_on
    )


def read_figures(
    connection: Connection, domain: DomainName, as_of: AsOf, advertiser_id: str = ALL_ADVERTISERS
) -> Mapping[AdFormat, Figures]:
    """Return the figures of a domain, or of one of its advertisers, by format."""
    values = {"domain": domain.name, "advertiser": advertiser_id, **as_of.values}
    values["week_ago"] = as_of.day - RECENT
    found: dict[AdFormat, Figures] = {}
    for row in connection.execute(_FIGURES, values):
        ad_format = FORMATS.get(row.format, AdFormat.UNKNOWN)
        figures = Figures(row.held, row.active, row.new, row.quiet, row.new_before_takedown)
        found[ad_format] = found.get(ad_format, Figures()) + figures
    if as_of.running is None:
        return found
    all_ads = as_of.running
    running = all_ads.ads.get(advertiser_id, {}) if advertiser_id else all_ads.by_format
    return {name: replace(one, running=running.get(name, 0)) for name, one in found.items()}


def read_months(connection: Connection, domain: DomainName, as_of: AsOf) -> Mapping[date, int]:
    """Return how many ads were first shown in each of the last months, by its first day."""
    months = [as_of.day.replace(day=1)]
    while len(months) < MONTHS:
        months.append((months[-1] - timedelta(days=1)).replace(day=1))
    values = {"domain": domain.name, "first": months[-1], "until": as_of.until}
    counted = {row.month: row.ads for row in connection.execute(_MONTHS, values)}
    return {month: counted.get(month, 0) for month in reversed(months)}


def read_back_to(connection: Connection, domain: DomainName) -> date | None:
    """Return the earliest day on which a stored ad was last shown, None without any.

    The archive lists the most recently shown ads first. So while a domain is read for the first
    time, everything that was last shown after this day is stored.
    """
    found: date | None = connection.scalar(_READ_BACK_TO, {"domain": domain.name})
    return found
