"""The worker job that sends one notification by e-mail or webhook; see `send_notification`.

Suppose that the mail server is down when Monday's e-mail is due. The job has saved the content (a
`Notice`) in its checkpoint, so each retry sends the same content under the same ID. The news is
marked as reported only after it was sent. A duplicate arrives only if success is never recorded:
the response is lost, or the worker dies or loses its lease just after sending.

Three columns of `subscriptions` say how far a subscription has been reported:

- `told_position` is the serial number of the last event, such as a price cut.
- `told_notice` is the serial number of the last report about a watch, such as a late check.
- `told_until` is the time up to which the last notification covered the news.
"""

import secrets
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from sqlalchemy import Connection, Engine

from ppcfetch.accounts.mail_blame import is_recipients_fault
from ppcfetch.errors import MessageNotSent, MessageRefused, NotAllowedNow
from ppcfetch.formatting import _, format_moment
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.mail import Mail, MailServer, send
from ppcfetch.notifications.chat import service_of
from ppcfetch.notifications.deferred_events import store_deferred_events
from ppcfetch.notifications.notice import Notice
from ppcfetch.notifications.paused_alerts import mark_pauses_reported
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
_MAX_DOUBLINGS = 10  # Keeps the uncapped delay from overflowing.

type _SendError = MessageNotSent | MessageRefused


@dataclass(frozen=True, slots=True)
class _Progress:
    """What a subscription's columns become once a notification has been sent."""

    told_until: datetime
    told_position: int | None  # None for a notice that an older release stored without it.
    deferred_ids: Sequence[int]  # The events that are kept for a later notification.
    told_notice: int = 0
    paused_alert_ids: Sequence[int] = ()  # The brand alerts whose pause was reported.


@dataclass(frozen=True, slots=True)
class NotificationSender:
    """Sends notifications using this installation's mail and webhook settings."""

    site: str
    mail: MailServer | None = None
    networks: Sequence[Network] = ()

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
    notification). Between preparing and sending, the checkpoint has these keys:

    - `notice`: the content.
    - `until`: the time up to which the content covers the news.
    - `held`: the IDs of the events that are deferred to a later notification.
    - `id`: the message ID, which every retry reuses.
    - `audience`: the list and the kind of receiver for which the content was written.

    The job ends early if there is nothing to report, or the subscription is paused or deleted.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    task = run.lease.job.task
    with translate_db_errors(), database.connect() as connection:
        subscription = read_subscription(connection, task["subscription"])
    # A paused subscription has no `next_at`. Its user may still ask for a test.
    if subscription is None or (subscription.next_at is None and not task["test"]):
        steps.save(run, {}, ended=True)
        return
    # A retry reuses the saved content, unless the user has since chosen another list or kind of
    # receiver. One client's channel would otherwise get the news that was written for another's.
    saved = run.lease.job.checkpoint
    audience = {"list": subscription.choice.list_id, "is_program": subscription.is_json_webhook}
    saved_audience = saved.get("audience", audience)  # An older release saved none.
    if "notice" not in saved or saved_audience != audience:
        prepared = prepare_notification(database, subscription, is_test=task["test"])
        if prepared.notice is None:

            def record_nothing_to_send(connection: Connection) -> None:
                _clear_problem(connection, subscription.id, was_sent=False)
                progress = _Progress(prepared.until, prepared.position, prepared.deferred_ids)
                _mark_reported(connection, subscription.id, progress)

            steps.save(run, {}, write=record_nothing_to_send, ended=True)
            return
        checkpoint = {
            "notice": prepared.notice.to_json(),
            "until": prepared.until.isoformat(),
            "held": prepared.deferred_ids,
            "id": secrets.token_hex(12),
            "audience": audience,
        }
        steps.save(run, checkpoint)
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
    notice = Notice.from_json(checkpoint["notice"])
    progress = None  # A test leaves the news unreported.
    if not is_test:
        progress = _Progress(
            told_until=datetime.fromisoformat(checkpoint["until"]),
            told_position=notice.position,
            deferred_ids=checkpoint.get("held", ()),
            told_notice=notice.watch_position,
            paused_alert_ids=notice.paused_alert_ids,
        )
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

    def record_success(connection: Connection) -> None:
        _clear_problem(connection, subscription.id, was_sent=True)
        if progress is not None:
            _mark_reported(connection, subscription.id, progress)

    steps.save(run, {}, write=record_success, ended=True)


def _handle_failure(
    run: JobRun,
    subscription: Subscription,
    error: _SendError,
    *,
    database: Engine,
    steps: JobStepStore,
) -> None:
    """End the job and record why it could not send, or raise MessageNotSent to have it retried."""
    job, problem = run.lease.job, str(error)
    if job.task["test"]:  # The user can simply repeat a failed test.
        record = t"UPDATE subscriptions SET problem = {problem} WHERE id = {subscription.id}"
        steps.save(run, {}, write=lambda connection: run_sql(connection, record), ended=True)
        return

    # If the site's mail server is to blame, keep retrying instead of pausing the subscription.
    is_our_fault = False
    if subscription.channel is Channel.MAIL:
        with translate_db_errors(), database.begin() as connection:
            is_our_fault = _record_mail_failure(connection, subscription.id, job.id, error)

    # Only the subscriber can fix a broken receiver, so pause the subscription and end the job
    # normally, which raises no operator alarm. The news stays unreported.
    is_final = isinstance(error, MessageRefused) or job.attempts + 1 >= ATTEMPTS_IN_OUTAGE
    if is_final and not is_our_fault:
        pause = t"""
            UPDATE subscriptions SET problem = {problem}, next_at = NULL
            WHERE id = {subscription.id}
        """
        steps.save(run, {}, write=lambda connection: run_sql(connection, pause), ended=True)
        return

    delay = min(FIRST_RETRY_DELAY * 2 ** min(job.attempts, _MAX_DOUBLINGS), MAX_RETRY_DELAY)
    if isinstance(error, MessageNotSent) and error.retry_after:
        delay = max(delay, error.retry_after)
    raise MessageNotSent(problem, retry_after=delay) from error


def _record_mail_failure(
    connection: Connection, subscription_id: int, job_id: int, error: _SendError
) -> bool:
    """Return whether the site's mail server is to blame, and if so record since when it fails."""
    select_job = t"SELECT created_at FROM jobs WHERE id = {job_id}"
    queued_at = run_sql(connection, select_job).one().created_at
    is_our_fault = not is_recipients_fault(connection, error, queued_at)
    record_outage = t"""
        UPDATE subscriptions
        SET mail_failing_since =
            CASE WHEN {is_our_fault} THEN coalesce(mail_failing_since, now()) END
        WHERE id = {subscription_id}
    """
    run_sql(connection, record_outage)
    return is_our_fault


def _clear_problem(connection: Connection, subscription_id: int, *, was_sent: bool) -> None:
    update = t"""
        UPDATE subscriptions
        SET problem = NULL,
            mail_failing_since = NULL,
            sent_at = CASE WHEN {was_sent} THEN clock_timestamp() ELSE sent_at END
        WHERE id = {subscription_id}
    """
    run_sql(connection, update)


def _mark_reported(connection: Connection, subscription_id: int, progress: _Progress) -> None:
    """Advance a subscription, so that its next notification begins where this one has ended."""
    position = progress.told_position
    if position is None:
        position = _read_position_at(connection, subscription_id, progress.told_until)
    advance_news = t"""
        UPDATE subscriptions
        SET told_until = {progress.told_until},
            told_position = greatest(told_position, {position}),
            -- `skipped_domains` were added to the subscription by an upgrade, and their news before
            -- `skipped_until` is not sent. The list is of no more use once that time is reported.
            skipped_domains =
                CASE WHEN {progress.told_until} < skipped_until THEN skipped_domains ELSE '{{}}' END
        WHERE id = {subscription_id}
    """
    run_sql(connection, advance_news)
    advance_watch_reports = t"""
        UPDATE subscriptions SET told_notice = greatest(told_notice, {progress.told_notice})
        WHERE id = {subscription_id}
    """
    run_sql(connection, advance_watch_reports)
    store_deferred_events(connection, subscription_id, progress.deferred_ids)
    mark_pauses_reported(connection, subscription_id, progress.paused_alert_ids)


def _read_position_at(connection: Connection, subscription_id: int, until: datetime) -> int:
    """Return the position just before the first unreported news that became known after `until`."""
    select_position = t"""
        SELECT coalesce(min(position) - 1, last_position())
        FROM (
            SELECT position, known_at FROM events
            UNION ALL SELECT position, found_at FROM brand_ads
            UNION ALL SELECT position, found_at FROM brand_findings
        ) news
        WHERE known_at > {until}
            AND position > (SELECT told_position FROM subscriptions WHERE id = {subscription_id})
    """
    position: int = run_sql(connection, select_position).scalar_one()
    return position


class NotificationJobs:
    """The queue's hooks for notification jobs (`ppcfetch.queue.postgres.kinds.JobKindHooks`)."""

    def ended(self, connection: Connection, job_ids: Sequence[int]) -> None:
        """Copy the errors of dead jobs to their subscriptions, where users can see them."""
        copy_errors = t"""
            UPDATE subscriptions
            SET problem = jobs.error,
                -- Delay "at once" by a day, or a refusing receiver is tried every ten minutes.
                next_at = CASE
                    WHEN rhythm = 'at once' AND next_at IS NOT NULL
                        THEN clock_timestamp() + interval '1 day'
                    ELSE next_at
                END
            FROM jobs
            WHERE jobs.id = ANY({list(job_ids)}) AND jobs.state = 'dead'
                AND subscriptions.id = CAST(jobs.task ->> 'subscription' AS bigint)
        """
        run_sql(connection, copy_errors)

    def reopened(self, connection: Connection, job_id: int) -> None:
        """Refuse to retry a job whose news a later notification has already covered."""
        is_superseded = t"""
            SELECT told_until >= CAST(jobs.checkpoint ->> 'until' AS timestamptz)
            FROM jobs
            JOIN subscriptions ON subscriptions.id = CAST(jobs.task ->> 'subscription' AS bigint)
            WHERE jobs.id = {job_id}
        """
        if run_sql(connection, is_superseded).scalar():
            raise NotAllowedNow("a later message has said the same")
