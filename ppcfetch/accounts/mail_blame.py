"""Decide whether an e-mail failed because of its recipient or because of our mail server.

Only a failing server raises an alarm for operators. An ambiguous refusal is blamed on the recipient
if the server has accepted another e-mail since the refused one was queued.
"""

from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.errors import MessageNotSent, MessageRefused
from ppcfetch.infrastructure.database.facts import upsert_fact_sql
from ppcfetch.infrastructure.mail import MailboxUnavailable, UnexplainedRefusal

_RECORD_SENT = text(upsert_fact_sql("'account mail sent'", "CAST(now() AS text)"))

# A successful e-mail counts for a day only, because the server may have refused everything since.
_IS_OTHER_MAIL_GOING_OUT = text("""
SELECT greatest(
    (SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'account mail sent'),
    (SELECT max(sent_at) FROM subscriptions WHERE channel = 'mail')
) > greatest(:queued_at, now() - interval '1 day')
""")


def record_account_mail_sent(connection: Connection) -> None:
    """Store that the mail server has just accepted a mail about an account."""
    connection.execute(_RECORD_SENT)


def is_recipients_fault(
    connection: Connection, failure: MessageNotSent | MessageRefused, queued_at: datetime
) -> bool:
    """Return whether a failure to send affects only this recipient's address."""
    if isinstance(failure, UnexplainedRefusal):
        return bool(connection.scalar(_IS_OTHER_MAIL_GOING_OUT, {"queued_at": queued_at}))
    return isinstance(failure, (MessageRefused, MailboxUnavailable))
