"""Decide in which of a reader's periods an event was found, so that she is told of it only once.

An analyst in Sydney sends last week's table on Monday at 10:00, when it is still Sunday in the
archive's Pacific time. What a check finds an hour later must be in her next table. So a period's
days begin and end in the reader's time zone here, although the ads' own days stay Pacific.

What a domain's first check finds has missed no earlier table. It belongs to the period of its own
date instead.
"""

from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from string.templatelib import Template
from zoneinfo import ZoneInfo

from sqlalchemy import Connection

from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.infrastructure.database.sql import join_sql
from ppcfetch.infrastructure.database.user_zone import read_time_zone
from ppcfetch.news_kinds import Kind

_DAY = timedelta(days=1)

_IS_FROM_FIRST_CHECK_SQL = t"""EXISTS (
    SELECT FROM events began
    WHERE began.domain = events.domain AND began.kind = {Kind.TRACKING_BEGAN:literal}
        AND began.advertiser_id IS NULL
        -- If the first check's ads were counted late, their past is stored under a later check.
        AND (events.fetch_id <= began.fetch_id OR (NOT events.is_news AND events.day <= began.day))
)"""


@dataclass(frozen=True, slots=True)
class FoundPeriod:
    """A range of a reader's days, both ends included."""

    first: date
    last: date
    zone: ZoneInfo

    @classmethod
    def of_user(cls, connection: Connection, user_id: int, first: date, last: date) -> FoundPeriod:
        """Return the days in the time zone that a user has chosen."""
        return cls(first, last, read_time_zone(connection, user_id))

    @property
    def start(self) -> datetime:
        """The first moment."""
        return datetime.combine(self.first, time.min, self.zone)

    @property
    def end(self) -> datetime:
        """The first moment after the period."""
        return datetime.combine(self.last + _DAY, time.min, self.zone)

    @property
    def has_event_sql(self) -> Template:
        """The condition that a row of `events` belongs to the period."""
        own_date = t"""CASE
            -- The end of a phrase is stored under a later day, but counts on its last showing.
            WHEN move IS NOT NULL THEN coalesce(away_since, day)
            -- A fall is stored under the last day with the ads, but counts on the first without.
            WHEN kind IN ({join_sql(t", ", sorted(FALL_KINDS))}) THEN day + 1
            ELSE day
        END"""
        return t"""(
            (
                is_news AND known_at >= {self.start} AND known_at < {self.end}
                AND NOT {_IS_FROM_FIRST_CHECK_SQL}
            ) OR (
                day BETWEEN {self.first - _DAY} AND {self.last + ACTIVE_PERIOD}  -- For the index.
                AND {own_date} BETWEEN {self.first} AND {self.last}
                AND NOT is_superseded
                AND {_IS_FROM_FIRST_CHECK_SQL}
            )
        )"""
