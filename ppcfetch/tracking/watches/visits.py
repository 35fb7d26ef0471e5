"""How far each person has read the news. Looking changes nothing; only marking as read does."""

from dataclasses import dataclass
from datetime import datetime
from uuid import UUID

from sqlalchemy import Engine, text

from ppcfetch.catalogue.figures import RECENT
from ppcfetch.errors import Unavailable
from ppcfetch.infrastructure.database.engine import translated

# The first visit shows a week, whose beginning then stays where it is.
_NOTE = text("""
INSERT INTO visits (user_id, began_at, last_at, before)
VALUES (:user, clock_timestamp(), clock_timestamp(), clock_timestamp() - CAST(:week AS interval))
ON CONFLICT (user_id) DO UPDATE SET
    before = coalesce(visits.before, visits.began_at - CAST(:week AS interval)),
    last_at = excluded.last_at
RETURNING before, feed, seen_position
""")

_READ = text("SELECT before, feed, seen_position FROM visits WHERE user_id = :user")

# A form from an old tab marks nothing as unread, and none marks what has yet to happen.
_MARK = text("""
INSERT INTO visits (user_id, before, seen_position)
VALUES (:user, clock_timestamp(), least(:position, last_position()))
ON CONFLICT (user_id) DO UPDATE SET before = excluded.before, seen_position = excluded.seen_position
WHERE excluded.seen_position > coalesce(visits.seen_position, -1)
""")

_RENEW = text("UPDATE visits SET feed = gen_random_uuid() WHERE user_id = :user")

_OWNER = text("""
SELECT user_id FROM visits JOIN users ON users.id = visits.user_id
WHERE visits.feed = :feed AND users.disabled_at IS NULL
""")


@dataclass(frozen=True, slots=True)
class Visit:
    """What a person has read."""

    before: datetime | None = None
    """When they last marked the news as read, else a week before their first visit."""
    feed: UUID | None = None
    """The secret in the address of their feed; None before the first visit."""
    seen_position: int | None = None
    """The position up to which they have marked the news as read; None if they never have."""


class Visits:
    """Visits of the watchlist; reads go to an engine that may be unable to write."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def note(self, user_id: int) -> Visit:
        """Note that a person looks at what is new. Without room to write, only read."""
        try:
            with translated(), self._writing.begin() as connection:
                row = connection.execute(_NOTE, {"user": user_id, "week": RECENT}).one()
        except Unavailable:
            return self.read(user_id)
        return Visit(*row)

    def read(self, user_id: int) -> Visit:
        """Return the same as `note`, and change nothing."""
        with translated(), self._reading.begin() as connection:
            row = connection.execute(_READ, {"user": user_id}).one_or_none()
        return Visit(*row) if row else Visit()

    def mark_read(self, user_id: int, position: int) -> None:
        """Note that a person has read the news up to a position."""
        with translated(), self._writing.begin() as connection:
            connection.execute(_MARK, {"user": user_id, "position": position})

    def renew_feed(self, user_id: int) -> None:
        """Change the address of a person's feed. The old one finds nothing from now on."""
        with translated(), self._writing.begin() as connection:
            connection.execute(_RENEW, {"user": user_id})

    def owner_of(self, feed: UUID) -> int | None:
        """Return whose feed has this secret in its address."""
        with translated(), self._reading.begin() as connection:
            found: int | None = connection.scalar(_OWNER, {"feed": feed})
        return found
