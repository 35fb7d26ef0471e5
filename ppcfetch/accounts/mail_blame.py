"""Decide whether an e-mail failed because of its recipient or because of our mail server.

Only a failing server raises an alarm for operators. An ambiguous refusal is blamed on the recipient
if the server has accepted another e-mail since the refused one was queued.
"""

from datetime import datetime

from sqlalchemy import Connection

from ppcfetch.errors import MessageNotSent, MessageRefused
from ppcfetch.infrastructure.database.facts import upsert_fact_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.mail_refusals import MailboxUnavailable, UnexplainedRefusal


def record_account_mail_sent(connection: Connection) -> None:
    """Store that the mail server has just accepted a mail about an account."""
    run_sql(connection, upsert_fact_sql(t"'account mail sent'", t"CAST(now() AS text)"))


def is_recipients_fault(
    connection: Connection, failure: MessageNotSent | MessageRefused, queued_at: datetime
) -> bool:
    """Return whether a failure to send affects only this recipient's address."""
    if isinstance(failure, UnexplainedRefusal):
        # A successful e-mail counts for a day only, because the server may have refused everything
        # since.
        query = t"""
            SELECT greatest(
                (SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'account mail sent'),
                (SELECT max(sent_at) FROM subscriptions WHERE channel = 'mail')
            ) > greatest({queued_at}, now() - interval '1 day')
        """
        return bool(run_sql(connection, query).scalar())
    return isinstance(failure, (MessageRefused, MailboxUnavailable))
