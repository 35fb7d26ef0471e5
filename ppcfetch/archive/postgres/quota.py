"""Tracks how many searches are left in our plan at a paid provider, such as SerpApi.

A *plan* is the searches bought, say 5,000 a month, and `Quota` is its current state. Workers poll
the provider's account every few minutes. The provider's counter lags, so they also subtract each
search before sending it. An accounting *period* begins at the first poll, and again whenever the
plan renews or grows. A new API key means a new account, and resets everything.

*Automatic checks* (scheduled updates for watches, lists and brand alerts) may use only part of the
plan. That part is fixed at the start of a period: granting 80% of the remainder every day would add
up to nearly everything, and leave nothing for users' own look-ups in the last days.

The look-ups of *outsiders*, the users outside the team, have a limit too; see `billing.outsiders`.
"""

from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, time, timedelta
from enum import StrEnum
from hashlib import sha256

from sqlalchemy import Connection

from ppcfetch.archive.sources.source import ProviderAccount
from ppcfetch.formatting import _, day, format_moment
from ppcfetch.infrastructure.database.facts import delete_fact, upsert_fact_sql, write_fact
from ppcfetch.infrastructure.database.sql import run_sql

_AUTOMATIC_FRACTION = 0.8
"""Automatic checks together may use this fraction of a period's initial searches."""
_RESERVE_FRACTION = 0.05
"""Automatic checks stop when only this fraction of the initial searches is left."""
_LOW_WARNING_FRACTION = 0.1
_DEFAULT_PERIOD = timedelta(days=30)
"""A period lasts this long if the provider reports no renewal date."""
_LONGEST_MONTH = timedelta(days=31)
_HOURLY_LIMIT_DELAY = timedelta(minutes=10)
_KEY_HASH_LENGTH = 16
_COUNT_TOLERANCE = 10
"""Providers count approximately, so only a larger rise in searches left starts a new period."""
_OUTSIDERS_SQL = t"""
    coalesce((SELECT CAST(value AS bigint) FROM facts WHERE name = 'searches of outsiders'), 0)
"""
"""A count, and not a sum of `spending`, which forgets whose searches a deleted account has sent."""


class QuotaPause(StrEnum):
    """Why no search may be sent to the provider."""

    KEY = "key"
    """The provider rejects our API key."""
    UNREAD = "unread"
    """The account has not been polled successfully yet."""
    USED_UP = "used up"
    HOURLY = "hourly"
    """The provider's hourly limit is reached."""
    SHARE_USED = "share used"
    """Automatic checks have used their part of the plan. Other searches may continue."""


@dataclass(frozen=True, slots=True)
class Quota:
    """A snapshot of the plan's state at the time `now`."""

    now: datetime
    source: str
    searches_left: int
    reported_left: int
    """The provider's count at the last poll, whereas `searches_left` is our running count."""
    per_month: int | None
    per_hour: int | None
    renews_on: date | None
    ends_at: datetime | None
    """The end of the period; None until the account has been read."""
    left_at_start: int
    """The value of `searches_left` when the period began."""
    automatic: int
    """The number of searches that automatic checks have used in this period."""
    refusal: str | None
    """The provider's last refusal: `QuotaPause.KEY`, or `HOURLY` until `refused_until`."""
    refused_until: datetime | None
    began_at: datetime | None = None
    renews_early: bool = False
    """Whether the provider sells another month as soon as the searches are used up."""
    poll_error: str | None = None
    """Why the last poll of the account has failed, if it has."""
    outsiders: int = 0
    """The number of searches that the look-ups of outsiders have used in this period."""

    @property
    def days_left(self) -> float:
        """The days remaining in the period, never less than one hour's worth."""
        return max((self.ends_at or self.now) - self.now, timedelta(hours=1)) / timedelta(days=1)

    @property
    def automatic_left(self) -> int:
        """How many searches automatic checks may still use in this period."""
        # Of 1,000 searches they may use 800, but none of the last 50 that are left in the plan.
        unspent = int(self.left_at_start * _AUTOMATIC_FRACTION) - self.automatic
        above_reserve = self.searches_left - int(self.left_at_start * _RESERVE_FRACTION)
        return max(min(unspent, above_reserve), 0)

    @property
    def automatic_per_day(self) -> float:
        """The daily rate that spreads `automatic_left` over the rest of the period."""
        return self.automatic_left / self.days_left

    @property
    def automatic_per_month(self) -> float:
        """How many searches automatic checks get in a whole period."""
        return (self.per_month or self.left_at_start) * _AUTOMATIC_FRACTION

    @property
    def outsiders_left(self) -> int:
        """How many searches the look-ups of outsiders may still use in this period."""
        # They may have used at most half as many as are left afterwards. Of 250 searches they get
        # 83, which leaves 167. So each search needs three: itself, and two that stay in the plan.
        return max((self.searches_left - 2 * self.outsiders) // 3, 0)

    @property
    def is_low(self) -> bool:
        """Whether the plan is about to run out, or has."""
        plan_size = max(self.per_month or 0, self.left_at_start)
        return self.ends_at is not None and self.searches_left <= plan_size * _LOW_WARNING_FRACTION

    def hold(self, *, is_automatic: bool = False) -> QuotaPause | None:
        """Return why a search has to wait, or None if it may be sent."""
        if self.refusal == QuotaPause.KEY:
            return QuotaPause.KEY
        if self.ends_at is None:
            return QuotaPause.UNREAD
        if self.searches_left <= 0:
            return QuotaPause.USED_UP
        if is_automatic and not self.automatic_left:
            return QuotaPause.SHARE_USED
        if self.refused_until is not None and self.refused_until > self.now:
            return QuotaPause.HOURLY
        return None

    def end_of(self, pause: QuotaPause) -> datetime:
        """Return when a pause ends or, if that is unknown, when the account is next polled."""
        next_poll = self.now + timedelta(minutes=1)
        if pause is QuotaPause.HOURLY:
            return self.refused_until or next_poll
        if pause in {QuotaPause.USED_UP, QuotaPause.SHARE_USED}:
            return max(self.ends_at or next_poll, next_poll)
        return next_poll

    def explain(self, pause: QuotaPause) -> str:
        """Return a user-facing explanation of why work is waiting, and until when."""
        match pause:
            case QuotaPause.KEY:
                return _(
                    "The provider does not accept our key. Checks keep their place and continue"
                    " once the operator has corrected it."
                )
            case QuotaPause.UNREAD:
                return _("The provider has not said yet how many searches are left in the plan.")
            case QuotaPause.HOURLY:
                template = _(
                    "The provider’s limit of searches for this hour is reached. Checks keep their"
                    " place and are tried again on {}."
                )
                return template.format(format_moment(self.end_of(pause)))
            case QuotaPause.USED_UP:
                template = _(
                    "The searches in our provider’s plan are used up. Checks keep their place and"
                    " continue {}."
                )
                return template.format(self._describe_renewal() or _("when searches are added"))
            case QuotaPause.SHARE_USED:
                template = _(
                    "Automatic checks have used their share of the plan’s searches; the rest is"
                    " kept for look-ups. They continue {}."
                )
                when = self._describe_renewal() or _("on {}").format(day(self.ends_at))
                return template.format(when)

    def describe_outsiders_renewal(self) -> str:
        """Say when outsiders who are at their limit get searches again, such as "on 1 Dec"."""
        if renewal := self._describe_renewal():
            return renewal
        # A new period alone would not help: without a renewal, it has the same few searches.
        if not replace(self, outsiders=0).outsiders_left:
            return _("when searches are added")
        return _("on {}").format(day(self.ends_at))

    def _describe_renewal(self) -> str | None:
        if self.renews_on is None:
            return None
        return _("when the plan renews on {}").format(day(self.renews_on))


def read_quota(connection: Connection) -> Quota | None:
    """Return the current quota, or None if the workers use no provider."""
    # The table has one row while a provider is in use, and otherwise none.
    query = t"""
        SELECT clock_timestamp() AS now, source, searches_left, reported_left, per_month, per_hour,
            renews_on, ends_at, left_at_start, automatic, refusal, refused_until, began_at,
            renews_early,
            (SELECT value FROM facts WHERE name = 'account error') AS poll_error,
            {_OUTSIDERS_SQL} AS outsiders
        FROM quota
    """
    row = run_sql(connection, query, plan_once=True).one_or_none()
    if row is None:
        return None
    return Quota(**row._asdict())


def choose_provider(connection: Connection, source: str | None, key: str | None = None) -> bool:
    """Store which provider and key the workers use, if any; return whether that is a change."""
    key_hash = key
    if key:
        key_hash = sha256(key.encode()).hexdigest()[:_KEY_HASH_LENGTH]

    delete_other_account = t"""
        DELETE FROM quota
        WHERE source IS DISTINCT FROM CAST({source} AS text) OR key_hash <> {key_hash}
    """
    changed_rows = run_sql(connection, delete_other_account).rowcount
    if source is not None:
        insert_quota = t"INSERT INTO quota (source) VALUES ({source}) ON CONFLICT DO NOTHING"
        changed_rows += run_sql(connection, insert_quota).rowcount
        run_sql(connection, t"UPDATE quota SET key_hash = {key_hash} WHERE key_hash IS NULL")
    return changed_rows > 0


def reserve_account_poll(connection: Connection, *, force: bool = False) -> bool:
    """Reserve the next poll of the account; return whether the caller should poll now."""
    # Poll more often while searching is impossible, so that work resumes soon after a payment.
    poll_interval = t"""
        CASE WHEN searches_left > 0 AND refusal IS DISTINCT FROM 'key' THEN interval '5 minutes'
            ELSE interval '1 minute'
        END
    """
    # `asked_at` is the time of the last poll. Only the one worker that updates it polls.
    statement = t"""
        UPDATE quota SET asked_at = clock_timestamp()
        WHERE {force}
            OR asked_at IS NULL
            OR asked_at > clock_timestamp()  -- The clock was set back.
            OR clock_timestamp() - asked_at > {poll_interval}
    """
    return bool(run_sql(connection, statement).rowcount)


def record_poll_error(connection: Connection, error: str) -> None:
    """Store why the provider's account could not be read, until a poll succeeds."""
    write_fact(connection, "account error", error)


def record_provider_account(connection: Connection, account: ProviderAccount) -> None:
    """Store the result of a poll, and begin a new period if the plan has renewed or changed."""
    quota = read_quota(connection)
    if quota is None:
        return
    delete_fact(connection, "account error")
    renews_on = _plausible_renewal_date(account, today=quota.now.astimezone(UTC).date())
    reported_left = max(account.searches_left, 0)
    is_new_period = (
        quota.ends_at is None
        or quota.ends_at <= quota.now
        or (renews_on, account.per_month) != (quota.renews_on, quota.per_month)
        or reported_left > quota.reported_left + _COUNT_TOLERANCE
    )
    record_account = t"""
        UPDATE quota
        SET searches_left = CASE
                -- Just after a search, keep the lower count: the provider's count may lag.
                WHEN NOT {is_new_period} AND searched_at > clock_timestamp() - interval '3 minutes'
                THEN least(searches_left, {reported_left})
                ELSE {reported_left}
            END,
            reported_left = {reported_left},
            per_month = {account.per_month},
            per_hour = {account.per_hour},
            renews_on = {renews_on},
            renews_early = {account.renews_early},
            read_at = clock_timestamp(),
            refusal = nullif(refusal, 'key')  -- A successful poll proves that the key works.
    """
    run_sql(connection, record_account)

    if is_new_period:
        _begin_period(connection, quota.now, renews_on)
    else:
        # Failed searches are free, although they were counted when they were sent. So cap the
        # automatic searches, and those of outsiders, at what the whole plan has really used in this
        # period.
        refund_failed_searches = t"""
            UPDATE quota
            SET automatic = least(automatic, greatest(left_at_start - searches_left, 0))
        """
        run_sql(connection, refund_failed_searches)
        select_excess = t"SELECT {_OUTSIDERS_SQL} - (left_at_start - searches_left) FROM quota"
        excess = run_sql(connection, select_excess).scalar() or 0
        if excess > 0:
            count_outsiders_searches(connection, -excess)


def _begin_period(connection: Connection, now: datetime, renews_on: date | None) -> None:
    ends_at = now + _DEFAULT_PERIOD
    if renews_on is not None:
        ends_at = datetime.combine(renews_on, time.max, UTC)
    statement = t"""
        UPDATE quota
        SET began_at = clock_timestamp(),
            ends_at = {ends_at},
            left_at_start = searches_left,
            automatic = 0
    """
    run_sql(connection, statement)
    # This fact holds each user's share of the old period. Without it, the scheduler divides the
    # searches anew. Until then, domains keep the longer check intervals that fitted the old shares,
    # or a rarely checked domain would look as if its checks had stopped.
    delete_fact(connection, "shares")
    delete_fact(connection, "searches of outsiders")


def _plausible_renewal_date(account: ProviderAccount, *, today: date) -> date | None:
    """Return the renewal date that the provider reports, unless it is past or too distant."""
    # The hour of a renewal is unknown, so its whole day belongs to the period before.
    if account.renews_on is None or account.renews_on < today:
        return None
    # A monthly plan that is paid yearly may report the year's end.
    if account.per_month and account.renews_on > today + _LONGEST_MONTH:
        return None
    return account.renews_on


def count_searches(connection: Connection, searches: int, *, is_automatic: bool) -> bool:
    """Subtract searches, or refund them if negative; return False if none were left to subtract."""
    automatic_searches = searches if is_automatic else 0
    statement = t"""
        UPDATE quota
        SET searches_left = greatest(searches_left - {searches}, 0),
            automatic = greatest(automatic + {automatic_searches}, 0),
            searched_at = clock_timestamp()
        WHERE searches_left > 0 OR {searches} < 0
    """
    return bool(run_sql(connection, statement).rowcount)


def count_outsiders_searches(connection: Connection, searches: int) -> None:
    """Count searches against the limit of outsiders, or refund them if negative.

    The caller must have locked the row of `quota`.
    """
    total = t"CAST(greatest({_OUTSIDERS_SQL} + {searches}, 0) AS text)"
    run_sql(connection, upsert_fact_sql(t"'searches of outsiders'", total))


def record_provider_refusal(
    connection: Connection, pause: QuotaPause, retry_after: timedelta | None = None
) -> None:
    """Record that the provider refused a request, and any delay that it asked for."""
    if pause is QuotaPause.USED_UP:
        run_sql(connection, t"UPDATE quota SET searches_left = 0")
        return
    delay = None
    if pause is QuotaPause.HOURLY:
        delay = min(retry_after or _HOURLY_LIMIT_DELAY, timedelta(hours=1))
    statement = t"""
        UPDATE quota
        SET refusal = {pause}, refused_until = clock_timestamp() + CAST({delay} AS interval)
    """
    run_sql(connection, statement)
