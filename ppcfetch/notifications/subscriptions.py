"""Store and manage subscriptions: which news a user is sent, by which channel, and how often.

A subscription covers one domain list or everything that the user follows. The site uses
`Subscriptions`, and the sending job uses `read_subscription`.
"""

import secrets
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import WANTED_DOMAINS_SQL, visible_lists_sql
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.user_limits import lock_user_limits
from ppcfetch.notifications.chat import Service, service_of
from ppcfetch.notifications.due import queue_notification
from ppcfetch.notifications.due_facts import read_due_facts
from ppcfetch.notifications.frequency import Frequency, is_time_zone, next_time
from ppcfetch.notifications.scope import COVERED_DOMAINS, covers_brand
from ppcfetch.notifications.webhook import Network, Webhook, is_webhook, needs_secret, new_secret
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.ports import Publisher
from ppcfetch.queue.postgres.admission import admit_committed

MAX_SUBSCRIPTIONS = 20
"""The limit per user."""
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
    """Whether a notification is sent even when nothing is new."""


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
    """The serial number of the last event reported."""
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


# One row per subscription that matches the WHERE placeholder. A disabled user's subscriptions
# appear paused. `kind <> 'walk'` is there for a partial index.
_SUBSCRIPTIONS_SQL = f"""
SELECT subscriptions.id, subscriptions.user_id, subscriptions.list_id, channel, secret, rhythm,
    weekday, hour, even_if_nothing, stop_token, told_until, told_position, sent_at, time_zone,
    mail_failing_since,
    CASE WHEN disabled_at IS NULL THEN next_at END AS next_at,
    CASE channel WHEN 'mail' THEN users.email ELSE address END AS address,
    coalesce(active_job.error, problem) AS problem, chosen.name AS list_name,
    active_job.id IS NOT NULL AS is_active,
    rhythm = 'at once' AND next_at IS NOT NULL AS is_unpaused_at_once
FROM subscriptions JOIN users ON users.id = subscriptions.user_id
LEFT JOIN LATERAL ({visible_lists_sql("users.id")}) chosen ON chosen.id = subscriptions.list_id
LEFT JOIN LATERAL (
    SELECT id, error FROM jobs WHERE kind = 'message' AND subject = 'message ' || subscriptions.id
        AND state IN ('queued', 'running') AND kind <> 'walk'
    ORDER BY error IS NULL, id DESC LIMIT 1
) active_job ON true
WHERE {{chosen}}
"""  # noqa: S608 -- our own text

_SELECT_BY_ID = text(_SUBSCRIPTIONS_SQL.format(chosen="subscriptions.id = :id"))
_SELECT_BY_USER = text(
    _SUBSCRIPTIONS_SQL.format(chosen="subscriptions.user_id = :user ORDER BY subscriptions.id")
)

_SELECT_LISTS = text(f"""
SELECT id, name FROM ({visible_lists_sql(":user")}) seen
ORDER BY user_id = :user DESC, lower(name), id LIMIT 500
""")  # noqa: S608 -- our own text
_SELECT_IS_VISIBLE = text(f"SELECT true FROM ({visible_lists_sql(':user')}) seen WHERE id = :list")  # noqa: S608 -- our own text
_SELECT_ZONE = text("SELECT time_zone, clock_timestamp() AS now FROM users WHERE id = :user")

# A domain is scheduled if it has its own interval (`every`), or is watched while `:watched` holds.
_SELECT_UNSCHEDULED = text(f"""
SELECT id FROM subscriptions WHERE user_id = :user AND EXISTS (
    SELECT FROM ({COVERED_DOMAINS}) AS wanted
    WHERE NOT EXISTS (
        SELECT FROM ({WANTED_DOMAINS_SQL}) scheduled
        WHERE scheduled.domain = wanted.domain AND (:watched OR every IS NOT NULL)
    )
)
""")  # noqa: S608 -- our own text

_SELECT_COVERS_BRAND = text(f"""
SELECT true FROM subscriptions
WHERE user_id = :user AND next_at IS NOT NULL AND {covers_brand(":domain")} LIMIT 1
""")  # noqa: S608 -- our own text

_SELECT_ADDRESS = text("SELECT address FROM subscriptions WHERE id = :id AND user_id = :user")

# The user's subscriptions that send the same news to the same place at the same time. `address` is
# empty for e-mail. A weekday or an hour that the frequency ignores makes no difference.
_SELECT_DUPLICATES = text("""
SELECT id FROM subscriptions
WHERE user_id = :user AND list_id IS NOT DISTINCT FROM :list_id AND address = :address
    AND rhythm = :rhythm AND (rhythm = 'at once' OR hour = :hour)
    AND (rhythm <> 'weekly' OR weekday = :weekday)
ORDER BY id
""")

_INSERT_WITHIN_LIMIT = text("""
INSERT INTO subscriptions (user_id, list_id, channel, address, secret, rhythm, weekday, hour,
    even_if_nothing, stop_token, next_at)
SELECT :user, :list_id, :channel, :address, :secret, :rhythm, :weekday, :hour, :even_if_nothing,
    :token, :next
WHERE (SELECT count(*) FROM subscriptions WHERE user_id = :user) < :max_count
RETURNING id
""")

# A paused subscription (`next_at` is NULL) stays paused. `chosen_at` records a change of list.
_UPDATE_OPTIONS = text("""
UPDATE subscriptions SET list_id = :list_id, rhythm = :rhythm, weekday = :weekday, hour = :hour,
    even_if_nothing = :even_if_nothing, next_at = CASE WHEN next_at IS NOT NULL THEN :next END,
    chosen_at = CASE WHEN list_id IS DISTINCT FROM :list_id THEN now() ELSE chosen_at END
WHERE id = :id AND user_id = :user RETURNING id
""")
# The position in the news stays, so the new address gets what the old one has missed.
_SET_WEBHOOK = text("""
UPDATE subscriptions SET address = :address, secret = coalesce(:secret, secret), problem = NULL,
    -- A pause ends only if the last delivery or test has failed, which the new address may mend.
    next_at = CASE WHEN problem IS NOT NULL THEN coalesce(next_at, :next) ELSE next_at END
WHERE id = :id AND user_id = :user
""")
_SET_NEXT_TIME = text("""
UPDATE subscriptions SET next_at = :next,
    problem = CASE WHEN CAST(:next AS timestamptz) IS NULL THEN problem END
WHERE id = :id AND user_id = :user RETURNING id
""")
_RESCHEDULE = text("""
UPDATE subscriptions SET next_at = :next
WHERE id = :id AND next_at IS NOT NULL AND rhythm <> 'at once'
""")
_DELETE = text("DELETE FROM subscriptions WHERE id = :id AND user_id = :user RETURNING id")
_SET_ZONE = text("UPDATE users SET time_zone = :zone WHERE id = :user")
_SELECT_IS_STOPPED = text("SELECT next_at IS NULL FROM subscriptions WHERE stop_token = :token")
_STOP_BY_TOKEN = text(
    "UPDATE subscriptions SET next_at = NULL WHERE stop_token = :token RETURNING id"
)


def read_subscription(connection: Connection, subscription_id: int) -> Subscription | None:
    """Return a subscription, or None if it was deleted."""
    rows = connection.execute(_SELECT_BY_ID, {"id": subscription_id}).all()
    return _from_rows(connection, rows)[0] if rows else None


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
            return _from_rows(connection, connection.execute(_SELECT_BY_USER, {"user": user}).all())

    def unscheduled(self, user: int, *, watched: bool) -> Collection[int]:
        """Return the IDs of the user's subscriptions with domains that no schedule checks.

        `watched` says whether this site checks watched domains automatically.
        """
        with translate_db_errors(), self._engine.connect() as connection:
            return set(connection.scalars(_SELECT_UNSCHEDULED, {"user": user, "watched": watched}))

    def cover_brand(self, user: int, domain: DomainName) -> bool:
        """Return whether an unpaused subscription covers the user's brand alert for a domain."""
        with translate_db_errors(), self._engine.connect() as connection:
            return bool(
                connection.scalar(_SELECT_COVERS_BRAND, {"user": user, "domain": domain.name})
            )

    def lists_of(self, user: int) -> Sequence[tuple[int, str]]:
        """Return the (ID, name) of the lists that the user can subscribe to."""
        with translate_db_errors(), self._engine.connect() as connection:
            return [(row.id, row.name) for row in connection.execute(_SELECT_LISTS, {"user": user})]

    def time_zone_of(self, user: int) -> str:
        """Return the name of the user's time zone."""
        with translate_db_errors(), self._engine.connect() as connection:
            zone: str = connection.execute(_SELECT_ZONE, {"user": user}).one().time_zone
        return zone

    def add(self, user: int, choice: SubscriptionOptions, webhook: str | None = None) -> str | None:
        """Subscribe by e-mail or to a `webhook` URL. Return the webhook's signing secret, if any.

        Raises: NotAllowedNow with the reason.
        """
        if webhook is not None:
            self._require_valid_webhook(webhook)
        secret = None if webhook is None else new_secret()
        with translate_db_errors(), self._engine.begin() as connection:
            lock_user_limits(connection, user)
            parameters = {
                **self._parameters(connection, user, choice),
                "channel": Channel.MAIL if webhook is None else Channel.WEBHOOK,
                "address": webhook or "",
                "secret": secret,
                "token": secrets.token_urlsafe(TOKEN_BYTES),
                "max_count": MAX_SUBSCRIPTIONS,
            }
            if connection.scalar(_SELECT_DUPLICATES, parameters):
                raise _already_subscribed()
            if connection.scalar(_INSERT_WITHIN_LIMIT, parameters) is None:
                sentence = _("You already have {} subscriptions, the maximum.")
                raise NotAllowedNow(sentence.format(number(MAX_SUBSCRIPTIONS)))
        return secret

    def add_or_resume_mail(self, user: int, choice: SubscriptionOptions) -> None:
        """Subscribe by e-mail, or resume the same subscription. Raises: NotAllowedNow."""
        with translate_db_errors(), self._engine.connect() as connection:
            parameters = self._parameters(connection, user, choice) | {"address": ""}
            same_id = connection.scalar(_SELECT_DUPLICATES, parameters)
        if same_id:
            self.resume(user, same_id)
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
            parameters = {**self._parameters(connection, user, choice), "id": subscription_id}
            old_address = connection.scalar(_SELECT_ADDRESS, parameters)
            _require_found(old_address)
            if webhook and not old_address:
                raise NotAllowedNow(_("A subscription by e-mail has no webhook URL."))
            parameters["address"] = webhook or old_address
            # Duplicates that are already stored can still be edited.
            same_ids = connection.scalars(_SELECT_DUPLICATES, parameters).all()
            if same_ids and subscription_id not in same_ids:
                raise _already_subscribed()
            _require_found(connection.scalar(_UPDATE_OPTIONS, parameters))
            if not webhook:
                return None
            is_secret_unknown = needs_secret(webhook) and not needs_secret(old_address)
            secret = new_secret() if is_secret_unknown else None
            connection.execute(_SET_WEBHOOK, parameters | {"secret": secret})
        return secret

    def pause(self, user: int, subscription_id: int) -> None:
        """Pause a subscription. News accumulates, and is sent after it is resumed."""
        self._set_next_time(user, subscription_id, None)

    def resume(self, user: int, subscription_id: int) -> None:
        """Resume a paused subscription at its next regular time."""
        subscription = self._require_owned(user, subscription_id)
        with translate_db_errors(), self._engine.begin() as connection:
            next_at = self._parameters(connection, user, subscription.choice)["next"]
        self._set_next_time(user, subscription_id, next_at)

    def delete(self, user: int, subscription_id: int) -> None:
        """Delete a subscription."""
        with translate_db_errors(), self._engine.begin() as connection:
            _require_found(connection.scalar(_DELETE, {"id": subscription_id, "user": user}))

    def test(self, user: int, subscription_id: int) -> None:
        """Queue a test notification with the last week's news."""
        self._require_owned(user, subscription_id)
        with translate_db_errors(), self._engine.begin() as connection:
            job = queue_notification(connection, subscription_id, user, is_test=True)
        publish_committed(self._publisher, admit_committed(self._engine, self._window, [job]))

    def set_time_zone(self, user: int, zone: str) -> None:
        """Set the user's time zone and reschedule their notifications. Raises: NotAllowedNow."""
        if not is_time_zone(zone):
            raise NotAllowedNow(_("That is not a time zone such as Europe/Berlin."))
        with translate_db_errors(), self._engine.begin() as connection:
            connection.execute(_SET_ZONE, {"user": user, "zone": zone})
            for row in connection.execute(_SELECT_BY_USER, {"user": user}).all():
                next_at = _next_time(connection, user, _from_row(row).choice)
                connection.execute(_RESCHEDULE, {"id": row.id, "next": next_at})

    def is_stopped(self, token: str) -> bool:
        """Return whether an unsubscribe token's subscription is paused. Raises: NotFound."""
        with translate_db_errors(), self._engine.connect() as connection:
            is_stopped: bool | None = connection.scalar(
                _SELECT_IS_STOPPED, _token_parameters(token)
            )
        _require_found(is_stopped)
        return bool(is_stopped)

    def stop(self, token: str) -> None:
        """Pause the subscription that has this unsubscribe token. Raises: NotFound."""
        with translate_db_errors(), self._engine.begin() as connection:
            _require_found(connection.scalar(_STOP_BY_TOKEN, _token_parameters(token)))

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
        subscription = next((sub for sub in self.of(user) if sub.id == subscription_id), None)
        if subscription is None:
            raise NotFound("there is no such subscription")
        return subscription

    def _set_next_time(self, user: int, subscription_id: int, next_at: datetime | None) -> None:
        parameters = {"id": subscription_id, "user": user, "next": next_at}
        with translate_db_errors(), self._engine.begin() as connection:
            _require_found(connection.scalar(_SET_NEXT_TIME, parameters))

    def _parameters(
        self, connection: Connection, user: int, choice: SubscriptionOptions
    ) -> dict[str, Any]:
        """Return SQL parameters for `choice`. Raises: NotAllowedNow if its list is not visible."""
        list_key = {"user": user, "list": choice.list_id}
        if choice.list_id is not None and not connection.scalar(_SELECT_IS_VISIBLE, list_key):
            raise NotAllowedNow(_("This list does not exist any more."))
        return {
            "user": user,
            "list_id": choice.list_id,
            "rhythm": choice.frequency,
            "weekday": choice.weekday,
            "hour": choice.hour,
            "even_if_nothing": choice.even_if_nothing,
            "next": _next_time(connection, user, choice),
        }


def _next_time(connection: Connection, user: int, choice: SubscriptionOptions) -> datetime:
    zone, now = connection.execute(_SELECT_ZONE, {"user": user}).one()
    return next_time(
        choice.frequency, now, weekday=choice.weekday, hour=choice.hour, time_zone=zone
    )


def _token_parameters(token: str) -> dict[str, str | None]:
    return {"token": None if "\0" in token else token}  # PostgreSQL refuses NUL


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
