"""When each person last looked at what is new, so that they see what is new since then."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from uuid import UUID

from sqlalchemy import Engine, text

from ppcfetch.database.engine import translated
from ppcfetch.errors import Unavailable

PAUSE = timedelta(minutes=30)
"""A visit is over after this long without a request. Until then, reloading changes nothing."""

_IS_OVER = "visits.last_at < clock_timestamp() - CAST(:pause AS interval)"

_NOTE = text(f"""
INSERT INTO visits (user_id, began_at, last_at)
VALUES (:user, clock_timestamp(), clock_timestamp())
ON CONFLICT (user_id) DO UPDATE SET
    before = CASE WHEN {_IS_OVER} THEN visits.last_at ELSE visits.before END,
    began_at = CASE WHEN {_IS_OVER} THEN excluded.began_at ELSE visits.began_at END,
    last_at = excluded.last_at
RETURNING before, feed
""")

_READ = text(f"""
SELECT CASE WHEN {_IS_OVER} THEN last_at ELSE before END AS before, feed
FROM visits WHERE user_id = :user
""")

_RENEW = text("UPDATE visits SET feed = gen_random_uuid() WHERE user_id = :user")

_OWNER = text("""
SELECT user_id FROM visits JOIN users ON users.id = visits.user_id
WHERE visits.feed = :feed AND users.disabled_at IS NULL
""")


@dataclass(frozen=True, slots=True)
class Visit:
    """A person's present visit."""

    before: datetime | None = None
    """End of the visit before this one; None if this is the first."""
    feed: UUID | None = None
    """The secret in the address of their feed; None before the first visit."""


class Visits:
    """Visits of the watchlist; reads go to an engine that may be unable to write."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def note(self, user_id: int) -> Visit:
        """Note that a person looks at what is new. Without room to write, only read."""
        try:
            with translated(), self._writing.begin() as connection:
                row = connection.execute(_NOTE, {"user": user_id, "pause": PAUSE}).one()
        except Unavailable:
            return self.read(user_id)
        return Visit(row.before, row.feed)

    def read(self, user_id: int) -> Visit:
        """Return the same as `note`, and change nothing."""
        with translated(), self._reading.begin() as connection:
            row = connection.execute(_READ, {"user": user_id, "pause": PAUSE}).one_or_none()
        return Visit(row.before, row.feed) if row else Visit()

    def renew_feed(self, user_id: int) -> None:
        """Change the address of a person's feed. The old one finds nothing from now on."""
        with translated(), self._writing.begin() as connection:
            connection.execute(_RENEW, {"user": user_id})

    def owner_of(self, feed: UUID) -> int | None:
        """Return whose feed has this secret in its address."""
        with translated(), self._reading.begin() as connection:
            found: int | None = connection.scalar(_OWNER, {"feed": feed})
        return found
