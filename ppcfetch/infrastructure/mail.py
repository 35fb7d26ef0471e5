"""Compose e-mails and send them through the SMTP server of `PPCFETCH_MAIL_URL`.

A password is only sent over TLS, or to this machine. Certificates are checked, except that of a
server on this machine that needs no password: a stock Postfix or Exim signs its own.

When the server refuses a mail, its reply decides the exception: "550 5.1.1 User unknown" blames the
recipient and is final, while "554 5.7.1 Relay access denied" blames our setup and allows a retry.
"""

import os
import re
import selectors
import smtplib
import socket
import ssl
from collections.abc import Mapping
from contextlib import closing, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from email.header import Header
from email.headerregistry import Address
from email.message import EmailMessage
from email.policy import SMTP, EmailPolicy
from email.utils import format_datetime, make_msgid, parseaddr
from functools import cache
from ipaddress import ip_address
from threading import Timer
from typing import TYPE_CHECKING, Any, Self
from urllib.parse import unquote, urlsplit

import idna

from ppcfetch.errors import ConfigurationError, MessageNotSent, MessageRefused
from ppcfetch.infrastructure.tls import client_context

if TYPE_CHECKING:
    from jinja2 import Environment

DEADLINE = timedelta(seconds=30)
"""The time limit for a whole SMTP session."""
PROBE_DEADLINE = timedelta(seconds=5)
PORTS = {"smtp": 587, "smtps": 465}
MAX_ADDRESS_LENGTH = 254
MAX_SUBJECT_LENGTH = 200
MAX_REPLY_LENGTH = 200
MAX_HEADER_LENGTH = 998
_FIRST_PERMANENT_CODE = 500
"""SMTP reply codes from this one upwards are permanent failures (RFC 5321)."""

_LOCAL_PART_PATTERN = re.compile(r'[^\s@"<>(),:;\\\[\]]+')
_DOMAIN_PATTERN = re.compile(r"[\w-]+(?:\.[\w-]+)+|\[[0-9.]+\]", re.ASCII)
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
_GREETING_SECONDS = 2
_RELAY_PORT = 25
"""We never probe this port for TLS: its servers greet late, and block clients that speak first."""


class MailboxUnavailable(MessageNotSent):
    """Our server works, but this one recipient takes no mail at present."""


class UnexplainedRefusal(MessageNotSent):
    """The server's reply does not say whether it refuses this one recipient, or all our mail."""


@dataclass(frozen=True, slots=True)
class MailServer:
    """The SMTP server's connection settings, and our sender address."""

    host: str
    port: int
    sender: Address
    tls: bool = False
    """Whether the connection starts with TLS. If not, STARTTLS is used when it is offered."""
    user: str = ""
    password: str = field(default="", repr=False)
    certificates: str | None = None
    """A file of certificate authorities; by default those of the system."""

    @classmethod
    def parse(cls, url: str, sender: str) -> Self:
        """Return the server of a URL like smtp://user:password@host:587.

        Raises: ValueError that says what is wrong, without the password.
        """
        try:
            parts = urlsplit(url)
            port = parts.port or PORTS[parts.scheme]
        except ValueError, KeyError:
            parts, port = urlsplit(""), 0
        if not parts.hostname or parts.path.strip("/") or parts.query or parts.fragment:
            raise ValueError(
                "must be like smtp://user:password@mail.example:587 or smtps://…; in user and"
                " password write @ as %40, / as %2F, # as %23, ? as %3F and % as %25"
            )
        user, password = unquote(parts.username or ""), unquote(parts.password or "")
        if not (user + password).isascii():
            raise ValueError("may only have ASCII characters in user and password")
        return cls(
            host=parts.hostname,
            port=port,
            sender=parse_address(sender),
            tls=parts.scheme == "smtps",
            user=user,
            password=password,
        )


@dataclass(frozen=True, slots=True)
class Mail:
    """An e-mail to one recipient."""

    to: str
    subject: str
    text: str
    html: str | None = None
    """The same content with links."""
    message_id: str | None = None
    """Reuse the ID when retrying an e-mail: many servers then deliver it only once."""
    headers: Mapping[str, str] = field(default_factory=dict, hash=False)


def parse_address(text: str) -> Address:
    """Parse an address such as ``ads@shop.example`` or ``ppcfetch <ads@shop.example>``.

    Raises: ValueError, with a message for the user.
    """
    name, spec = parseaddr(text) if text.isprintable() else ("", "")
    local, _at, domain = spec.rpartition("@")
    domain = ascii_domain(domain) if len(spec) <= MAX_ADDRESS_LENGTH else ""
    is_well_formed = _DOMAIN_PATTERN.fullmatch(domain) and _LOCAL_PART_PATTERN.fullmatch(local)
    if not is_well_formed or "=?" in local:  # Mail programs decode =?…?= into another address.
        raise ValueError("is not an e-mail address such as ads@shop.example")
    return Address(name, local, domain)


def ascii_domain(domain: str) -> str:
    """Return a domain in ASCII (Punycode), or unchanged if it cannot be encoded."""
    try:
        return domain if domain.isascii() else idna.encode(domain, uts46=True).decode()
    except UnicodeError:
        return domain


def can_send_to(server: MailServer, address: str) -> bool:
    """Return False if an address needs SMTPUTF8 and the server says that it has none."""
    if address.rpartition("@")[0].isascii():
        return True
    try:
        with closing(_SmtpSession(server, PROBE_DEADLINE)) as session:
            session.handshake()
            return session.has_extn("smtputf8")
    except smtplib.SMTPException, OSError, UnicodeError:
        return True  # The server cannot be asked now, so do not reject the address.


def render(template: str, **values: object) -> str:
    """Return the HTML of a template in `mail_templates`. All values are escaped."""
    return _templates().get_template(template).render(values)


@cache
def _templates() -> Environment:
    import jinja2  # noqa: PLC0415 - every command imports this module, and few write mail

    return jinja2.Environment(
        loader=jinja2.PackageLoader("ppcfetch", "mail_templates"),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )


def send(server: MailServer, mail: Mail, *, within: timedelta = DEADLINE) -> None:
    """Hand a mail to the server.

    Raises: MessageRefused if this mail will never be accepted; MessageNotSent if it may be later,
    or if the server's reply was lost.
    """
    to, message = _compose(server, mail)
    try:
        with closing(_SmtpSession(server, within)) as session:
            session.handshake()
            session.deliver(to, message)
            with suppress(smtplib.SMTPException, OSError):  # The mail is already accepted.
                session.quit()
    except smtplib.SMTPRecipientsRefused as error:
        code, reply = next(iter(error.recipients.values()))
        raise _refusal(server, code, reply, may_be_final=True) from None
    except smtplib.SMTPDataError as error:
        raise _refusal(server, error.smtp_code, error.smtp_error, may_be_final=True) from None
    except smtplib.SMTPResponseException as error:  # our login or sender is misconfigured
        raise _refusal(server, error.smtp_code, error.smtp_error, may_be_final=False) from None
    except ConfigurationError as error:  # The mail can go once the operator has corrected it.
        raise MessageNotSent(str(error)) from None
    except ssl.SSLCertVerificationError as cause:
        raise MessageNotSent(
            f"the certificate of the mail server {server.host} is not valid: {cause.verify_message}"
        ) from None
    except (smtplib.SMTPException, OSError, UnicodeError) as error:  # Unicode: a bad host name
        reason = str(error) or type(error).__name__
        raise MessageNotSent(f"the mail server {server.host} failed: {reason}") from None


def _refusal(
    server: MailServer, code: int, reply: bytes | str, *, may_be_final: bool
) -> MessageRefused | MessageNotSent:
    """Return the exception for an SMTP error. Unless `may_be_final`, it always allows a retry."""
    text = reply.decode("utf-8", "replace") if isinstance(reply, bytes) else reply
    one_line = " ".join(text.replace("\0", " ").split())
    response = f"{code} {one_line}"
    problem = f"the mail server {server.host} refused it: {response[:MAX_REPLY_LENGTH]}"
    for pattern, advice in _ADVICE_BY_REPLY.items():
        if re.search(pattern, response):
            return MessageNotSent(f"{problem.rstrip('.')}. {advice}")
    error_class = _classify_refusal(code, response) if may_be_final else MessageNotSent
    return error_class(problem)


def _classify_refusal(code: int, reply: str) -> type[MessageRefused | MessageNotSent]:
    """Return the exception class for a refused recipient or message.

    The recipient is blamed only if the reply's text says so, never by its basic code alone.
    """
    text = _EMAIL_OR_URL_PATTERN.sub("", reply)  # An address may contain any of our keywords.
    is_permanent = code >= _FIRST_PERMANENT_CODE
    blames_sender = _SENDER_FAULT_PATTERN.search(text)
    blames_recipient = _RECIPIENT_FAULT_PATTERN.search(text) and not blames_sender
    if blames_recipient or _UNKNOWN_USER_PATTERN.search(text):
        return MessageRefused if is_permanent else MailboxUnavailable
    if blames_sender or _SENDER_ACCOUNT_PATTERN.search(text):
        return MessageNotSent
    return UnexplainedRefusal if is_permanent or code == _MAILBOX_BUSY_CODE else MessageNotSent


class _HeaderPolicy(EmailPolicy):
    """Avoids folding `List-*` headers, which would encode their URLs and break them."""

    def fold(self, name: str, value: Any) -> str:
        folded: str = super(_HeaderPolicy, self._for_header(name)).fold(name, value)
        return folded

    def fold_binary(self, name: str, value: Any) -> bytes:
        return super(_HeaderPolicy, self._for_header(name)).fold_binary(name, value)

    def _for_header(self, name: str) -> _HeaderPolicy:
        if name in {"From", "To"}:  # Addresses cannot be encoded; they are sent with SMTPUTF8.
            return self.clone(utf8=True)
        has_links = name.lower().startswith("list-")
        return self.clone(max_line_length=MAX_HEADER_LENGTH) if has_links else self


def _compose(server: MailServer, mail: Mail) -> tuple[str, bytes]:
    """Return the recipient's address and the encoded message, which is ASCII except in addresses.

    Line breaks in the subject become spaces. In any other header, they raise MessageRefused.
    """
    policy = _HeaderPolicy(linesep=SMTP.linesep, cte_type="7bit", refold_source="none")
    message = EmailMessage(policy)
    try:
        to = parse_address(mail.to)
        message["Date"] = format_datetime(datetime.now(UTC))
        message["Message-ID"] = mail.message_id or make_msgid(domain=server.sender.domain)
        message["Auto-Submitted"] = "auto-generated"
        for name, value in mail.headers.items():
            message[name] = value
    except ValueError as error:
        raise MessageRefused(f"the mail to {mail.to!r} cannot be sent: {error}") from None
    message.set_content(mail.text)
    if mail.html is not None:
        message.add_alternative(mail.html, subtype="html")
    subject = " ".join(mail.subject.split())[:MAX_SUBJECT_LENGTH]
    # Ordinary assignment would decode =?…?= in untrusted text, which may hide line breaks.
    message.set_raw("From", _format_mailbox(server.sender))
    message.set_raw("To", _format_mailbox(to))
    message.set_raw("Subject", subject if _is_plain(subject) else _encode_header(subject))
    return to.addr_spec, message.as_string().encode()


def _format_mailbox(address: Address) -> str:
    name = address.display_name
    return str(address) if _is_plain(name) else f"{_encode_header(name)} <{address.addr_spec}>"


def _is_plain(text: str) -> bool:
    return text.isascii() and text.isprintable() and "=?" not in text


def _encode_header(text: str) -> str:
    return Header(text, "utf-8", header_name="Subject").encode()


class _SmtpSession(smtplib.SMTP):
    """An SMTP session that is cut off at its deadline, however slowly the server responds."""

    def __init__(self, server: MailServer, within: timedelta) -> None:
        self._server = server
        self._raw_socket: socket.socket | None = None
        self._deadline_timer = Timer(within.total_seconds(), self._hang_up)
        self._deadline_timer.daemon = True
        try:
            super().__init__(
                server.host,
                server.port,
                local_hostname=server.sender.domain,
                timeout=within.total_seconds(),
            )
        except BaseException:
            self.close()
            raise

    def _tls_context(self) -> ssl.SSLContext:
        server = self._server
        may_be_self_signed = _is_loopback(server.host) and not (server.user or server.certificates)
        if may_be_self_signed:
            context = ssl.create_default_context()
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
            return context
        return client_context(server.certificates, os.environ.get("SSL_CERT_FILE"))

    def _get_socket(self, host: str, port: int, timeout: float) -> socket.socket:
        """Override smtplib's hook for connecting, to start the deadline and detect a wrong URL."""
        sock = _connect(host, port, timeout)
        self._raw_socket = sock.dup()  # for `_hang_up`; TLS will replace `sock`
        self._deadline_timer.start()
        if self._server.tls:
            return self._wrap_in_tls(sock)
        # A server that sends no greeting may be waiting for a TLS handshake.
        if port != _RELAY_PORT and _sends_no_greeting(sock) and self._begins_with_tls():
            sock.close()
            raise smtplib.SMTPException(f"port {port} begins with TLS: use smtps://, not smtp://")
        return sock

    def _wrap_in_tls(self, sock: socket.socket) -> socket.socket:
        try:
            return self._tls_context().wrap_socket(sock, server_hostname=self._server.host)
        except ssl.SSLError as error:
            if error.reason not in {"WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE"}:
                raise
        raise smtplib.SMTPException(
            f"port {self._server.port} does not begin with TLS: use smtp://, not smtps://"
        )

    def _begins_with_tls(self) -> bool:
        """Try a handshake on a second connection, since the server may be merely slow."""
        address = (self._server.host, self._server.port)
        try:
            with socket.create_connection(address, _GREETING_SECONDS) as sock:
                self._wrap_in_tls(sock).close()
        except OSError as error:
            return isinstance(error, ssl.SSLCertVerificationError)
        return True

    def handshake(self) -> None:
        """Switch to TLS if it is offered, and sign in."""
        self.ehlo_or_helo_if_needed()
        may_send_password = self._server.tls or _is_loopback(self._server.host)
        if not self._server.tls and self.has_extn("starttls"):
            self.starttls(context=self._tls_context())
            self.ehlo_or_helo_if_needed()
            may_send_password = True
        if self._server.user:
            if not may_send_password:
                raise smtplib.SMTPNotSupportedError(
                    "it offers no TLS, and a password is not sent without"
                )
            self.login(self._server.user, self._server.password)

    def deliver(self, to: str, message: bytes) -> None:
        """Send a message, with SMTPUTF8 only if an address needs it."""
        if not to.isascii() and not self.has_extn("smtputf8"):
            raise MessageRefused(
                f"the mail server {self._server.host} has no SMTPUTF8, which an address with"
                " letters outside ASCII before the @ needs"
            )
        options = () if message.isascii() else ("SMTPUTF8", "BODY=8BITMIME")
        self.sendmail(self._server.sender.addr_spec, [to], message, options)

    def close(self) -> None:
        self._deadline_timer.cancel()
        if self._raw_socket is not None:
            self._raw_socket.close()
        super().close()

    def _hang_up(self) -> None:
        if self._raw_socket is not None:
            with suppress(OSError):  # The connection may have just ended.
                self._raw_socket.shutdown(socket.SHUT_RDWR)


def _connect(host: str, port: int, timeout: float) -> socket.socket:
    try:
        return socket.create_connection((host, port), timeout, all_errors=True)
    except ExceptionGroup as errors:
        # One error for each address: the last may only say that this machine has no IPv6.
        if errors.subgroup(TimeoutError) is None:
            raise errors.exceptions[-1] from None
    raise smtplib.SMTPException(
        f"timed out, probably because outgoing port {port} is blocked. Ask your hosting or internet"
        " provider to open it, or use a mail service on another port; many offer 2525"
    )


def _sends_no_greeting(connection: socket.socket) -> bool:
    with selectors.DefaultSelector() as selector:
        selector.register(connection, selectors.EVENT_READ)
        return not selector.select(_GREETING_SECONDS)


def _is_loopback(host: str) -> bool:
    try:
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False
