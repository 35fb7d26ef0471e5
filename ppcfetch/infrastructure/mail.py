"""Compose e-mails and send them through the SMTP server of `PPCFETCH_MAIL_URL`.

A password is only sent over TLS, or to this machine. Certificates are checked, except that of a
server on this machine that needs no password: a stock Postfix or Exim signs its own.

The module `mail_refusals` decides what a refusal by the server means.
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
from ppcfetch.infrastructure.mail_refusals import refusal_error
from ppcfetch.infrastructure.tls import client_context

if TYPE_CHECKING:
    from jinja2 import Environment

DEADLINE = timedelta(seconds=30)
"""The time limit for a whole SMTP session."""
PROBE_DEADLINE = timedelta(seconds=5)
PORTS = {"smtp": 587, "smtps": 465}
MAX_ADDRESS_LENGTH = 254
MAX_SUBJECT_LENGTH = 200
MAX_HEADER_LENGTH = 998

_LOCAL_PART_PATTERN = re.compile(r'[^\s@"<>(),:;\\\[\]]+')
_DOMAIN_PATTERN = re.compile(r"[\w-]+(?:\.[\w-]+)+|\[[0-9.]+\]", re.ASCII)
_URL_ADVICE = (
    "must be like smtp://user:password@mail.example:587 or smtps://…; in user and"
    " password write @ as %40, / as %2F, # as %23, ? as %3F and % as %25"
)
_NOT_AN_ADDRESS = "is not an e-mail address such as ads@shop.example"
_GREETING_SECONDS = 2
_RELAY_PORT = 25
"""We never probe this port for TLS: its servers greet late, and block clients that speak first."""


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
            raise ValueError(_URL_ADVICE) from None
        if not parts.hostname or parts.path.strip("/") or parts.query or parts.fragment:
            raise ValueError(_URL_ADVICE)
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
    if not text.isprintable():
        raise ValueError(_NOT_AN_ADDRESS)
    name, address = parseaddr(text)
    if len(address) > MAX_ADDRESS_LENGTH:
        raise ValueError(_NOT_AN_ADDRESS)
    local, _at, domain = address.rpartition("@")
    domain = ascii_domain(domain)
    is_well_formed = _DOMAIN_PATTERN.fullmatch(domain) and _LOCAL_PART_PATTERN.fullmatch(local)
    if not is_well_formed or "=?" in local:  # Mail programs decode =?…?= into another address.
        raise ValueError(_NOT_AN_ADDRESS)
    return Address(name, local, domain)


def ascii_domain(domain: str) -> str:
    """Return a domain in ASCII (Punycode), or unchanged if it cannot be encoded."""
    if domain.isascii():
        return domain
    try:
        return idna.encode(domain, uts46=True).decode()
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
        raise refusal_error(server.host, code, reply, may_be_final=True) from None
    except smtplib.SMTPDataError as error:
        raise refusal_error(
            server.host, error.smtp_code, error.smtp_error, may_be_final=True
        ) from None
    except smtplib.SMTPResponseException as error:  # our login or sender is misconfigured
        raise refusal_error(
            server.host, error.smtp_code, error.smtp_error, may_be_final=False
        ) from None
    except ConfigurationError as error:  # The mail can go once the operator has corrected it.
        raise MessageNotSent(str(error)) from None
    except ssl.SSLCertVerificationError as cause:
        raise MessageNotSent(
            f"the certificate of the mail server {server.host} is not valid: {cause.verify_message}"
        ) from None
    except (smtplib.SMTPException, OSError, UnicodeError) as error:  # Unicode: a bad host name
        reason = str(error) or type(error).__name__
        raise MessageNotSent(f"the mail server {server.host} failed: {reason}") from None


class _HeaderPolicy(EmailPolicy):
    """Folds each header, that is, breaks it into lines, with options that suit that header."""

    # Call the base class explicitly: the adjusted policy is a `_HeaderPolicy`, and would recurse.
    def fold(self, name: str, value: Any) -> str:
        folded: str = EmailPolicy.fold(self._for_header(name), name, value)
        return folded

    def fold_binary(self, name: str, value: Any) -> bytes:
        return EmailPolicy.fold_binary(self._for_header(name), name, value)

    def _for_header(self, name: str) -> _HeaderPolicy:
        if name in {"From", "To"}:  # Addresses cannot be encoded; they are sent with SMTPUTF8.
            return self.clone(utf8=True)
        if name.lower().startswith("list-"):  # Folding would encode their URLs and break them.
            return self.clone(max_line_length=MAX_HEADER_LENGTH)
        return self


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
    if not _is_plain(subject):
        subject = _encode_header(subject)
    # Ordinary assignment would decode =?…?= in untrusted text, which may hide line breaks.
    message.set_raw("From", _format_mailbox(server.sender))
    message.set_raw("To", _format_mailbox(to))
    message.set_raw("Subject", subject)
    return to.addr_spec, message.as_string().encode()


def _format_mailbox(address: Address) -> str:
    name = address.display_name
    if _is_plain(name):
        return str(address)
    return f"{_encode_header(name)} <{address.addr_spec}>"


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
            # OpenSSL gives these reasons when it receives a greeting in plain text.
            raise smtplib.SMTPException(
                f"port {self._server.port} does not begin with TLS: use smtp://, not smtps://"
            ) from None

    def _begins_with_tls(self) -> bool:
        """Try a handshake on a second connection, since the server may be merely slow."""
        address = (self._server.host, self._server.port)
        try:
            with socket.create_connection(address, _GREETING_SECONDS) as sock:
                self._wrap_in_tls(sock).close()
        except ssl.SSLCertVerificationError:
            return True  # The certificate is bad, but only a TLS server would have sent one.
        except OSError:
            return False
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
            f"timed out, probably because outgoing port {port} is blocked. Ask your hosting or"
            " internet provider to open it, or use a mail service on another port; many offer 2525"
        ) from None


def _sends_no_greeting(connection: socket.socket) -> bool:
    with selectors.DefaultSelector() as selector:
        selector.register(connection, selectors.EVENT_READ)
        return not selector.select(_GREETING_SECONDS)


def _is_loopback(host: str) -> bool:
    try:
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False
