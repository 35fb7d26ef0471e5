"""Store and manage subscriptions: which news a user is sent, by which channel, and how often.

For example, a user has the news of the list "Rivals" sent by e-mail every Monday at 8:00, and all
news sent to a Slack channel at once. These are two subscriptions. The site uses `Subscriptions`,
and the sending job uses `read_subscription`.

In the table `subscriptions`:

- `list_id` is NULL for a subscription to everything that the user follows.
- `rhythm` is the frequency.
- `next_at`, the time of the next notification, is NULL while the subscription is paused.
- `address` is a webhook's URL. It is empty for e-mail, which goes to the account's address.
- `told_until` and `told_position` are the time and the event up to which news was reported.
"""

import secrets
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.days import time_zones
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import WANTED_DOMAINS_SQL, visible_lists_sql
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.database.user_limits import lock_user_limits
from ppcfetch.notifications.chat import Service, service_of
from ppcfetch.notifications.due import MESSAGE, queue_notification
from ppcfetch.notifications.due_facts import read_due_facts
from ppcfetch.notifications.frequency import Frequency, next_time
from ppcfetch.notifications.scope import COVERED_DOMAINS, is_in_scope_sql
from ppcfetch.notifications.webhook import Network, Webhook, is_webhook, needs_secret, new_secret
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.ports import Publisher
from ppcfetch.queue.postgres.admission import admit_committed
from ppcfetch.queue.postgres.restart import restart_jobs

MAX_SUBSCRIPTIONS = 20
TOKEN_BYTES = 24
WEEKDAY_NAMES = (
    _("Monday"),
    _("Tuesday"),
    _("Wednesday"),
    _("Thursday"),
    _("Friday"),
    _("Saturday"),
    _("Sunday"),
)


class Channel(StrEnum):
    """How a notification is delivered."""

    MAIL = "mail"
    WEBHOOK = "webhook"


@dataclass(frozen=True, slots=True)
class SubscriptionOptions:
    """The settings of a subscription that its user can edit."""

    list_id: int | None = None
    """The domain list to report on, or None for everything that the user follows."""
    frequency: Frequency = Frequency.WEEKLY
    weekday: int = 1
    """1 for Monday to 7 for Sunday."""
    hour: int = 8
    even_if_nothing: bool = False


@dataclass(frozen=True, slots=True)
class Subscription:
    """One subscription, as its owner may see it."""

    id: int
    user_id: int
    choice: SubscriptionOptions
    channel: Channel
    address: str = field(repr=False)
    secret: str | None = field(repr=False)
    stop_token: str = field(repr=False)
    notified_until: datetime
    """When news was last collected. `notified_position` determines which events were reported."""
    next_at: datetime | None
    """The earliest time of the next notification; None while paused."""
    sent_at: datetime | None
    problem: str | None
    list_name: str | None = None
    """None if no list is chosen, or the list is no longer shared with the user."""
    is_active: bool = False
    """Whether a notification job is queued or running."""
    is_pending: bool = False
    """Whether an "at once" subscription has changes that no notification has considered yet."""
    time_zone: str = "UTC"
    notified_position: int = 0
    mail_failing_since: datetime | None = None
    """When the site's mail server first failed to accept the pending notification."""

    @property
    def is_at_once(self) -> bool:
        """Whether news is sent soon after a check has found it."""
        return self.choice.frequency is Frequency.AT_ONCE

    @property
    def is_json_webhook(self) -> bool:
        """Whether the receiver is a program that takes structured data, not a mailbox or chat."""
        return self.channel is Channel.WEBHOOK and service_of(self.address) is Service.OTHER

    @property
    def is_digest(self) -> bool:
        """Whether people read the notifications, daily or weekly."""
        return not (self.is_at_once or self.is_json_webhook)

    @property
    def may_reach_client(self) -> bool:
        """Whether this is a webhook for one list, which may be a channel that the client reads."""
        return self.channel is Channel.WEBHOOK and self.choice.list_id is not None


def read_subscription(connection: Connection, subscription_id: int) -> Subscription | None:
    """Return a subscription, or None if it was deleted."""
    rows = _read_rows(connection, t"subscriptions.id = {subscription_id}")
    if not rows:
        return None
    return _from_rows(connection, rows)[0]


class Subscriptions:
    """Operations on a user's subscriptions. Another user's subscription raises NotFound."""

    def __init__(
        self,
        engine: Engine,
        publisher: Publisher,
        *,
        window: int,
        networks: Sequence[Network] | None = None,
    ) -> None:
        """Set up the store. `window` is how many jobs per pool the queue keeps ready to run.

        `networks` are the private networks that webhooks may reach. Unless it is None, URLs that
        would certainly be refused are rejected.
        """
        self._networks = networks
        self._engine = engine
        self._publisher = publisher
        self._window = window

    def of(self, user: int) -> Sequence[Subscription]:
        """Return the user's subscriptions, oldest first."""
        with translate_db_errors(), self._engine.connect() as connection:
            return _from_rows(connection, _read_rows(connection, t"subscriptions.user_id = {user}"))

    def unscheduled(self, user: int, *, watched: bool) -> Collection[int]:
        """Return the IDs of the user's subscriptions with domains that no schedule checks.

        `watched` says whether this site checks watched domains automatically.
        """
        query = t"""
            SELECT id FROM subscriptions
            WHERE user_id = {user} AND EXISTS (
                SELECT FROM ({COVERED_DOMAINS}) AS covered
                WHERE NOT EXISTS (
                    -- Somebody wants the domain checked: by a watch, or at its own interval.
                    SELECT FROM ({WANTED_DOMAINS_SQL}) AS wanted
                    WHERE wanted.domain = covered.domain AND ({watched} OR wanted.every IS NOT NULL)
                )
            )
        """
        with translate_db_errors(), self._engine.connect() as connection:
            return set(run_sql(connection, query).scalars())

    def cover_brand(self, user: int, domain: DomainName) -> bool:
        """Return whether an unpaused subscription covers the user's brand alert for a domain."""
        query = t"""
            SELECT true FROM subscriptions
            WHERE user_id = {user} AND next_at IS NOT NULL AND {is_in_scope_sql(domain.name)}
            LIMIT 1
        """
        with translate_db_errors(), self._engine.connect() as connection:
            return bool(run_sql(connection, query).scalar())

    def lists_of(self, user: int) -> Sequence[tuple[int, str]]:
        """Return the (ID, name) of the lists that the user can subscribe to."""
        query = t"""
            SELECT id, name FROM ({visible_lists_sql(user)}) seen
            ORDER BY user_id = {user} DESC, lower(name), id LIMIT 500
        """
        with translate_db_errors(), self._engine.connect() as connection:
            return [(row.id, row.name) for row in run_sql(connection, query)]

    def time_zone_of(self, user: int) -> str:
        """Return the name of the user's time zone."""
        with translate_db_errors(), self._engine.connect() as connection:
            zone, _now = _read_zone_and_time(connection, user)
        return zone

    def add(self, user: int, choice: SubscriptionOptions, webhook: str | None = None) -> str | None:
        """Subscribe by e-mail or to a `webhook` URL. Return the webhook's signing secret, if any.

        Raises: NotAllowedNow with the reason.
        """
        channel, address, secret = Channel.MAIL, "", None
        if webhook is not None:
            self._require_valid_webhook(webhook)
            channel, address, secret = Channel.WEBHOOK, webhook, new_secret()
        token = secrets.token_urlsafe(TOKEN_BYTES)
        with translate_db_errors(), self._engine.begin() as connection:
            lock_user_limits(connection, user)
            _require_visible_list(connection, user, choice)
            next_at = _next_time(connection, user, choice)
            if _read_duplicate_ids(connection, user, choice, address):
                raise _already_subscribed()
            query = t"""
                INSERT INTO subscriptions (
                    user_id, list_id, channel, address, secret, rhythm,
                    weekday, hour, even_if_nothing, stop_token, next_at
                )
                SELECT {user}, {choice.list_id}, {channel}, {address}, {secret}, {choice.frequency},
                    {choice.weekday}, {choice.hour}, {choice.even_if_nothing}, {token}, {next_at}
                WHERE (SELECT count(*) FROM subscriptions WHERE user_id = {user})
                    < {MAX_SUBSCRIPTIONS}
                RETURNING id
            """
            if run_sql(connection, query).scalar() is None:
                sentence = _("You already have {} subscriptions, the maximum.")
                raise NotAllowedNow(sentence.format(number(MAX_SUBSCRIPTIONS)))
        return secret

    def add_or_resume_mail(self, user: int, choice: SubscriptionOptions) -> None:
        """Subscribe by e-mail, or resume the same subscription. Raises: NotAllowedNow."""
        with translate_db_errors(), self._engine.connect() as connection:
            _require_visible_list(connection, user, choice)
            same_ids = _read_duplicate_ids(connection, user, choice, address="")
        if same_ids:
            self.resume(user, same_ids[0])
        else:
            self.add(user, choice)

    def change(
        self, user: int, subscription_id: int, choice: SubscriptionOptions, webhook: str = ""
    ) -> str | None:
        """Change what is sent and when, and give a webhook a new URL unless `webhook` is empty.

        The signing secret stays, unless a chat's URL is replaced by one that needs a secret, which
        the user has never seen. A new secret is then returned.
        Raises: NotAllowedNow with the reason.
        """
        if webhook:
            self._require_valid_webhook(webhook)
        with translate_db_errors(), self._engine.begin() as connection:
            lock_user_limits(connection, user)
            _require_visible_list(connection, user, choice)
            next_at = _next_time(connection, user, choice)
            query = t"""
                SELECT address FROM subscriptions WHERE id = {subscription_id} AND user_id = {user}
            """
            old_address = run_sql(connection, query).scalar()
            if old_address is None:
                raise NotFound("there is no such subscription")
            if webhook and not old_address:
                raise NotAllowedNow(_("A subscription by e-mail has no webhook URL."))
            # Duplicates that are already stored can still be edited.
            same_ids = _read_duplicate_ids(connection, user, choice, webhook or old_address)
            if same_ids and subscription_id not in same_ids:
                raise _already_subscribed()
            if webhook and webhook != old_address:
                # A notification that is being retried must not wait out the old address's delay.
                subject = f"message {subscription_id}"
                restart_jobs(connection, MESSAGE, t"SELECT CAST({subject} AS text)")
            _update_options(connection, user, subscription_id, choice, next_at=next_at)
            if not webhook:
                return None
            secret = None
            if needs_secret(webhook) and not needs_secret(old_address):
                secret = new_secret()
            # The position in the news stays, so the new address gets what the old one has missed.
            update_address = t"""
                UPDATE subscriptions
                SET address = {webhook},
                    secret = coalesce({secret}, secret),
                    problem = NULL,
                    -- A pause ends only if the last delivery or test has failed, which the new
                    -- address may mend.
                    next_at = CASE
                        WHEN problem IS NOT NULL THEN coalesce(next_at, {next_at})
                        ELSE next_at
                    END
                WHERE id = {subscription_id} AND user_id = {user}
            """
            run_sql(connection, update_address)
        return secret

    def pause(self, user: int, subscription_id: int) -> None:
        """Pause a subscription. News accumulates, and is sent after it is resumed."""
        self._set_next_time(user, subscription_id, None)

    def resume(self, user: int, subscription_id: int) -> None:
        """Resume a paused subscription at its next regular time."""
        subscription = self._require_owned(user, subscription_id)
        with translate_db_errors(), self._engine.begin() as connection:
            _require_visible_list(connection, user, subscription.choice)
            next_at = _next_time(connection, user, subscription.choice)
        self._set_next_time(user, subscription_id, next_at)

    def delete(self, user: int, subscription_id: int) -> None:
        """Delete a subscription."""
        query = t"""
            DELETE FROM subscriptions WHERE id = {subscription_id} AND user_id = {user} RETURNING id
        """
        with translate_db_errors(), self._engine.begin() as connection:
            _require_found(run_sql(connection, query).scalar())

    def test(self, user: int, subscription_id: int) -> None:
        """Queue a test notification with the last week's news."""
        self._require_owned(user, subscription_id)
        with translate_db_errors(), self._engine.begin() as connection:
            job = queue_notification(connection, subscription_id, user, is_test=True)
        publish_committed(self._publisher, admit_committed(self._engine, self._window, [job]))

    def set_time_zone(self, user: int, zone: str) -> None:
        """Set the user's time zone and reschedule their notifications. Raises: NotAllowedNow."""
        if zone not in time_zones():
            raise NotAllowedNow(_("That is not a time zone such as Europe/Berlin."))
        with translate_db_errors(), self._engine.begin() as connection:
            run_sql(connection, t"UPDATE users SET time_zone = {zone} WHERE id = {user}")
            for row in _read_rows(connection, t"subscriptions.user_id = {user}"):
                next_at = _next_time(connection, user, _from_row(row).choice)
                query = t"""
                    UPDATE subscriptions SET next_at = {next_at}
                    WHERE id = {row.id} AND next_at IS NOT NULL AND rhythm <> 'at once'
                """
                run_sql(connection, query)

    def is_stopped(self, token: str) -> bool:
        """Return whether an unsubscribe token's subscription is paused. Raises: NotFound."""
        query = t"""
            SELECT next_at IS NULL FROM subscriptions WHERE stop_token = {_storable_token(token)}
        """
        with translate_db_errors(), self._engine.connect() as connection:
            is_stopped = run_sql(connection, query).scalar()
        _require_found(is_stopped)
        return bool(is_stopped)

    def stop(self, token: str) -> None:
        """Pause the subscription that has this unsubscribe token. Raises: NotFound."""
        query = t"""
            UPDATE subscriptions SET next_at = NULL WHERE stop_token = {_storable_token(token)}
            RETURNING id
        """
        with translate_db_errors(), self._engine.begin() as connection:
            _require_found(run_sql(connection, query).scalar())

    def _require_valid_webhook(self, url: str) -> None:
        if not is_webhook(url):
            raise NotAllowedNow(_("A webhook URL must look like https://chat.example/hook."))
        if self._networks is not None and Webhook(url, "", self._networks).is_certainly_refused:
            raise NotAllowedNow(
                _(
                    "Notifications go only to public https:// addresses. An operator can allow"
                    " others with PPCFETCH_WEBHOOK_NETWORKS."
                )
            )

    def _require_owned(self, user: int, subscription_id: int) -> Subscription:
        for subscription in self.of(user):
            if subscription.id == subscription_id:
                return subscription
        raise NotFound("there is no such subscription")

    def _set_next_time(self, user: int, subscription_id: int, next_at: datetime | None) -> None:
        query = t"""
            UPDATE subscriptions
            SET next_at = {next_at},
                -- Pausing keeps the last problem on display, and resuming clears it.
                problem = CASE WHEN CAST({next_at} AS timestamptz) IS NULL THEN problem END
            WHERE id = {subscription_id} AND user_id = {user} RETURNING id
        """
        with translate_db_errors(), self._engine.begin() as connection:
            _require_found(run_sql(connection, query).scalar())


def _update_options(
    connection: Connection,
    user: int,
    subscription_id: int,
    choice: SubscriptionOptions,
    *,
    next_at: datetime,
) -> None:
    update = t"""
        UPDATE subscriptions
        SET list_id = {choice.list_id},
            rhythm = {choice.frequency},
            weekday = {choice.weekday},
            hour = {choice.hour},
            even_if_nothing = {choice.even_if_nothing},
            -- A paused subscription stays paused.
            next_at = CASE WHEN next_at IS NOT NULL THEN {next_at} END,
            -- Record when the user chose another list.
            chosen_at =
                CASE WHEN list_id IS DISTINCT FROM {choice.list_id} THEN now() ELSE chosen_at END
        WHERE id = {subscription_id} AND user_id = {user}
        RETURNING id
    """
    _require_found(run_sql(connection, update).scalar())


def _read_rows(connection: Connection, condition: Template) -> Sequence[Row[Any]]:
    query = t"""
        SELECT subscriptions.id, subscriptions.user_id, subscriptions.list_id, channel, secret,
            rhythm, weekday, hour, even_if_nothing, stop_token, told_until, told_position, sent_at,
            time_zone, mail_failing_since,
            -- A disabled user's subscriptions appear paused.
            CASE WHEN disabled_at IS NULL THEN next_at END AS next_at,
            CASE channel WHEN 'mail' THEN users.email ELSE address END AS address,
            coalesce(active_job.error, problem) AS problem,
            visible_list.name AS list_name,
            active_job.id IS NOT NULL AS is_active,
            rhythm = 'at once' AND next_at IS NOT NULL AS is_unpaused_at_once
        FROM subscriptions
        JOIN users ON users.id = subscriptions.user_id
        LEFT JOIN LATERAL ({visible_lists_sql(t"users.id")}) visible_list
            ON visible_list.id = subscriptions.list_id
        LEFT JOIN LATERAL (
            -- The newest unfinished job, preferring one that has failed before.
            SELECT id, error FROM jobs
            WHERE kind = 'message' AND subject = 'message ' || subscriptions.id
                AND state IN ('queued', 'running')
                AND kind <> 'walk'  -- Repeats the condition of the partial index `jobs_by_subject`.
            ORDER BY error IS NULL, id DESC
            LIMIT 1
        ) active_job ON true
        WHERE {condition}
        ORDER BY subscriptions.id
    """
    return run_sql(connection, query).all()


def _read_duplicate_ids(
    connection: Connection, user: int, choice: SubscriptionOptions, address: str
) -> Sequence[int]:
    # The user's subscriptions that send the same news to the same place at the same time. `address`
    # is empty for e-mail. A weekday or an hour that the frequency ignores makes no difference.
    query = t"""
        SELECT id FROM subscriptions
        WHERE user_id = {user} AND list_id IS NOT DISTINCT FROM {choice.list_id}
            AND address = {address}
            AND rhythm = {choice.frequency} AND (rhythm = 'at once' OR hour = {choice.hour})
            AND (rhythm <> 'weekly' OR weekday = {choice.weekday})
        ORDER BY id
    """
    return run_sql(connection, query).scalars().all()


def _require_visible_list(connection: Connection, user: int, choice: SubscriptionOptions) -> None:
    if choice.list_id is None:
        return
    query = t"SELECT true FROM ({visible_lists_sql(user)}) seen WHERE id = {choice.list_id}"
    if not run_sql(connection, query).scalar():
        raise NotAllowedNow(_("This list does not exist any more."))


def _read_zone_and_time(connection: Connection, user: int) -> tuple[str, datetime]:
    query = t"SELECT time_zone, clock_timestamp() AS now FROM users WHERE id = {user}"
    row = run_sql(connection, query).one()
    return row.time_zone, row.now


def _next_time(connection: Connection, user: int, choice: SubscriptionOptions) -> datetime:
    zone, now = _read_zone_and_time(connection, user)
    return next_time(
        choice.frequency, now, weekday=choice.weekday, hour=choice.hour, time_zone=zone
    )


def _storable_token(token: str) -> str | None:
    if "\0" in token:  # PostgreSQL refuses NUL. None matches no subscription.
        return None
    return token


def describe_frequency(choice: SubscriptionOptions) -> str:
    """Describe when notifications are sent, such as "every Monday at 8:00"."""
    if choice.frequency is Frequency.AT_ONCE:
        return _("soon after a check has found something new")
    if choice.frequency is Frequency.DAILY:
        return _("every day at {}:00").format(choice.hour)
    return _("every {} at {}:00").format(WEEKDAY_NAMES[choice.weekday - 1], choice.hour)


def _already_subscribed() -> NotAllowedNow:
    return NotAllowedNow(_("You already have this subscription. If it is paused, press “Resume”."))


def _require_found(result: object) -> None:
    if result is None:
        raise NotFound("there is no such subscription")


def _from_rows(connection: Connection, rows: Sequence[Row[Any]]) -> Sequence[Subscription]:
    facts = read_due_facts(connection, [row.id for row in rows if row.is_unpaused_at_once])
    return [
        _from_row(row, is_pending=row.id in facts and facts[row.id].has_unreported_news)
        for row in rows
    ]


def _from_row(row: Row[Any], *, is_pending: bool = False) -> Subscription:
    return Subscription(
        id=row.id,
        user_id=row.user_id,
        choice=SubscriptionOptions(
            row.list_id, Frequency(row.rhythm), row.weekday, row.hour, row.even_if_nothing
        ),
        channel=Channel(row.channel),
        address=row.address,
        secret=row.secret,
        stop_token=row.stop_token,
        notified_until=row.told_until,
        next_at=row.next_at,
        sent_at=row.sent_at,
        problem=row.problem,
        list_name=row.list_name,
        is_active=row.is_active,
        is_pending=is_pending,
        time_zone=row.time_zone,
        notified_position=row.told_position,
        mail_failing_since=row.mail_failing_since,
    )
