"""Run a message's job: find out what is new, write it down, send it, and note that it was sent.

What a message says is stored before it is sent, and sent again under the same ID while the
receiver does not answer. A reader gets it twice only if its arrival is never stored, as when the
receiver's reply is lost, or the process dies or loses its lease after sending it.
"""

import secrets
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial

from sqlalchemy import Connection, Engine, text

from ppcfetch.accounts.mail_blame import is_recipients_fault
from ppcfetch.errors import MessageNotSent, MessageRefused, NotAllowedNow
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.mail import Mail, MailServer, send
from ppcfetch.queue.outcome import ATTEMPTS_IN_OUTAGE
from ppcfetch.queue.postgres.kinds import Steps
from ppcfetch.queue.worker_ports import Run
from ppcfetch.reporting.messages import finding
from ppcfetch.reporting.messages.chat import service_of
from ppcfetch.reporting.messages.held_events import store_held_events
from ppcfetch.reporting.messages.notice import Notice
from ppcfetch.reporting.messages.subscriptions import (
    Channel,
    Subscription,
    read_subscription,
)
from ppcfetch.reporting.messages.webhook import Network, Webhook, post
from ppcfetch.reporting.messages.writing import Places, write_html, write_json, write_text
from ppcfetch.words import _, moment

FIRST_DELAY = timedelta(minutes=1)
MAX_DELAY = timedelta(hours=1)
"""Between two attempts. With as many as an outage allows, they last for two days."""

_TOLD = text("""
UPDATE subscriptions SET told_until = :until, told_position = greatest(told_position, :position),
    skipped_domains = CASE WHEN :until < skipped_until THEN skipped_domains ELSE '{}' END
WHERE id = :id
""")
_TOLD_NOTICES = text("""
UPDATE subscriptions SET told_notice = greatest(told_notice, :position) WHERE id = :id
""")
_SENT = text("""
UPDATE subscriptions SET problem = NULL, mail_failing_since = NULL,
    sent_at = CASE WHEN :sent THEN clock_timestamp() ELSE sent_at END
WHERE id = :id
""")
# A notice of an earlier release covers what was known at a time.
_POSITION_AT = text("""
SELECT coalesce(min(position) - 1, last_position()) FROM (
    SELECT position, known_at FROM events
    UNION ALL SELECT position, found_at FROM brand_ads
    UNION ALL SELECT position, found_at FROM brand_findings
) every
WHERE known_at > :until AND position > (SELECT told_position FROM subscriptions WHERE id = :id)
""")
_MAIL_FAILING = text("""
UPDATE subscriptions
SET mail_failing_since = CASE WHEN :is_failing THEN coalesce(mail_failing_since, now()) END
WHERE id = :id
""")
_QUEUED_AT = text("SELECT created_at FROM jobs WHERE id = :job")
_PROBLEM = text("UPDATE subscriptions SET problem = :problem WHERE id = :id")
_PAUSE = text("UPDATE subscriptions SET problem = :problem, next_at = NULL WHERE id = :id")
# At once would mean to try a receiver that refuses every ten minutes.
_DIED = text("""
UPDATE subscriptions SET problem = jobs.error,
    next_at = CASE WHEN rhythm = 'at once' AND next_at IS NOT NULL
        THEN clock_timestamp() + interval '1 day' ELSE next_at END
FROM jobs
WHERE jobs.id = ANY(:jobs) AND jobs.state = 'dead'
    AND subscriptions.id = CAST(jobs.task ->> 'subscription' AS bigint)
""")
_SUPERSEDED = text("""
SELECT told_until >= CAST(jobs.checkpoint ->> 'until' AS timestamptz)
FROM jobs JOIN subscriptions ON subscriptions.id = CAST(jobs.task ->> 'subscription' AS bigint)
WHERE jobs.id = :job
""")


@dataclass(frozen=True, slots=True)
class Outlet:
    """How messages leave this installation."""

    site: str
    """The address of the site, for links."""
    mail: MailServer | None = None
    networks: Sequence[Network] = ()
    """Private networks that webhooks may be in."""

    def deliver(self, subscription: Subscription, notice: Notice, message_id: str) -> None:
        """Send a message. Raises: MessageRefused, MessageNotSent."""
        places = Places(self.site, f"{self.site}/messages/stop/{subscription.stop_token}")
        if subscription.choice.list_id:
            places = replace(places, overview=f"/lists/{subscription.choice.list_id}")
        if subscription.channel is Channel.WEBHOOK:
            hook = Webhook(subscription.address, subscription.secret or "", self.networks)
            body = write_json(notice, places, hook.host, service_of(hook.url))
            post(hook, body, message_id=message_id)
            return
        if self.mail is None:
            raise MessageNotSent(_("This site cannot send e-mail: PPCFETCH_MAIL_URL is not set."))
        mail = Mail(
            subscription.address,
            notice.subject,
            write_text(notice, places),
            write_html(notice, places),
            message_id=f"<{message_id}@{self.mail.sender.domain}>",
            headers={
                "List-Unsubscribe": f"<{places.stop}>",
                "List-Unsubscribe-Post": "List-Unsubscribe=One-Click",
            },
        )
        send(self.mail, mail)


def send_message(run: Run, *, database: Engine, steps: Steps, outlet: Outlet) -> Iterator[None]:
    """Send one message, unless nothing is new.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    task = run.lease.job.task
    with translated(), database.connect() as connection:
        subscription = read_subscription(connection, task["subscription"])
    if subscription is None or (subscription.next_at is None and not task["test"]):
        steps.save(run, {}, ended=True)
        return
    if "notice" not in run.lease.job.checkpoint:
        prepared, held = finding.prepare_and_hold(database, subscription, is_test=task["test"])
        notice, until, position = prepared
        if notice is None:
            note = partial(_note_told, subscription.id, until, position, sent=False, held=held)
            steps.save(run, {}, write=note, ended=True)
            return
        written = {"notice": notice.to_json(), "until": until.isoformat(), "held": held}
        steps.save(run, {**written, "id": secrets.token_hex(12)})
        yield
    _send(run, subscription, database=database, steps=steps, outlet=outlet)


def _send(
    run: Run, subscription: Subscription, *, database: Engine, steps: Steps, outlet: Outlet
) -> None:
    job = run.lease.job
    stored, is_test = job.checkpoint, job.task["test"]
    until = None if is_test else datetime.fromisoformat(stored["until"])
    notice = Notice.from_json(stored["notice"])
    if since := subscription.mail_failing_since:
        late = _("This site could not send you e-mail from {} until now.").format(moment(since))
        notice = replace(notice, notes=(late, *notice.notes))
    try:
        outlet.deliver(subscription, notice, stored["id"])
    except (MessageNotSent, MessageRefused) as error:
        is_ours = False
        if subscription.channel is Channel.MAIL and not is_test:
            with translated(), database.begin() as connection:
                queued_at = connection.execute(_QUEUED_AT, {"job": job.id}).one().created_at
                is_ours = not is_recipients_fault(connection, error, queued_at)
                connection.execute(_MAIL_FAILING, {"id": subscription.id, "is_failing": is_ours})
        # Only the owner can repair a receiver, so no job dies and no operator is alarmed. The news
        # stays untold. Whoever waits for a test can try again.
        is_final = isinstance(error, MessageRefused) or job.attempts + 1 >= ATTEMPTS_IN_OUTAGE
        if is_test or (is_final and not is_ours):
            note = _PROBLEM if is_test else _PAUSE
            values = {"id": subscription.id, "problem": str(error)}
            steps.save(run, {}, write=lambda found: found.execute(note, values), ended=True)
            return
        delay = min(FIRST_DELAY * (1 << min(job.attempts, 10)), MAX_DELAY)
        asked = error.retry_after if isinstance(error, MessageNotSent) else None
        raise MessageNotSent(str(error), retry_after=max(delay, asked or delay)) from error
    told = partial(
        _note_told,
        subscription.id,
        until,
        notice.position,
        sent=True,
        watch_position=notice.watch_position,
        held=stored.get("held", ()),
    )
    steps.save(run, {}, write=told, ended=True)


def _note_told(
    subscription_id: int,
    until: datetime | None,
    position: int | None,
    connection: Connection,
    *,
    sent: bool,
    held: Sequence[int],
    watch_position: int = 0,
) -> None:
    """Store how far a subscription has been told. A test, without `until`, tells nothing."""
    values = {"id": subscription_id, "until": until, "sent": sent}
    connection.execute(_SENT, values)
    if until is not None:
        if position is None:
            position = connection.scalar(_POSITION_AT, values)
        connection.execute(_TOLD, values | {"position": position})
        connection.execute(_TOLD_NOTICES, values | {"position": watch_position})
        store_held_events(connection, subscription_id, held)


class MessageJobs:
    """What the end of a message's job means (`ppcfetch.queue.postgres.kinds.Kind`)."""

    def ended(self, connection: Connection, job_ids: Sequence[int]) -> None:
        """Store for the person why a message could not be sent."""
        connection.execute(_DIED, {"jobs": list(job_ids)})

    def reopened(self, connection: Connection, job_id: int) -> None:
        """Allow another attempt, unless a later message has said the same."""
        if connection.scalar(_SUPERSEDED, {"job": job_id}):
            raise NotAllowedNow("a later message has said the same")
