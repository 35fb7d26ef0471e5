"""Decide what it means when a mail server refuses an e-mail, and whether to retry.

| The server's reply | Fault | Exception |
| --- | --- | --- |
| 550 5.1.1 User unknown | the recipient's, for good | `MessageRefused` |
| 452 4.2.2 Mailbox full | the recipient's, for now | `MailboxUnavailable` |
| 554 5.7.1 Relay access denied | our setup's | `MessageNotSent` |
| 550 Administrative prohibition | unknown | `UnexplainedRefusal` |

Only `MessageRefused` is final. Servers word their replies freely, so patterns search the text.
"""

import re

from ppcfetch.errors import MessageNotSent, MessageRefused

MAX_REPLY_LENGTH = 200
_FIRST_PERMANENT_CODE = 500
"""SMTP reply codes from this one upwards are permanent failures (RFC 5321)."""
_EMAIL_OR_URL_PATTERN = re.compile(r"\S+@\S+|https?://\S+")

# The next patterns search a reply such as "550 5.1.1 User unknown". `\A... ` skips its basic code
# (550) to reach the enhanced status code (5.1.1).
_SENDER_FAULTS = (
    r"\A53[0458] ",  # authentication is required, or has failed
    # The status codes of RFC 3463 for the sender's address, a quota, and security. Servers give
    # 5.7.1 for any reason.
    r"\A... 5\.(?:1\.[78]|4\.5|2\.25\d|7\.(?!1 )\d+) ",
    r"storedrv\.submission",  # Microsoft 365 refuses our submission
    r"relay(?:ing| access)? (?:denied|not)|to relay",
    r"authenticat",
    r"\bsender\b|\bfrom.? (?:addr|head)",  # "From: address", "from header"
    r"(?:not |un)verified|\b(?:spf|dkim|dmarc)\b",
    r"(?:send|sending|daily|hourly) (?:limit|quota)",
    # "your account is not ...", "SMTP user doesn't ..."
    r"\b(?:your(?: \w+)?|sending|smtp|api) (?:user|account) (?:is |was |does ?)?n[o']t",
)
_SENDER_FAULT_PATTERN = re.compile("|".join(_SENDER_FAULTS), re.IGNORECASE)
"""Matches refusals that come after the recipient is named, but that are caused by our setup."""
_UNKNOWN_USER_PATTERN = re.compile(
    r"\A(?!.*sender).*(?:(?:user|recipient) unknown|(?:unknown|no such) (?:user|recipient))",
    re.IGNORECASE,
)
"""Matches "user unknown", which some servers report with the status code of a policy refusal."""
# "User" or "account", except in a reply about policy (5.7.x) or sending, where it may mean ours.
_RECIPIENT_ACCOUNT = r"\A(?!... 5\.7\.|.*sending).*\b(?:user|account)"
_NOT_FOUND = r"(?:(?:is |was )?not found|does(?: not|n't) exist)"
_RECIPIENT_FAULTS = (
    r"\A... #?[45]\.(?:1\.(?:[1236]|10)|2\.[12])\b",  # bad address; disabled or full mailbox
    r"\A550 5\.4\.1 recipient",  # Microsoft 365's reply for an unknown address
    r"unroute?able address",
    r"(?:no such|unknown|invalid) (?:person|mailbox|recipient)",
    r"(?:mailbox|recipient|user) (?:is )?over ?quota|mailbox quota",
    r"(?:mailbox(?: for user)?|recipient) (?:is )?(?:full|busy|disabled)",
    rf"(?:mailbox|recipient|{_RECIPIENT_ACCOUNT}) +{_NOT_FOUND}",
    r"\bS2017062302\b",  # Outlook.com's code for an unknown mailbox
)
_RECIPIENT_FAULT_PATTERN = re.compile("|".join(_RECIPIENT_FAULTS), re.IGNORECASE)
"""Matches a wrong address, or a closed or full mailbox. It omits "mailbox unavailable", which is
the standard text for any 550."""
_SENDER_ACCOUNT_PATTERN = re.compile(
    r"\A554 access denied|your account|sending|quota|credits|(?<!size )limit"
    r"|(?:not |un)authori[sz]ed",
    re.IGNORECASE,
)
"""These words mean our account at a mail service, unless the reply blames the recipient."""
_MAILBOX_BUSY_CODE = 450
_ADVICE_BY_REPLY = {
    r"\b5\.(?:2\.252|7\.60)\b|SendAsDenied": (
        "Set PPCFETCH_MAIL_FROM to the mailbox that signs in, or give that one the Send As right."
    ),
    r"\b5\.7\.(?:30|57|139)\b|\A535 5\.7\.3 ": (
        "Microsoft 365 has turned off SMTP with a password. Use a mail service, or have an"
        " administrator turn it on again. Its SMTP relay needs a fixed IP address and an open port"
        " 25: see docs/install.md."
    ),
    r"\b(?:5\.7\.6[48]|4\.4\.62)\b": (
        "No connector of Microsoft 365 matches this server. Add one for its fixed IP address, and"
        " send to your own domain's MX host, or use a mail service."
    ),
    r"\b5\.7\.606\b": (
        "Microsoft blocks this server's IP address. Use a mail service, or ask for its removal at"
        " https://sender.office.com"
    ),
    r"Application-specific password|Username and Password not accepted": (
        "Gmail takes only an app password: turn on 2-Step Verification, then create one at"
        " https://myaccount.google.com/apppasswords"
    ),
}
"""Advice for the operator, by a regex that matches the mail server's reply."""


class MailboxUnavailable(MessageNotSent):
    """Our server works, but this one recipient takes no mail at present."""


class UnexplainedRefusal(MessageNotSent):
    """The server's reply does not say whether it refuses this one recipient, or all our mail."""


def refusal_error(
    host: str, code: int, reply: bytes | str, *, may_be_final: bool
) -> MessageRefused | MessageNotSent:
    """Return the exception for an SMTP error. Unless `may_be_final`, it always allows a retry."""
    if isinstance(reply, bytes):
        reply = reply.decode("utf-8", "replace")
    one_line = " ".join(reply.replace("\0", " ").split())
    response = f"{code} {one_line}"
    problem = f"the mail server {host} refused it: {response[:MAX_REPLY_LENGTH]}"
    for pattern, advice in _ADVICE_BY_REPLY.items():
        if re.search(pattern, response):
            return MessageNotSent(f"{problem.rstrip('.')}. {advice}")
    if not may_be_final:
        return MessageNotSent(problem)
    error_class = _classify_refusal(code, response)
    return error_class(problem)


def _classify_refusal(code: int, reply: str) -> type[MessageRefused | MessageNotSent]:
    """Return the exception class for a refused recipient or message.

    A reply may match several patterns, so they are tried from the clearest sign to the vaguest. The
    recipient is blamed only if the reply's text says so, never by its basic code alone.
    """
    text = _EMAIL_OR_URL_PATTERN.sub("", reply)  # An address may contain any of our keywords.
    is_permanent = code >= _FIRST_PERMANENT_CODE
    recipient_error = MessageRefused if is_permanent else MailboxUnavailable
    if _UNKNOWN_USER_PATTERN.search(text):
        return recipient_error
    if _SENDER_FAULT_PATTERN.search(text):
        return MessageNotSent
    if _RECIPIENT_FAULT_PATTERN.search(text):
        return recipient_error
    if _SENDER_ACCOUNT_PATTERN.search(text):
        return MessageNotSent
    if is_permanent or code == _MAILBOX_BUSY_CODE:
        return UnexplainedRefusal
    return MessageNotSent
