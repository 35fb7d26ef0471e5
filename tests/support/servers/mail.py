"""A real SMTP server on loopback, with a mailbox that can refuse."""

import socket
import ssl
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from email import message_from_bytes
from email.message import EmailMessage
from email.policy import default
from pathlib import Path
from typing import Any

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session

CERTIFICATE = Path(__file__).with_name("localhost.pem")
"""Of localhost; it is its own authority."""
USER, PASSWORD = "ads@agency.example", "p@ss/w#rd?"


@dataclass(slots=True)
class Mailbox:
    """What a server has received."""

    port: int = 0
    mails: list[EmailMessage] = field(default_factory=list)
    raw: list[bytes] = field(default_factory=list)
    recipients: list[str] = field(default_factory=list)
    encrypted: list[bool] = field(default_factory=list)
    refusal: str = ""
    """If set, the answer to every message, such as ``550 no such person``."""
    refused_address: str = ""
    """If set, only messages to this address get the refusal."""

    async def handle_DATA(self, server: SMTP, _session: Session, envelope: Envelope) -> str:  # noqa: N802 -- as aiosmtpd calls it
        """Keep a message, or refuse it."""
        if self.refusal and self.refused_address in {"", *envelope.rcpt_tos}:
            return self.refusal
        assert isinstance(envelope.content, bytes)
        mail = message_from_bytes(envelope.content, policy=default)
        assert isinstance(mail, EmailMessage)
        self.recipients += envelope.rcpt_tos
        self.raw.append(envelope.content)
        assert server.transport is not None
        self.encrypted.append(server.transport.get_extra_info("sslcontext") is not None)
        self.mails.append(mail)
        return "250 OK"


class _Controller(Controller):
    """Listens on a port that is free for certain."""

    listener: socket.socket

    def _create_server(self) -> Coroutine[Any, Any, Any]:
        return self.loop.create_server(
            self._factory_invoker, sock=self.listener, ssl=self.ssl_context
        )


def _sign_in(_server: SMTP, _session: Session, _envelope: Envelope, _how: str, data: Any) -> Any:
    is_right = data == LoginPassword(USER.encode(), PASSWORD.encode())
    return AuthResult(success=is_right, handled=is_right)


@contextmanager
def mailbox(
    *,
    starttls: bool = False,
    tls: bool = False,
    auth: bool = False,
    utf8: bool = True,
    certificate: Path = CERTIFICATE,
) -> Iterator[Mailbox]:
    """Receive mail until the block ends."""
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(certificate, keyfile=CERTIFICATE)
    box, listener = Mailbox(), socket.create_server(("127.0.0.1", 0))
    box.port = listener.getsockname()[1]
    controller = _Controller(
        box,
        hostname="127.0.0.1",
        port=box.port,
        ssl_context=context if tls else None,
        tls_context=context if starttls else None,
        require_starttls=starttls,
        authenticator=_sign_in,
        enable_SMTPUTF8=utf8,
        auth_required=auth,
        auth_require_tls=starttls,
    )
    controller.listener = listener
    controller.start()
    try:
        yield box
    finally:
        controller.stop()
