"""Count a domain's active, new and quiet ads, for pages, reports and the API.

A page says "40 active ads, 5 new, 2 gone quiet". Such counts refer to one day, usually that of the
last complete check. `AsOf` holds that day, and derives three cut-off days from it. For 31 May:

| An ad is   | if it was                                | Cut-off day                      |
| ---------- | ---------------------------------------- | -------------------------------- |
| new        | first shown after 24 May                 | `new_cutoff`, 7 days earlier     |
| active     | last shown after 1 May                   | `active_cutoff`, 30 days earlier |
| gone quiet | last shown after 24 April, but by 1 May  | `quiet_cutoff`, 37 days earlier  |

So last week's active ads, plus the new, minus those gone quiet, give today's active ads.

In a *takedown*, almost all running ads leave the archive early. Until they return, only ads shown
after the takedown are active or new. Ads taken down in their first week count as gone quiet
although they were not active a week earlier.

Counts change every night without new data, and scanning millions of ads takes seconds. So they are
summed from `ad_days`, which counts the ads that started and ended per day, format and advertiser. A
takedown leaves those counters alone, so nothing has to be undone when the ads return.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime, timedelta
from enum import StrEnum
from functools import cached_property
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.ad_volume.running import ListedAdsFilter, RunningAds
from ppcfetch.archive.ad import Ad, AdFormat
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECENT_PERIOD, archive_day, end_of, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql

MONTHS = 13
"""Monthly counts cover twelve whole months and the current one."""

ALL_ADVERTISERS = ""
"""The counters of all advertisers together are stored under this ID."""


class Shown(StrEnum):
    """A category of ads, by when they were shown."""

    RUNNING = "running"
    """Shown within three days and still in the archive; see `ppcfetch.ad_volume.running`."""
    ACTIVE = "active"
    NEW = "new"
    QUIET = "quiet"
    EARLIER = "earlier"
    """No longer active."""
    ALL = "all"


# The combinations of categories that one ad can have.
_EARLIER_CATEGORIES = (Shown.EARLIER, Shown.ALL)
_QUIET_CATEGORIES = (Shown.QUIET, *_EARLIER_CATEGORIES)
_ACTIVE_CATEGORIES = (Shown.ACTIVE, Shown.ALL)
_NEW_CATEGORIES = (Shown.NEW, *_ACTIVE_CATEGORIES)


@dataclass(frozen=True, slots=True)
class Figures:
    """The number of ads in each category, as of one day."""

    total: int = 0
    """All stored ads that had started by that day."""
    active: int = 0
    new: int = 0
    quiet: int = 0
    new_before_takedown: int = 0
    """Ads that would be new but for a takedown. Only `read_figures` sets this."""
    running: int = 0
    """Set only if `AsOf.running` was loaded."""

    @property
    def before(self) -> int:
        """How many ads were active a week earlier."""
        return self.active - self.new - self.new_before_takedown + self.quiet

    def of(self, shown: Shown) -> int:
        """Return the number of ads in a category."""
        counts = {
            Shown.RUNNING: self.running,
            Shown.ACTIVE: self.active,
            Shown.NEW: self.new,
            Shown.QUIET: self.quiet,
            Shown.EARLIER: self.total - self.active,
            Shown.ALL: self.total,
        }
        return counts[shown]

    def __add__(self, other: Figures) -> Figures:
        return Figures(
            total=self.total + other.total,
            active=self.active + other.active,
            new=self.new + other.new,
            quiet=self.quiet + other.quiet,
            new_before_takedown=self.new_before_takedown + other.new_before_takedown,
            running=self.running + other.running,
        )


@dataclass(frozen=True, slots=True)
class Bounds:
    """A filter on when ads were first and last shown. A bound of None excludes nothing."""

    first_after: datetime | None = None
    last_after: datetime | None = None
    last_until: datetime | None = None
    """Ads without a last date pass this bound."""
    listing: ListedAdsFilter | None = None
    """Excludes ads that have left the archive, or began after the running ads were counted."""


def new_ad_cutoff(checked_at: datetime) -> datetime:
    """Return the earliest `first_shown` with which an ad counts as new at a check."""
    return start_of(archive_day(checked_at) - RECENT_PERIOD + timedelta(days=1))


@dataclass(frozen=True)
class AsOf:
    """The day that counts refer to, and the cut-off days that follow from it.

    Three things apply the cut-offs, and must agree: `categories` classifies one loaded ad, `bounds`
    selects a category's ads from the database, and `recent_counts_sql` counts them.
    """

    day: date
    until: date = date.max
    """Ads that started later are ignored. The default includes those that a new check adds."""
    taken_down_on: date | None = None
    """The day of an ongoing takedown."""
    removed_on: date | None = None
    """The day of a takedown whose ads have not returned. Unlike `taken_down_on`, it stays set when
    the domain runs new ads. The cut-offs depend on this day."""
    running: RunningAds | None = field(default=None, compare=False)
    """Loaded by `ppcfetch.catalogue.running`; always None for a past day."""

    def __post_init__(self) -> None:
        # An ongoing takedown implies `removed_on`. The class is frozen, hence `__setattr__`.
        object.__setattr__(self, "removed_on", self.removed_on or self.taken_down_on)

    @classmethod
    def past(cls, day: date) -> AsOf:
        """Return the view from a past day, which ignores everything that has happened since."""
        return cls(day, until=day)

    @cached_property
    def new_cutoff(self) -> date:
        """The cut-off for new ads, which were first shown after this day."""
        return max(self.day - RECENT_PERIOD, self.removed_on or date.min)

    @cached_property
    def active_cutoff(self) -> date:
        """The cut-off for active ads, which were last shown after this day."""
        return max(self.day - ACTIVE_PERIOD, self.removed_on or date.min)

    @cached_property
    def quiet_cutoff(self) -> date:
        """Ads have gone quiet if last shown after this day, but not after `active_cutoff`."""
        week_ago = self.day - RECENT_PERIOD
        # Ads that were taken down count as gone quiet for only a week.
        if self.removed_on and self.removed_on <= week_ago:
            return max(week_ago - ACTIVE_PERIOD, self.removed_on)
        return week_ago - ACTIVE_PERIOD

    def has_ended(self, last_shown: datetime | None) -> bool:
        """Return whether an ad was last shown too long ago to be running, or was taken down."""
        last_day = archive_day(last_shown) if last_shown else date.min
        was_taken_down = last_day <= (self.removed_on or date.min)
        return last_day < self.day - ARCHIVE_LAG or was_taken_down

    def categories(self, ad: Ad) -> Sequence[Shown]:
        """Return all categories that an ad belongs to, except `RUNNING` (see `is_running`)."""
        # An unknown date counts as long ago.
        first_day = archive_day(ad.first_shown) if ad.first_shown else date.min
        last_day = archive_day(ad.last_shown) if ad.last_shown else date.min
        if first_day > self.until:
            return ()
        if last_day <= self.quiet_cutoff:
            return _EARLIER_CATEGORIES
        if last_day <= self.active_cutoff:
            return _QUIET_CATEGORIES
        if first_day > self.new_cutoff:
            return _NEW_CATEGORIES
        return _ACTIVE_CATEGORIES

    def is_running(self, ad: Ad, last_check_id: int) -> bool:
        """Return whether an ad is running. `last_check_id` is the last check that found it."""
        running = self.running
        if running is None or ad.last_shown is None or ad.last_shown < running.since:
            return False
        # The archive must also still have listed the ad when the running ads were counted.
        return running.listing.has(ad, last_check_id)

    def bounds(self, shown: Shown) -> Bounds:
        """Return the date filter that selects a category's ads, consistently with `categories`."""
        match shown:
            case Shown.RUNNING:
                running = self.running or RunningAds(start_of(self.day - ARCHIVE_LAG))
                just_before = running.since - timedelta.resolution  # `last_after` is exclusive.
                return Bounds(last_after=just_before, listing=running.listing)
            case Shown.NEW:
                return Bounds(first_after=end_of(self.new_cutoff))
            case Shown.ACTIVE:
                return Bounds(last_after=end_of(self.active_cutoff))
            case Shown.QUIET:
                return Bounds(
                    last_after=end_of(self.quiet_cutoff), last_until=end_of(self.active_cutoff)
                )
            case Shown.EARLIER:
                return Bounds(last_until=end_of(self.active_cutoff))
            case Shown.ALL:
                return Bounds()

    def is_new(self, first_shown: datetime | None) -> bool:
        """Return whether an ad that was first shown at this time counts as new."""
        return first_shown is not None and archive_day(first_shown) > self.new_cutoff


@dataclass(frozen=True, slots=True)
class Cutoffs:
    """The cut-off days of an `AsOf`. Each is a date, or SQL that gives one."""

    until: date | Template
    new_cutoff: date | Template
    active_cutoff: date | Template
    quiet_cutoff: date | Template


def total_ads_sql(until: date) -> Template:
    """Return SQL for `Figures.total`. It needs the `ad_days` rows of all days."""
    return t"coalesce(sum(started) FILTER (WHERE day <= {until}), 0)"


def recent_counts_sql(cutoffs: AsOf | Cutoffs) -> Template:
    """Return SQL for the active, new and quiet counts. It needs only recent rows of `ad_days`."""
    until, new_cutoff = cutoffs.until, cutoffs.new_cutoff
    active_cutoff, quiet_cutoff = cutoffs.active_cutoff, cutoffs.quiet_cutoff
    shown_lately = t"coalesce(sum(ended) FILTER (WHERE day > {active_cutoff}), 0)"
    # Ads that started after `until` are ignored. All of them are among those shown lately.
    started_later = t"coalesce(sum(started) FILTER (WHERE day > {until}), 0)"
    new = t"coalesce(sum(started) FILTER (WHERE day > {new_cutoff} AND day <= {until}), 0)"
    gone_quiet = t"""
        coalesce(sum(ended) FILTER (WHERE day > {quiet_cutoff} AND day <= {active_cutoff}), 0)
    """
    return t"""
        CAST({shown_lately} - {started_later} AS bigint) AS active,
        CAST({new} AS bigint) AS new,
        CAST({gone_quiet} AS bigint) AS quiet
    """


def read_as_of(connection: Connection, domain: DomainName) -> AsOf:
    """Return the `AsOf` of a domain's last complete check, or of today if there is none."""
    select_days = t"""
        SELECT coalesce(
                (SELECT checked_at FROM domains WHERE domain = {domain.name}), clock_timestamp()
            ) AS checked_at,
            (SELECT max(day) FROM takedowns WHERE domain = {domain.name}) AS taken_down_on,
            (SELECT max(day) FROM removals WHERE domain = {domain.name}) AS removed_on
    """
    row = run_sql(connection, select_days, plan_once=True).one()
    day = archive_day(row.checked_at)
    return AsOf(day, taken_down_on=row.taken_down_on, removed_on=row.removed_on)


def read_figures(
    connection: Connection, domain: DomainName, as_of: AsOf, advertiser_id: str = ALL_ADVERTISERS
) -> Mapping[AdFormat, Figures]:
    """Return the figures of a domain, or of one of its advertisers, by format."""
    week_ago, new_cutoff = as_of.day - RECENT_PERIOD, as_of.new_cutoff
    count_by_format = t"""
        SELECT format, CAST({total_ads_sql(as_of.until)} AS bigint) AS total,
            {recent_counts_sql(as_of)},
            -- These two days differ only after a takedown within the last week.
            CAST(
                coalesce(sum(started) FILTER (WHERE day > {week_ago} AND day <= {new_cutoff}), 0)
            AS bigint) AS new_before_takedown
        FROM ad_days
        WHERE domain = {domain.name} AND advertiser_id = {advertiser_id}
        GROUP BY format ORDER BY format
    """
    by_format: dict[AdFormat, Figures] = {}
    for row in run_sql(connection, count_by_format):
        ad_format = FORMATS_BY_CODE.get(row.format, AdFormat.UNKNOWN)
        figures = Figures(
            total=row.total,
            active=row.active,
            new=row.new,
            quiet=row.quiet,
            new_before_takedown=row.new_before_takedown,
        )
        by_format[ad_format] = by_format.get(ad_format, Figures()) + figures
    if as_of.running is None:
        return by_format

    if advertiser_id == ALL_ADVERTISERS:
        running_by_format = as_of.running.by_format
    else:
        running_by_format = as_of.running.ads.get(advertiser_id, {})
    return {
        ad_format: replace(figures, running=running_by_format.get(ad_format, 0))
        for ad_format, figures in by_format.items()
    }


def read_months(connection: Connection, domain: DomainName, as_of: AsOf) -> Mapping[date, int]:
    """Count the ads first shown in each recent month, keyed by the month's first day."""
    months = [as_of.day.replace(day=1)]
    while len(months) < MONTHS:
        end_of_previous_month = months[-1] - timedelta(days=1)
        months.append(end_of_previous_month.replace(day=1))
    count_by_month = t"""
        SELECT CAST(date_trunc('month', day) AS date) AS month, CAST(sum(started) AS bigint) AS ads
        FROM ad_days
        WHERE domain = {domain.name} AND advertiser_id = {ALL_ADVERTISERS:literal}
            AND day BETWEEN {months[-1]} AND {as_of.until}
        GROUP BY 1
    """
    ads_by_month = {row.month: row.ads for row in run_sql(connection, count_by_month)}
    return {month: ads_by_month.get(month, 0) for month in reversed(months)}
