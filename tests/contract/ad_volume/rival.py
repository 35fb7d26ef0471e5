"""A domain whose ads are planned ahead, and listed as the archive would on the day of a check."""

from dataclasses import dataclass
from datetime import timedelta
from itertools import count

from ppcfetch.ad_volume.comparison import compare
from ppcfetch.ad_volume.store import read_activity
from ppcfetch.archive.ad import AdFormat
from ppcfetch.events.activity import count_queued
from ppcfetch.events.kinds import VOLUME_CHANGE_KINDS
from ppcfetch.news.grouping.ranking import merge
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events
from ppcfetch.news.sentences.descriptions import describe
from tests.contract.events.events_rig import SHOES, Shop


@dataclass
class Planned:
    number: int
    days: list[int]
    by: str
    name: str
    ad_format: AdFormat


def days(first, last=0):
    return list(range(first, last + 1))


class Rival(Shop):
    """Days are numbered as for `Shop`: 0 is today."""

    def __init__(self, engine):
        super().__init__(engine)
        self._planned, self._numbers = [], count(1)

    def runs(self, ads, shown, ad_format=AdFormat.TEXT, *, by="AR01", name="Shoes Ltd"):
        """Plan some ads that are shown on these days; return their numbers."""
        added = [Planned(next(self._numbers), shown, by, name, ad_format) for _ in range(ads)]
        self._planned += added
        return [one.number for one in added]

    def listed_on(self, day, without=()):
        return [
            self.ad(
                one.number,
                shown[0],
                shown[-1],
                one.by,
                advertiser_name=one.name,
                format=one.ad_format,
                days_shown=len(shown),
            )
            for one in self._planned
            if one.number not in without and (shown := [at for at in one.days if at <= day])
        ]

    def checked(self, *on, without=()):
        """Check the domain on each of these days; return its activity."""
        for day in on:
            self.check(day, *self.listed_on(day, without))
            count_queued(self.engine, timedelta(days=1))
        return self.activity()

    def activity(self):
        with self.engine.connect() as connection:
            return read_activity(connection, [SHOES]).get(SHOES)

    def day(self, number):
        return self.at(number).date()

    def compared(self, first=-30, last=0):
        """Compare a period with the one before it, as the pages do."""
        return compare(self.activity(), self.day(first), self.day(last))

    def volume_changes(self):
        """Return the kind, day, ads and news flag of each volume change since the last call."""
        return self.events(columns="kind, day, ads, is_news", where="act IS NOT NULL")

    def rows(self, kinds):
        """Return the rows that a visitor reads, ranked."""
        with self.engine.connect() as connection:
            events = read_events(connection, [SHOES], EventFilter(), kinds=kinds)
            return with_details(connection, merge(events))

    def lines(self, kinds=VOLUME_CHANGE_KINDS):
        """Return those rows in words, the earliest first."""
        return [describe(one) for one in sorted(self.rows(kinds), key=lambda one: one.day)]

    def date(self, number, *, with_year=False):
        """Return a day as a sentence has it."""
        day = self.day(number)
        return f"{day.day} {day:%B}" + f" {day.year}" * (with_year or day.year != self.day(0).year)
