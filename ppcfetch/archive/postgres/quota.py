"""The searches in a provider's plan: how many are left, and how many automatic checks may use.

The provider's account is read every few minutes, and each search in between is subtracted. A period
begins with the first reading, and again whenever the plan renews or grows. Another key is
another account, and starts afresh.

The automatic share is fixed at the start of a period. Four fifths of what is left each day would
add up to nearly everything, and leave the last days no look-ups. A search is subtracted before it
is sent, since a provider's counter lags.
"""

from dataclasses import dataclass, fields
from datetime import UTC, date, datetime, time, timedelta
from enum import StrEnum
from hashlib import sha256

from sqlalchemy import Connection, text

from ppcfetch.archive.sources.source import Account
from ppcfetch.words import _, day, moment

_AUTOMATIC_SHARE = 0.8
"""Of the searches at the start of a period, for watches, lists and brand alerts together."""
_RESERVE = 0.05
"""Of the same. Automatic checks leave them, however many people have used."""
_LOW = 0.1
_PERIOD = timedelta(days=30)
"""Of a plan that does not say when it renews."""
_LONGEST_MONTH = timedelta(days=31)
_HOURLY_REST = timedelta(minutes=10)
_COUNTING_ERROR = 10
"""Providers count approximately. Only a larger rise is a new allowance."""

_READ = text("SELECT *, clock_timestamp() AS now FROM quota")

_FORGET_OTHERS = text("""
DELETE FROM quota WHERE source IS DISTINCT FROM CAST(:source AS text) OR key_hash <> :key
""")
_BEGIN = text("INSERT INTO quota (source) VALUES (:source) ON CONFLICT DO NOTHING")
_NOTE_KEY = text("UPDATE quota SET key_hash = :key WHERE key_hash IS NULL")

# More often while nothing can be searched, so that work continues soon after a payment.
_CLAIM_READING = text("""
UPDATE quota SET asked_at = clock_timestamp()
WHERE :force OR (
    clock_timestamp() - asked_at BETWEEN interval '0' AND CASE
        WHEN searches_left > 0 AND refusal IS DISTINCT FROM 'key' THEN interval '5 minutes'
        ELSE interval '1 minute' END
) IS NOT true
""")

# The provider may not have counted our latest searches yet.
_NOTE_ACCOUNT = text("""
UPDATE quota SET
    searches_left = CASE WHEN NOT :is_new AND searched_at > clock_timestamp() - interval '3 minutes'
        THEN least(searches_left, :left) ELSE :left END,
    reported_left = :left, per_month = :per_month, per_hour = :per_hour, renews_on = :renews_on,
    renews_early = :renews_early, read_at = clock_timestamp(), refusal = nullif(refusal, 'key')
""")

# Failed searches are free, although they were counted when they were sent.
_REFUND = text("""
UPDATE quota SET automatic = least(automatic, greatest(left_at_start - searches_left, 0))
""")

_BEGIN_PERIOD = text("""
UPDATE quota SET began_at = clock_timestamp(), ends_at = :ends_at, left_at_start = searches_left,
    automatic = 0
""")

# The next sweep divides the new period's searches. Until then the stretched intervals hold, or a
# domain that is checked seldom would count as stopped.
_FORGET_SHARES = text("DELETE FROM facts WHERE name = 'shares'")

_COUNT = text("""
UPDATE quota SET searches_left = greatest(searches_left - :searches, 0),
    automatic = greatest(automatic + :automatic, 0), searched_at = clock_timestamp()
WHERE searches_left > 0 OR :searches < 0
""")

_NOTE_USED_UP = text("UPDATE quota SET searches_left = 0")
_NOTE_REFUSAL = text("""
UPDATE quota SET refusal = :refusal, refused_until = clock_timestamp() + CAST(:rest AS interval)
""")


class Hold(StrEnum):
    """Why no search may be sent to the provider."""

    KEY = "key"
    UNREAD = "unread"
    USED_UP = "used up"
    HOURLY = "hourly"
    SHARE_USED = "share used"
    """Only automatic checks wait."""


@dataclass(frozen=True, slots=True)
class Quota:
    """The plan at one moment."""

    now: datetime
    source: str
    searches_left: int
    reported_left: int
    per_month: int | None
    per_hour: int | None
    renews_on: date | None
    ends_at: datetime | None
    """The end of the period; None until the account has been read."""
    left_at_start: int
    automatic: int
    """The searches of automatic checks in this period."""
    refusal: str | None
    refused_until: datetime | None
    began_at: datetime | None = None
    renews_early: bool = False

    @property
    def days_left(self) -> float:
        """Of the period."""
        return max((self.ends_at or self.now) - self.now, timedelta(hours=1)) / timedelta(days=1)

    @property
    def automatic_left(self) -> int:
        """How many searches automatic checks may still use in this period."""
        own = int(self.left_at_start * _AUTOMATIC_SHARE) - self.automatic
        return max(min(own, self.searches_left - int(self.left_at_start * _RESERVE)), 0)

    @property
    def automatic_per_day(self) -> float:
        """The same, spread over the rest of the period."""
        return self.automatic_left / self.days_left

    @property
    def automatic_per_month(self) -> float:
        """How many searches automatic checks get in a whole period."""
        return (self.per_month or self.left_at_start) * _AUTOMATIC_SHARE

    @property
    def is_low(self) -> bool:
        """Whether the plan is about to run out, or has."""
        size = max(self.per_month or 0, self.left_at_start)
        return self.ends_at is not None and self.searches_left <= size * _LOW

    def hold(self, *, is_automatic: bool = False) -> Hold | None:
        """Return why a search has to wait, if it does."""
        if self.refusal == Hold.KEY:
            return Hold.KEY
        if self.ends_at is None:
            return Hold.UNREAD
        if self.searches_left <= 0:
            return Hold.USED_UP
        if is_automatic and not self.automatic_left:
            return Hold.SHARE_USED
        is_resting = self.refused_until is not None and self.refused_until > self.now
        return Hold.HOURLY if is_resting else None

    def end_of(self, hold: Hold) -> datetime:
        """Return when a hold ends, or else when the account is read again."""
        soon = self.now + timedelta(minutes=1)
        if hold is Hold.HOURLY:
            return self.refused_until or soon
        return max(self.ends_at or soon, soon) if hold in {Hold.USED_UP, Hold.SHARE_USED} else soon

    def explain(self, hold: Hold) -> str:
        """Return why work waits and until when, for people."""
        match hold:
            case Hold.KEY:
                return _(
                    "The provider does not accept our key. Checks keep their place and continue"
                    " once the operator has corrected it."
                )
            case Hold.UNREAD:
                return _("The provider has not said yet how many searches are left in the plan.")
            case Hold.HOURLY:
                words = _(
                    "The provider’s limit of searches for this hour is reached. Checks keep their"
                    " place and are tried again on {}."
                )
                return words.format(moment(self.end_of(hold)))
            case Hold.USED_UP:
                words = _(
                    "The searches in our provider’s plan are used up. Checks keep their place and"
                    " continue {}."
                )
            case _:
                words = _(
                    "Automatic checks have used their share of the plan’s searches; the rest is"
                    " kept for look-ups. They continue {}."
                )
        if self.renews_on:
            return words.format(_("when the plan renews on {}").format(day(self.renews_on)))
        if hold is Hold.SHARE_USED:
            return words.format(_("on {}").format(day(self.ends_at)))
        return words.format(_("when searches are added"))


def read_quota(connection: Connection) -> Quota | None:
    """Return the plan, or None if the workers use no provider."""
    row = connection.execute(_READ).one_or_none()
    if row is None:
        return None
    return Quota(**{field.name: getattr(row, field.name) for field in fields(Quota)})


def choose_provider(connection: Connection, source: str | None, key: str | None = None) -> bool:
    """Store which provider and key the workers use, if any; return whether that is a change."""
    chosen = {"source": source, "key": key and sha256(key.encode()).hexdigest()[:16]}
    changed = connection.execute(_FORGET_OTHERS, chosen).rowcount
    if source is not None:
        changed += connection.execute(_BEGIN, chosen).rowcount
        connection.execute(_NOTE_KEY, chosen)
    return changed > 0


def claim_reading(connection: Connection, *, force: bool = False) -> bool:
    """Return whether the caller should read the account now."""
    return bool(connection.execute(_CLAIM_READING, {"force": force}).rowcount)


def note_account(connection: Connection, account: Account) -> None:
    """Store what the provider says, and begin a new period if the plan has renewed or changed."""
    if (before := read_quota(connection)) is None:
        return
    # The hour of a renewal is unknown, so its whole day belongs to the period before.
    renews_on, today = account.renews_on, before.now.astimezone(UTC).date()
    # A monthly plan that is paid by the year may name the end of its year.
    if renews_on and (
        renews_on < today or (account.per_month and renews_on > today + _LONGEST_MONTH)
    ):
        renews_on = None
    left = max(account.searches_left, 0)
    is_new = (
        before.ends_at is None
        or before.ends_at <= before.now
        or (renews_on, account.per_month) != (before.renews_on, before.per_month)
        or left > before.reported_left + _COUNTING_ERROR
    )
    reported = {"per_month": account.per_month, "per_hour": account.per_hour, "left": left}
    renewal = {"renews_on": renews_on, "renews_early": account.renews_early}
    connection.execute(_NOTE_ACCOUNT, {**reported, **renewal, "is_new": is_new})
    if is_new:
        ends_at = before.now + _PERIOD
        if renews_on is not None:
            ends_at = datetime.combine(renews_on, time.max, UTC)
        connection.execute(_BEGIN_PERIOD, {"ends_at": ends_at})
        connection.execute(_FORGET_SHARES)
    else:
        connection.execute(_REFUND)


def count_searches(connection: Connection, searches: int, *, is_automatic: bool) -> bool:
    """Subtract searches or give some back; return False if none was left to subtract."""
    counted = {"searches": searches, "automatic": searches if is_automatic else 0}
    return bool(connection.execute(_COUNT, counted).rowcount)


def note_refusal(connection: Connection, hold: Hold, rest: timedelta | None = None) -> None:
    """Store that the provider has refused a request, and how long it asked us to wait."""
    if hold is Hold.USED_UP:
        connection.execute(_NOTE_USED_UP)
        return
    rest = min(rest or _HOURLY_REST, timedelta(hours=1)) if hold is Hold.HOURLY else None
    connection.execute(_NOTE_REFUSAL, {"refusal": hold.value, "rest": rest})
