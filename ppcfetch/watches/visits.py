"""Store how far each user has read the news in the inbox, and the secret of the user's feed.

Each news event has a serial number, its *position*. Viewing the inbox marks nothing as read.
"""

from dataclasses import dataclass
from datetime import datetime
from uuid import UUID

from sqlalchemy import Connection, Engine

from ppcfetch.days import RECENT_PERIOD
from ppcfetch.errors import Unavailable
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class Visit:
    """A user's progress in reading the news."""

    before: datetime | None = None
    """When they last marked the news as read, else a week before their first visit."""
    feed: UUID | None = None
    """The secret in the URL of their feed; None before the first visit."""
    seen_position: int | None = None
    """The position up to which they have marked the news as read; None if they never have."""


def renew_feed_secret(connection: Connection, user_id: int) -> bool:
    """Give a user's feed a new secret in the caller's transaction. Return whether it had one."""
    renew = t"UPDATE visits SET feed = gen_random_uuid() WHERE user_id = {user_id}"
    return bool(run_sql(connection, renew).rowcount)


def count_feeds(connection: Connection) -> int:
    """Return the number of users who have a feed."""
    count: int = run_sql(connection, t"SELECT count(*) FROM visits").scalar_one()
    return count


class Visits:
    """Stores users' inbox visits. The `reading` engine may be read-only."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def note(self, user_id: int) -> Visit:
        """Record a visit and return the user's progress. If writing is unavailable, only read."""
        # The first visit shows the past week. Later visits keep that start time.
        week = t"CAST({RECENT_PERIOD} AS interval)"
        record_visit = t"""
            INSERT INTO visits (user_id, began_at, last_at, before)
            VALUES ({user_id}, clock_timestamp(), clock_timestamp(), clock_timestamp() - {week})
            ON CONFLICT (user_id) DO UPDATE
            SET before = coalesce(visits.before, visits.began_at - {week}),
                last_at = excluded.last_at
            RETURNING before, feed, seen_position
        """
        try:
            with translate_db_errors(), self._writing.begin() as connection:
                row = run_sql(connection, record_visit).one()
        except Unavailable:
            return self.read(user_id)
        return Visit(*row)

    def read(self, user_id: int) -> Visit:
        """Return a user's progress without recording a visit."""
        visit = t"SELECT before, feed, seen_position FROM visits WHERE user_id = {user_id}"
        with translate_db_errors(), self._reading.begin() as connection:
            row = run_sql(connection, visit).one_or_none()
        return Visit(*row) if row else Visit()

    def mark_read(self, user_id: int, position: int) -> None:
        """Mark a user's news as read up to a position."""
        # The position never moves back (a form in an old tab), nor beyond the newest event.
        mark_read = t"""
            INSERT INTO visits (user_id, before, seen_position)
            VALUES ({user_id}, clock_timestamp(), least({position}, last_position()))
            ON CONFLICT (user_id) DO UPDATE
            SET before = excluded.before, seen_position = excluded.seen_position
            WHERE excluded.seen_position > coalesce(visits.seen_position, -1)
        """
        with translate_db_errors(), self._writing.begin() as connection:
            run_sql(connection, mark_read)

    def renew_feed(self, user_id: int) -> None:
        """Give a user's feed a new secret, which invalidates the old URL."""
        with translate_db_errors(), self._writing.begin() as connection:
            renew_feed_secret(connection, user_id)

    def owner_of(self, feed: UUID) -> int | None:
        """Return the ID of the user with this feed secret; None if unknown or disabled."""
        owner = t"""
            SELECT user_id FROM visits
            JOIN users ON users.id = visits.user_id
            WHERE visits.feed = {feed} AND users.disabled_at IS NULL
        """
        with translate_db_errors(), self._reading.begin() as connection:
            user_id: int | None = run_sql(connection, owner).scalar()
        return user_id
