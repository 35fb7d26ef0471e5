"""Store how far each user has read the news in the inbox, and the secret of the user's feed.

Each news event has a serial number, its *position*. Viewing the inbox marks nothing as read.
"""

from dataclasses import dataclass
from datetime import datetime
from uuid import UUID

from sqlalchemy import Connection, Engine, text

from ppcfetch.days import RECENT_PERIOD
from ppcfetch.errors import Unavailable
from ppcfetch.infrastructure.database.engine import translate_db_errors

# The first visit shows the past week. Later visits keep that start time.
_RECORD_VISIT = text("""
INSERT INTO visits (user_id, began_at, last_at, before)
VALUES (:user, clock_timestamp(), clock_timestamp(), clock_timestamp() - CAST(:week AS interval))
ON CONFLICT (user_id) DO UPDATE SET
    before = coalesce(visits.before, visits.began_at - CAST(:week AS interval)),
    last_at = excluded.last_at
RETURNING before, feed, seen_position
""")

_SELECT_VISIT = text("SELECT before, feed, seen_position FROM visits WHERE user_id = :user")

# The position never moves back (a form in an old tab), nor beyond the newest event.
_MARK_READ = text("""
INSERT INTO visits (user_id, before, seen_position)
VALUES (:user, clock_timestamp(), least(:position, last_position()))
ON CONFLICT (user_id) DO UPDATE SET before = excluded.before, seen_position = excluded.seen_position
WHERE excluded.seen_position > coalesce(visits.seen_position, -1)
""")

_RENEW_FEED_SECRET = text("UPDATE visits SET feed = gen_random_uuid() WHERE user_id = :user")

_COUNT_FEEDS = text("SELECT count(*) FROM visits")

_SELECT_FEED_OWNER = text("""
SELECT user_id FROM visits JOIN users ON users.id = visits.user_id
WHERE visits.feed = :feed AND users.disabled_at IS NULL
""")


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
    return bool(connection.execute(_RENEW_FEED_SECRET, {"user": user_id}).rowcount)


def count_feeds(connection: Connection) -> int:
    """Return the number of users who have a feed."""
    count: int = connection.execute(_COUNT_FEEDS).scalar_one()
    return count


class Visits:
    """Stores users' inbox visits. The `reading` engine may be read-only."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def note(self, user_id: int) -> Visit:
        """Record a visit and return the user's progress. If writing is unavailable, only read."""
        try:
            with translate_db_errors(), self._writing.begin() as connection:
                row = connection.execute(
                    _RECORD_VISIT, {"user": user_id, "week": RECENT_PERIOD}
                ).one()
        except Unavailable:
            return self.read(user_id)
        return Visit(*row)

    def read(self, user_id: int) -> Visit:
        """Return a user's progress without recording a visit."""
        with translate_db_errors(), self._reading.begin() as connection:
            row = connection.execute(_SELECT_VISIT, {"user": user_id}).one_or_none()
        return Visit(*row) if row else Visit()

    def mark_read(self, user_id: int, position: int) -> None:
        """Mark a user's news as read up to a position."""
        with translate_db_errors(), self._writing.begin() as connection:
            connection.execute(_MARK_READ, {"user": user_id, "position": position})

    def renew_feed(self, user_id: int) -> None:
        """Give a user's feed a new secret, which invalidates the old URL."""
        with translate_db_errors(), self._writing.begin() as connection:
            renew_feed_secret(connection, user_id)

    def owner_of(self, feed: UUID) -> int | None:
        """Return the ID of the user with this feed secret; None if unknown or disabled."""
        with translate_db_errors(), self._reading.begin() as connection:
            user_id: int | None = connection.scalar(_SELECT_FEED_OWNER, {"feed": feed})
        return user_id
