"""The worker job that sends one notification by e-mail or webhook; see `send_notification`.

The job first saves the content (a `Notice`) in its checkpoint, so retries send the same content
under the same ID. After sending, it advances the subscription's `told_position`, the serial number
of the last reported event. A duplicate arrives only if success is never recorded: the response is
lost, or the worker dies or loses its lease just after sending.
"""

import secrets
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial

from sqlalchemy import Connection, Engine, text

from ppcfetch.accounts.mail_blame import is_recipients_fault
from ppcfetch.errors import MessageNotSent, MessageRefused, NotAllowedNow
from ppcfetch.formatting import _, format_moment
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.mail import Mail, MailServer, send
from ppcfetch.notifications.chat import service_of
from ppcfetch.notifications.deferred_events import store_deferred_events
from ppcfetch.notifications.notice import Notice
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import (
    Channel,
    Subscription,
    read_subscription,
)
from ppcfetch.notifications.webhook import Network, Webhook, post
from ppcfetch.notifications.writing import NoticeUrls, write_html, write_json, write_text
from ppcfetch.queue.outcome import ATTEMPTS_IN_OUTAGE
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.worker_ports import JobRun

FIRST_RETRY_DELAY = timedelta(minutes=1)
MAX_RETRY_DELAY = timedelta(hours=1)
"""The cap on the exponential backoff. `ATTEMPTS_IN_OUTAGE` attempts then span two days."""

# Records that news is reported up to a time (`told_until`) and an event (`told_position`).
# `skipped_domains`, whose old news an upgrade has muted, is cleared once that period has passed.
_ADVANCE_POSITION = text("""
UPDATE subscriptions SET told_until = :until, told_position = greatest(told_position, :position),
    skipped_domains = CASE WHEN :until < skipped_until THEN skipped_domains ELSE '{}' END
WHERE id = :id
""")
# `told_notice` is the same kind of cursor for status reports, such as "checks have stopped".
_ADVANCE_WATCH_POSITION = text("""
UPDATE subscriptions SET told_notice = greatest(told_notice, :position) WHERE id = :id
""")
_RECORD_SUCCESS = text("""
UPDATE subscriptions SET problem = NULL, mail_failing_since = NULL,
    sent_at = CASE WHEN :sent THEN clock_timestamp() ELSE sent_at END
WHERE id = :id
""")
# Some notices in queued jobs have a time but no position. This derives the position.
_SELECT_POSITION_AT = text("""
SELECT coalesce(min(position) - 1, last_position()) FROM (
    SELECT position, known_at FROM events
    UNION ALL SELECT position, found_at FROM brand_ads
    UNION ALL SELECT position, found_at FROM brand_findings
) news
WHERE known_at > :until AND position > (SELECT told_position FROM subscriptions WHERE id = :id)
""")
_SET_MAIL_FAILING = text("""
UPDATE subscriptions
SET mail_failing_since = CASE WHEN :is_failing THEN coalesce(mail_failing_since, now()) END
WHERE id = :id
""")
_SELECT_QUEUED_AT = text("SELECT created_at FROM jobs WHERE id = :job")
_RECORD_PROBLEM = text("UPDATE subscriptions SET problem = :problem WHERE id = :id")
_PAUSE_SUBSCRIPTION = text(
    "UPDATE subscriptions SET problem = :problem, next_at = NULL WHERE id = :id"
)
# Delay "at once" subscriptions by a day, or a refusing receiver would be tried every ten minutes.
_RECORD_DEAD_JOBS = text("""
UPDATE subscriptions SET problem = jobs.error,
    next_at = CASE WHEN rhythm = 'at once' AND next_at IS NOT NULL
        THEN clock_timestamp() + interval '1 day' ELSE next_at END
FROM jobs
WHERE jobs.id = ANY(:jobs) AND jobs.state = 'dead'
    AND subscriptions.id = CAST(jobs.task ->> 'subscription' AS bigint)
""")
_SELECT_IS_SUPERSEDED = text("""
SELECT told_until >= CAST(jobs.checkpoint ->> 'until' AS timestamptz)
FROM jobs JOIN subscriptions ON subscriptions.id = CAST(jobs.task ->> 'subscription' AS bigint)
WHERE jobs.id = :job
""")


@dataclass(frozen=True, slots=True)
class NotificationSender:
    """Sends notifications using this installation's mail and webhook settings."""

    site: str
    """The site's base URL, for links."""
    mail: MailServer | None = None
    networks: Sequence[Network] = ()
    """The private networks that webhooks are allowed to reach."""

    def deliver(self, subscription: Subscription, notice: Notice, message_id: str) -> None:
        """Render and send a notice. Raises: MessageRefused, MessageNotSent."""
        urls = NoticeUrls(self.site, f"{self.site}/messages/stop/{subscription.stop_token}")
        if subscription.choice.list_id:
            urls = replace(urls, overview=f"/lists/{subscription.choice.list_id}")
        if subscription.channel is Channel.WEBHOOK:
            hook = Webhook(subscription.address, subscription.secret or "", self.networks)
            body = write_json(notice, urls, hook.host, service_of(hook.url))
            post(hook, body, message_id=message_id)
            return
        if self.mail is None:
            raise MessageNotSent(_("This site cannot send e-mail: PPCFETCH_MAIL_URL is not set."))
        mail = Mail(
            subscription.address,
            notice.marked(notice.subject),
            write_text(notice, urls),
            write_html(notice, urls),
            message_id=f"<{message_id}@{self.mail.sender.domain}>",
            headers={
                "List-Unsubscribe": f"<{urls.stop}>",
                "List-Unsubscribe-Post": "List-Unsubscribe=One-Click",
            },
        )
        send(self.mail, mail)


def send_notification(
    run: JobRun, *, database: Engine, steps: JobStepStore, outlet: NotificationSender
) -> Iterator[None]:
    """Prepare and save a notification, yield to the worker, then send it.

    The task has the keys `subscription` (its ID) and `test` (whether the user asked for a test
    notification). Between preparing and sending, the checkpoint has `notice` (the content), `until`
    (the time up to which it covers the news), `held` (the IDs of the events that are deferred to a
    later notification), `id` (the message ID, which every retry reuses) and `audience` (see below).

    The job ends early if there is nothing to report, or the subscription is paused or deleted.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    task = run.lease.job.task
    with translate_db_errors(), database.connect() as connection:
        subscription = read_subscription(connection, task["subscription"])
    if subscription is None or (subscription.next_at is None and not task["test"]):
        steps.save(run, {}, ended=True)
        return
    # A retry reuses the saved content, unless the user has since chosen another list or kind of
    # receiver. One client's channel would otherwise get the news that was written for another's.
    saved = run.lease.job.checkpoint
    audience = {"list": subscription.choice.list_id, "is_program": subscription.is_json_webhook}
    if "notice" not in saved or saved.get("audience", audience) != audience:
        prepared = prepare_notification(database, subscription, is_test=task["test"])
        notice, until, position, deferred = prepared
        if notice is None:
            record = partial(
                _record_reported, subscription.id, until, position, sent=False, deferred=deferred
            )
            steps.save(run, {}, write=record, ended=True)
            return
        checkpoint = {"notice": notice.to_json(), "until": until.isoformat(), "held": deferred}
        steps.save(run, {**checkpoint, "id": secrets.token_hex(12), "audience": audience})
        yield
    _send_saved_notice(run, subscription, database=database, steps=steps, outlet=outlet)


def _send_saved_notice(
    run: JobRun,
    subscription: Subscription,
    *,
    database: Engine,
    steps: JobStepStore,
    outlet: NotificationSender,
) -> None:
    """Send the checkpoint's notice. On failure, record the problem or raise to be retried."""
    checkpoint, is_test = run.lease.job.checkpoint, run.lease.job.task["test"]
    until = None if is_test else datetime.fromisoformat(checkpoint["until"])
    notice = Notice.from_json(checkpoint["notice"])
    if since := subscription.mail_failing_since:
        note = _("This site could not send you e-mail from {} until now.").format(
            format_moment(since)
        )
        notice = replace(notice, notes=(note, *notice.notes))
    try:
        outlet.deliver(subscription, notice, checkpoint["id"])
    except (MessageNotSent, MessageRefused) as error:
        _handle_failure(run, subscription, error, database=database, steps=steps)
        return
    record = partial(
        _record_reported,
        subscription.id,
        until,
        notice.position,
        sent=True,
        watch_position=notice.watch_position,
        deferred=checkpoint.get("held", ()),
    )
    steps.save(run, {}, write=record, ended=True)


def _handle_failure(
    run: JobRun,
    subscription: Subscription,
    error: MessageNotSent | MessageRefused,
    *,
    database: Engine,
    steps: JobStepStore,
) -> None:
    """End the job and record why it could not send, or raise MessageNotSent to have it retried."""
    job = run.lease.job
    is_test = job.task["test"]
    # If the site's mail server is to blame, keep retrying instead of pausing the subscription.
    is_our_fault = False
    if subscription.channel is Channel.MAIL and not is_test:
        with translate_db_errors(), database.begin() as connection:
            queued_at = connection.execute(_SELECT_QUEUED_AT, {"job": job.id}).one().created_at
            is_our_fault = not is_recipients_fault(connection, error, queued_at)
            connection.execute(
                _SET_MAIL_FAILING, {"id": subscription.id, "is_failing": is_our_fault}
            )
    # Only the subscriber can fix a broken receiver, so end the job normally and raise no operator
    # alarm. The news stays unreported. A user can simply repeat a failed test.
    is_final = isinstance(error, MessageRefused) or job.attempts + 1 >= ATTEMPTS_IN_OUTAGE
    if is_test or (is_final and not is_our_fault):
        statement = _RECORD_PROBLEM if is_test else _PAUSE_SUBSCRIPTION
        parameters = {"id": subscription.id, "problem": str(error)}
        steps.save(
            run, {}, write=lambda connection: connection.execute(statement, parameters), ended=True
        )
        return
    delay = min(FIRST_RETRY_DELAY * 2 ** min(job.attempts, 10), MAX_RETRY_DELAY)
    if isinstance(error, MessageNotSent) and error.retry_after:
        delay = max(delay, error.retry_after)
    raise MessageNotSent(str(error), retry_after=delay) from error


def _record_reported(
    subscription_id: int,
    until: datetime | None,
    position: int | None,
    connection: Connection,
    *,
    sent: bool,
    deferred: Sequence[int],
    watch_position: int = 0,
) -> None:
    """Clear the subscription's problem. Advance its position unless `until` is None (a test)."""
    parameters = {"id": subscription_id, "until": until, "sent": sent}
    connection.execute(_RECORD_SUCCESS, parameters)
    if until is not None:
        if position is None:
            position = connection.scalar(_SELECT_POSITION_AT, parameters)
        connection.execute(_ADVANCE_POSITION, parameters | {"position": position})
        connection.execute(_ADVANCE_WATCH_POSITION, parameters | {"position": watch_position})
        store_deferred_events(connection, subscription_id, deferred)


class NotificationJobs:
    """The queue's hooks for notification jobs (`ppcfetch.queue.postgres.kinds.JobKindHooks`)."""

    def ended(self, connection: Connection, job_ids: Sequence[int]) -> None:
        """Copy the errors of dead jobs to their subscriptions, where users can see them."""
        connection.execute(_RECORD_DEAD_JOBS, {"jobs": list(job_ids)})

    def reopened(self, connection: Connection, job_id: int) -> None:
        """Refuse to retry a job whose news a later notification has already covered."""
        if connection.scalar(_SELECT_IS_SUPERSEDED, {"job": job_id}):
            raise NotAllowedNow("a later message has said the same")
