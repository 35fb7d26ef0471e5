"""The queue of account e-mails: password resets, registrations, invitations, address changes.

Ada submits the "forgot password" form. That only adds a row to the table `account_mail`, so the
response takes equally long whether or not she has an account. `send_due` later creates her link and
e-mails it. A failed e-mail is retried with exponential backoff for a day.

The website's process sends these e-mails, not the workers, because whoever can create or read a
password link can take over an account. Each attempt creates a new link, so no link is stored in the
queue, and a delayed e-mail's link is still valid for its full lifetime.

A database that was restored from a backup sends nothing if it is a copy for a *drill* (a rehearsal
of a recovery), or while the site is *closed*, which lasts until an operator opens it.
"""

import re
from collections.abc import Callable
from datetime import datetime, timedelta
from string.templatelib import Template
from typing import Any
from urllib.parse import urlencode

import structlog
from sqlalchemy import Connection, Engine, Row

from ppcfetch.accounts.address_changes import AddressChanges
from ppcfetch.accounts.links import LINK_TTL, PasswordLinks, invitation_ttl
from ppcfetch.accounts.mail_blame import is_recipients_fault, record_account_mail_sent
from ppcfetch.accounts.passwords import INVITED, UNCONFIRMED
from ppcfetch.accounts.undelivered import set_invitation_error
from ppcfetch.accounts.users import EmailAddress, UserAccount, Users
from ppcfetch.errors import MessageNotSent, MessageRefused
from ppcfetch.followed import visible_lists_sql
from ppcfetch.formatting import _, duration
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.releases import refuse_if_outdated
from ppcfetch.infrastructure.database.restored import IS_CLOSED_SQL, is_drill
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.mail import Mail, render

FIRST_DELAY = timedelta(minutes=1)
"""The first retry delay outlasts any attempt, so no other process sends the e-mail meanwhile."""
MAX_DELAY = timedelta(minutes=15)
GIVE_UP_AFTER = timedelta(days=1)
MAIL_ALARM_DELAY = timedelta(minutes=10)
UNUSED_ACCOUNT_TTL = timedelta(days=7)

_RESET_SUBJECT = _("Set your password for ppcfetch")
_RESET_TEXT = _("""\
Somebody, probably you, asked to set the password of your ppcfetch account. To do so, open:

{link}

It works once, within {time}. If it was not you, ignore this message.
""")
WELCOME_SUBJECT = _("Finish registering with ppcfetch")
WELCOME_TEXT = _("""\
Somebody, probably you, registered with this address. To finish, choose a password:

{link}

The link works once, within {time}. If it was not you, ignore this message.
""")
INVITATION_SUBJECT = _("You are invited to ppcfetch")
INVITATION_TEXT = _("""\
An operator has created a ppcfetch account for you. To begin, choose a password:

{link}

The link works once, within {time}. If it has expired, ask for a new invitation.
""")
_INVITED_BY_SUBJECT = _("{sender} has invited you to ppcfetch")
_INVITED_BY_TEXT = _("""\
{sender} has invited you to ppcfetch, which shows who runs Google ads to a domain and what they \
say. To join, choose a password:

{link}

The link works once, within {time}. If it has expired, ask for a new invitation.
""")


_TOKEN_PATTERN = re.compile(r"(?<=/password/)\S+|(?<=/address/)\S+|[\w-]{40,}")
"""Matches tokens to redact from errors: a spam filter may quote the link that it refuses."""


class AccountMail:
    """Queues and sends account e-mails. The engine needs the website's database privileges.

    `site` is always the base URL for links. Raises: DatabaseUnavailable.
    """

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._users = Users(engine)
        self._links = PasswordLinks(engine)
        self._changes = AddressChanges(engine)

    def request(
        self,
        email: EmailAddress,
        *,
        is_new: bool,
        is_invitation: bool = False,
        return_path: str | None = None,
    ) -> None:
        """Queue an e-mail with a password link. The timing does not reveal who has an account.

        `is_new` means a registration: a missing account is created when the e-mail is sent.
        `return_path` is the page of this site that opens once the password is set.
        """
        query = t"""
            INSERT INTO account_mail (email, is_new, is_invitation, return_path)
            VALUES ({email.text}, {is_new}, {is_invitation}, {return_path})
            ON CONFLICT (email) DO UPDATE
            -- With a new ID, the request is not deleted when an attempt in progress succeeds.
            SET id = excluded.id,
                is_new = account_mail.is_new OR excluded.is_new,
                is_invitation = account_mail.is_invitation OR excluded.is_invitation,
                return_path = excluded.return_path,
                created_at = now(),
                due_at = now(),
                attempts = 0
        """
        self._execute(query)

    def send_next(self, send: Callable[[Mail], None], site: str) -> bool:
        """Try to send the next due e-mail. Return False if none was due."""
        with translate_db_errors(), self._engine.begin() as connection:
            queued = _lease_next_mail(connection)
            if queued is None:
                return False
            refuse_if_outdated(connection)
        if queued.change_id is None:
            self._send_password_mail(queued, send, site)
        else:
            self._send_address_mail(queued, send, site)
        return True

    def send_link_now(
        self, account: UserAccount, link: str, send: Callable[[Mail], None]
    ) -> str | None:
        """E-mail a link for a new password once, for an operator who waits to see the outcome.

        Return why the e-mail was not sent, or None if the mail server has accepted it.
        """
        if is_drill(self._engine):
            return _("This site is a copy for a drill, and sends no mail.")
        try:
            send(_password_mail(account, link, LINK_TTL, is_invitation=False))
        except (MessageNotSent, MessageRefused) as failure:
            return _without_tokens(failure)
        with translate_db_errors(), self._engine.begin() as connection:
            record_account_mail_sent(connection)
        return None

    def work(self, send: Callable[[Mail], None] | None, site: str) -> None:
        """Delete old requests, unconfirmed accounts and expired invitations; send what is due."""
        with translate_db_errors(), self._engine.begin() as connection:
            refuse_if_outdated(connection)
            query = t"""
                DELETE FROM account_mail
                WHERE created_at < now() - CAST({GIVE_UP_AFTER} AS interval) AND NOT {IS_CLOSED_SQL}
            """
            run_sql(connection, query)
        self._delete_unused_accounts()
        self._changes.delete_expired()
        self.send_due(send, site)

    def send_due(self, send: Callable[[Mail], None] | None, site: str) -> None:
        """Try to send all due e-mails. Do nothing if `send` is None (no mail server)."""
        while send is not None and self.send_next(send, site):
            pass

    def _send_password_mail(
        self, queued: Row[Any], send: Callable[[Mail], None], site: str
    ) -> None:
        log = structlog.get_logger()
        account = self._find_or_register_account(queued)
        if account is None or account.is_disabled:
            self._dequeue(queued)
            log.info("password_link.not_sent")
            return

        mail = self._compose_password_mail(queued, account, site)
        error = self._try_sending(queued, send, mail)
        if error is None:
            # Any delivered link makes the error of an earlier invitation obsolete.
            set_invitation_error(self._engine, account.user.id, None)
            self._dequeue(queued)
            log.info("password_link.sent")
            return

        if queued.is_invitation:
            # Operators are shown why an invitation has failed.
            set_invitation_error(self._engine, account.user.id, error)
        log.warning("password_link.failed", error=error)

    def _compose_password_mail(self, queued: Row[Any], account: UserAccount, site: str) -> Mail:
        """Create a password link, and return the e-mail that carries it."""
        link_ttl = LINK_TTL
        if queued.is_invitation:
            link_ttl = invitation_ttl(account)
        token = self._links.create(
            account.user.id, replace=_revokes_earlier_links(queued, account), life=link_ttl
        )
        link = f"{site}/password/{token}"
        if queued.return_path:
            link += f"?{urlencode({'next': queued.return_path})}"
        return _password_mail(account, link, link_ttl, is_invitation=queued.is_invitation)

    def _send_address_mail(self, queued: Row[Any], send: Callable[[Mail], None], site: str) -> None:
        composed = self._changes.compose(queued.change_id, site)
        if composed is None:
            self._dequeue(queued)
            return
        recipient, subject, body, link = composed
        error = self._try_sending(queued, send, _build_mail(recipient, subject, body, link))
        if error is None:
            self._dequeue(queued)
        else:
            structlog.get_logger().warning("address_mail.failed", error=error)

    def _try_sending(
        self, queued: Row[Any], send: Callable[[Mail], None], mail: Mail
    ) -> str | None:
        """Send an e-mail and record the outcome. Return the error, or None on success."""
        try:
            send(mail)
        except (MessageNotSent, MessageRefused) as failure:
            self._record_failure(queued, failure)
            return _without_tokens(failure)
        with translate_db_errors(), self._engine.begin() as connection:
            record_account_mail_sent(connection)
        return None

    def _record_failure(self, queued: Row[Any], failure: MessageNotSent | MessageRefused) -> None:
        """Give up an e-mail that was refused for good. Any other stays queued for its retry."""
        with translate_db_errors(), self._engine.connect() as connection:
            is_bad_mailbox = is_recipients_fault(connection, failure, queued.created_at)
        if isinstance(failure, MessageRefused):
            self._dequeue(queued)
            return
        # A stored error raises an alarm, which one recipient's bad mailbox must not do.
        error = None if is_bad_mailbox else _without_tokens(failure)
        self._execute(t"UPDATE account_mail SET error = {error} WHERE id = {queued.id}")

    def _find_or_register_account(self, queued: Row[Any]) -> UserAccount | None:
        email = EmailAddress(queued.email)
        account = self._users.by_email(email)
        if account is None and queued.is_new:
            account = UserAccount(self._users.add(email, UNCONFIRMED), UNCONFIRMED)
            structlog.get_logger().info("user.registered")
        return account

    def _delete_unused_accounts(self) -> None:
        """Delete old accounts that never got a password, and that nothing depends on."""
        # Such an account has a marker in place of its `password_hash`.
        never_confirmed = t"password_hash = {UNCONFIRMED:literal}"
        never_accepted = t"password_hash = {INVITED:literal}"
        an_operator_can_sign_in = t"""
            EXISTS (
                SELECT FROM users AS operators
                WHERE operators.operator
                    AND operators.disabled_at IS NULL
                    AND operators.password_hash NOT IN ({UNCONFIRMED:literal}, {INVITED:literal})
            )
        """
        query = t"""
            DELETE FROM users
            WHERE created_at < now() - CAST({UNUSED_ACCOUNT_TTL} AS interval)
                AND disabled_at IS NULL
                AND (
                    ({never_confirmed} AND NOT operator AND NOT colleague)
                    -- An invited operator stays unless somebody could repeat the invitation.
                    OR ({never_accepted} AND (NOT operator OR {an_operator_can_sign_in}))
                )
                -- No link is valid or about to be sent.
                AND NOT EXISTS (
                    SELECT FROM password_links WHERE user_id = users.id AND expires_at > now()
                )
                AND NOT EXISTS (SELECT FROM account_mail WHERE email = users.email)
                -- The account has no API key, and no list of its own.
                AND NOT EXISTS (SELECT FROM api_keys WHERE user_id = users.id)
                AND NOT EXISTS (
                    SELECT FROM ({visible_lists_sql(t"users.id")}) AS visible_lists
                    WHERE visible_lists.user_id = users.id
                )
        """
        self._execute(query)

    def _dequeue(self, queued: Row[Any]) -> None:
        self._execute(t"DELETE FROM account_mail WHERE id = {queued.id}")

    def _execute(self, statement: Template) -> None:
        with translate_db_errors(), self._engine.begin() as connection:
            run_sql(connection, statement)


def _revokes_earlier_links(queued: Row[Any], account: UserAccount) -> bool:
    # A retry must not revoke a link that an operator passed on, or that did arrive.
    if queued.attempts != 1:
        return False
    # The "forgot password" form, which anybody can submit, must not revoke an invitation.
    if account.password_hash == INVITED:
        return bool(queued.is_invitation)
    return True


def _without_tokens(failure: Exception) -> str:
    return _TOKEN_PATTERN.sub("…", str(failure))


def _lease_next_mail(connection: Connection) -> Row[Any] | None:
    """Return a due e-mail, and schedule its retry in advance: after 1, 2, 4, 8, then 15 minutes."""
    doubled_delay = t"CAST({FIRST_DELAY} AS interval) * 2 ^ least(attempts, 10)"
    query = t"""
        UPDATE account_mail
        SET attempts = attempts + 1,
            due_at = clock_timestamp() + least({doubled_delay}, CAST({MAX_DELAY} AS interval))
        WHERE id = (
            SELECT id FROM account_mail
            WHERE due_at <= clock_timestamp()
                AND created_at >= now() - CAST({GIVE_UP_AFTER} AS interval)
                -- A copy for a drill sends nothing.
                AND NOT EXISTS (SELECT FROM facts WHERE name = 'drill')
                AND NOT {IS_CLOSED_SQL}  -- The e-mail's link would not work yet.
            ORDER BY attempts, id
            LIMIT 1
            FOR UPDATE SKIP LOCKED
        )
        RETURNING id, email, is_new, is_invitation, attempts, change_id, created_at, return_path
    """
    return run_sql(connection, query).one_or_none()


def release_held_mail(connection: Connection, closed_since: datetime) -> None:
    """Give the e-mails that were queued while the site was closed their full time to be sent."""
    query = t"UPDATE account_mail SET created_at = now() WHERE created_at >= {closed_since}"
    run_sql(connection, query)


def read_mail_failure(engine: Engine) -> str | None:
    """Return our mail server's error if a failing e-mail is older than `MAIL_ALARM_DELAY`."""
    query = t"""
        SELECT error FROM account_mail
        WHERE error IS NOT NULL AND created_at < now() - CAST({MAIL_ALARM_DELAY} AS interval)
        ORDER BY created_at LIMIT 1
    """
    with translate_db_errors(), engine.connect() as connection:
        error: str | None = run_sql(connection, query).scalar()
    return error


def _password_mail(
    account: UserAccount, link: str, link_ttl: timedelta, *, is_invitation: bool
) -> Mail:
    if is_invitation and account.invited_by:
        subject, template = _INVITED_BY_SUBJECT.format(sender=account.invited_by), _INVITED_BY_TEXT
    elif is_invitation:
        subject, template = INVITATION_SUBJECT, INVITATION_TEXT
    elif account.password_hash == UNCONFIRMED:
        subject, template = WELCOME_SUBJECT, WELCOME_TEXT
    else:
        subject, template = _RESET_SUBJECT, _RESET_TEXT
    body = template.format(link=link, time=duration(link_ttl), sender=account.invited_by)
    return _build_mail(account.user.email, subject, body, link)


def _build_mail(to: str, subject: str, body: str, link: str | None) -> Mail:
    html = render("account.html", subject=subject, paragraphs=body.split("\n\n"), link=link)
    return Mail(to, subject, body, html)
