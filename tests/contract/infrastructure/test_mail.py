"""Mail over real conversations: encrypted, refused, slow, and with nothing smuggled in."""

import re
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from typing import Any
from urllib.parse import quote

import pytest

from ppcfetch.errors import MessageNotSent, MessageRefused
from ppcfetch.infrastructure.mail import (
    Mail,
    MailServer,
    parse_address,
    send,
)
from ppcfetch.infrastructure.mail_refusals import MailboxUnavailable, UnexplainedRefusal
from ppcfetch.settings import load_settings
from ppcfetch.wiring.connections import make_alarm_sender
from tests.support.servers.mail import CERTIFICATE, PASSWORD, USER, mailbox
from tests.support.servers.raw_server import serving

SENDER = "ppcfetch <ads@agency.example>"
LINK = f"<https://ppcfetch.agency.example/messages/stop/{'x' * 60}>"
WORDS = "Für Anna: Müller & Söhne, 14 ads."
NEWS = Mail(
    "anna@agency.example",
    "Jemand zahlt für Anzeigen\r\nBcc: eve@evil.example",
    WORDS,
    "<p>Für Anna</p>",
    message_id="<1.2@agency.example>",
    headers={"List-Unsubscribe": LINK},
)


def server_at(port: int, *, scheme: str = "smtp", login: str = "") -> MailServer:
    parsed = MailServer.parse(f"{scheme}://{login}localhost:{port}", SENDER)
    return replace(parsed, certificates=str(CERTIFICATE))


@pytest.mark.proof
@pytest.mark.filterwarnings("ignore:Requiring AUTH while not requiring TLS")
@pytest.mark.parametrize("way", [{}, {"starttls": True}, {"tls": True}])
def test_mail_arrives_as_written_and_encrypted_if_possible(way: dict[str, Any]) -> None:
    login = f"{quote(USER, safe='')}:{quote(PASSWORD, safe='')}@"
    with mailbox(**way, auth=True) as box:
        send(server_at(box.port, scheme="smtps" if "tls" in way else "smtp", login=login), NEWS)

    (mail,) = box.mails
    assert box.encrypted == [bool(way)]
    assert mail["From"] == SENDER
    assert mail["Subject"] == "Jemand zahlt für Anzeigen Bcc: eve@evil.example"
    assert (mail["Bcc"], mail["Message-ID"]) == (None, NEWS.message_id)
    assert f"List-Unsubscribe: {LINK}\r\n".encode() in box.raw[0]
    text, html = (mail.get_body((kind,)) for kind in ("plain", "html"))
    assert text is not None
    assert html is not None
    assert [text.get_content().strip(), html.get_content().strip()] == [WORDS, NEWS.html]


@pytest.mark.proof
@pytest.mark.ci_cases(
    "550 Sending account not found-MessageNotSent",
    "554 Message rejected: Sending paused for this account.-MessageNotSent",
)
@pytest.mark.parametrize(
    ("refusal", "error"),
    [
        ("550 no such person", MessageRefused),
        ("451 greylisted, try again", MessageNotSent),
        ("554 5.7.1 Relay access denied", MessageNotSent),  # it must not pause everybody
        ("421 shutting down", MessageNotSent),
        ("550 5.1.1 The account that you tried to reach does not exist", MessageRefused),
        ("552 5.2.2 The recipient's inbox is out of storage space", MessageRefused),
        ("550 5.7.1 Recipient address rejected: User unknown", MessageRefused),
        ("554 5.2.0 STOREDRV.Submission.Exception:OutboundSpamException", MessageNotSent),
        ("550 5.1.8 Access denied, bad outbound account", MessageNotSent),
        ("550 5.4.5 Quota exceeded", MessageNotSent),
        ("550 5.7.708 Access denied, traffic not accepted from this IP", MessageNotSent),
        ("550 The from address does not match a verified identity", MessageNotSent),
        ("550 5.1.0 Sender address rejected: User unknown in mailbox table", MessageNotSent),
        ("553 Sender is not allowed to relay emails", MessageNotSent),
        ("554 Message rejected: Sending paused for this account.", MessageNotSent),
        ("554 Access denied: User ads is not authorized to perform ses:Send", MessageNotSent),
        ("552 Monthly quota exceeded", MessageNotSent),
        ("450 mailbox unavailable: Mail send limit exceeded", MessageNotSent),
        ("550 5.1.1 <sender@shop.example> is unknown here", MessageRefused),
        ("452 4.2.2 The account that you tried to reach is over quota", MailboxUnavailable),
        ("550 5.7.1 <accounts@shop.example>: Rejected by policy", UnexplainedRefusal),
        ("550 This account has been disabled", UnexplainedRefusal),
        ("552 User is over quota", MessageRefused),
        ("552 Quota exceeded", MessageNotSent),
        ("552 Quota exceeded (mailbox for user is full)", MessageRefused),
        ("452 Quota exceeded (mailbox for user is full)", MailboxUnavailable),
        ("452 4.2.2 full", MailboxUnavailable),
        ("450 mailbox busy", MailboxUnavailable),
        ("550 Administrative prohibition", UnexplainedRefusal),
        ("550 Unrouteable address", MessageRefused),
        ("550 Request failed; Mailbox unavailable", UnexplainedRefusal),
        ("450 Requested mail action not taken: mailbox unavailable", UnexplainedRefusal),
        ("550 5.1.1 Mailbox unavailable", MessageRefused),
        ("550 Mailbox not found", MessageRefused),
        ("550 Your user account does not exist", MessageNotSent),
        ("550 5.7.1 API user not found", MessageNotSent),
        ("554 Subaccount not found", UnexplainedRefusal),
        ("550 User not found", MessageRefused),
        ("550 User <anna@agency.example> doesn't exist", MessageRefused),
        ("550 Account does not exist", MessageRefused),
        ("550 Your account does not exist", MessageNotSent),
        ("554 Sending failed: account does not exist", MessageNotSent),
        ("550 5.7.1 Account not found", UnexplainedRefusal),
        ("550 5.7.1 Mailbox not found", MessageRefused),
        ("550 5.5.0 Requested action not taken: mailbox unavailable (S2017062302)", MessageRefused),
        ("550 Sending account not found", MessageNotSent),
        ("550 Sender address rejected: User not found", MessageNotSent),
        ("550 Authentication failed: user not found", MessageNotSent),
        (
            f"550 Response: 550 No such user. {'More words. ' * 15}Sender verify failed",
            MessageNotSent,
        ),
        (f"550 {'More words. ' * 17}User unknown", MessageRefused),
    ],
)
def test_only_a_final_refusal_is_final(refusal: str, error: type[Exception]) -> None:
    with mailbox() as box:
        box.refusal = refusal
        with pytest.raises(error, match=re.escape(refusal[:200])) as raised:
            send(server_at(box.port), NEWS)

    assert raised.type is error


@pytest.mark.proof
@pytest.mark.parametrize(
    ("refusal", "advice"),
    [
        ("554 5.2.252 SendAsDenied; ann not allowed to send as ads", "PPCFETCH_MAIL_FROM"),
        ("550 5.7.60 SMTP; Client does not have permissions to send as this sender", "Send As"),
        ("550 5.7.30 Basic authentication is not supported for Client Submission.", "SMTP relay"),
        ("535 5.7.139 Authentication unsuccessful, SmtpClientAuthentication is off", "SMTP relay"),
        ("550 5.7.64 TenantAttribution; Relay Access Denied", "No connector"),
        ("550 5.7.68 TenantInboundAttribution; Direct Send not allowed", "No connector"),
        ("451 4.4.62 Mail sent to the wrong Office 365 region.", "MX host"),
        ("550 5.7.606 Access denied, banned sending IP", "blocks this server"),
        ("534 5.7.9 Application-specific password required.", "app password.*2-Step"),
        ("535 5.7.8 Username and Password not accepted.", "app password"),
    ],
)
def test_a_refusal_of_the_big_providers_names_the_way_that_works(refusal, advice):
    with mailbox() as box:
        box.refusal = refusal
        with pytest.raises(MessageNotSent, match=advice):
            send(server_at(box.port), NEWS)


@pytest.mark.proof
@pytest.mark.parametrize(("wrong", "right"), [("smtp", "smtps"), ("smtps", "smtp")])
def test_the_wrong_scheme_is_named_with_the_right_one(wrong, right):
    advice = f"use {right}://, not {wrong}://"

    with mailbox(tls=right == "smtps") as box, pytest.raises(MessageNotSent, match=advice):
        send(server_at(box.port, scheme=wrong), NEWS)


@pytest.mark.proof
def test_a_server_that_greets_late_is_not_taken_for_one_with_tls():
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as pool:
        sending = pool.submit(send, server_at(listener.getsockname()[1]), NEWS)
        with listener.accept()[0] as first, listener.accept()[0] as probe:
            probe.sendall(b"220 ready\r\n")
            first.sendall(b"421 late greeting\r\n")

            with pytest.raises(MessageNotSent, match="421 late greeting"):
                sending.result()


@pytest.mark.proof
def test_a_wrong_password_and_a_strange_certificate_can_be_repaired() -> None:
    with mailbox(starttls=True, auth=True) as box:
        right = server_at(box.port, login="me:canary@")
        with pytest.raises(MessageNotSent, match="535") as refused:
            send(right, NEWS)
        with pytest.raises(MessageNotSent, match="certificate of the mail server localhost"):
            send(replace(right, certificates=None), NEWS)
    with pytest.raises(MessageNotSent, match="refused"):
        send(right, NEWS)  # nobody listens any more

    assert "canary" not in str(refused.value) + repr(right)


@pytest.mark.proof
@pytest.mark.parametrize("host", ["localhost", "127.0.0.1"])
@pytest.mark.parametrize("scheme", ["smtp", "smtps"])
def test_a_local_server_without_a_password_may_sign_its_own_certificate(scheme, host):
    with mailbox(starttls=scheme == "smtp", tls=scheme == "smtps") as box:
        send(MailServer.parse(f"{scheme}://{host}:{box.port}", SENDER), NEWS)

    assert box.encrypted == [True]


@pytest.mark.proof
def test_the_certificate_of_any_other_host_is_checked_also_without_a_password():
    # The short form leads to the test's server, but is not among the names of this machine.
    with mailbox(starttls=True) as box, pytest.raises(MessageNotSent, match="certificate"):
        send(MailServer.parse(f"smtp://127.1:{box.port}", SENDER), NEWS)


@pytest.mark.skipif(sys.platform != "linux", reason="others have a larger backlog")
def test_a_port_that_drops_connections_is_named_as_blocked():
    # Behind a full backlog, connections are dropped as by a firewall.
    with (
        socket.create_server(("127.0.0.1", 0), backlog=0) as full,
        socket.create_connection(address := full.getsockname()),
        pytest.raises(MessageNotSent, match=f"port {address[1]} is blocked"),
    ):
        send(server_at(address[1]), NEWS, within=timedelta(seconds=0.3))


def test_a_server_that_drips_is_left_at_the_deadline() -> None:
    with serving(lambda connection: connection.drip(b"220 " + b"x" * 1_000_000)) as slow:
        server = server_at(slow.listener.getsockname()[1])
        with pytest.raises(MessageNotSent):
            send(server, NEWS, within=timedelta(seconds=0.3))


@pytest.mark.parametrize(
    "typed", ["", "anna", "anna@agency", "a@b.example\nBcc: c@d.example", "a b@c.example", "@c.de"]
)
def test_what_is_no_address_is_refused(typed: str) -> None:
    with pytest.raises(ValueError, match="not an e-mail address"):
        parse_address(typed)


@pytest.mark.parametrize(
    "subject", ["=?utf-8?q?Shop=0D=0AX-Note:_1?= has gone quiet", "متجر 山の店 Ünal’s " * 9 + "ads"]
)
def test_any_words_arrive_unchanged_in_seven_bits(subject):
    mail = Mail("ann@müller.example", subject, "Ann’s ads\n.\nFrom today", "<p>ü</p>")
    with mailbox(utf8=False) as box:
        send(MailServer.parse(f"smtp://127.0.0.1:{box.port}", "Büro <ads@faß.example>"), mail)

    (got,) = box.mails
    assert box.raw[0].isascii()
    assert b"\n" not in box.raw[0].replace(b"\r\n", b"")
    assert box.recipients == ["ann@xn--mller-kva.example"]
    assert (got["Subject"], got["X-Note"]) == (subject, None)
    assert got["From"] == "Büro <ads@xn--fa-hia.example>"
    assert got.get_body(("plain",)).get_content().splitlines() == mail.text.splitlines()


def test_other_letters_before_the_at_need_smtputf8():
    mail = replace(NEWS, to="jörg@agency.example")
    with mailbox(starttls=True) as box:
        send(server_at(box.port), mail)
    with mailbox(utf8=False) as old, pytest.raises(MessageRefused, match="no SMTPUTF8"):
        send(server_at(old.port), mail)

    assert box.recipients == [mail.to]
    assert f"To: {mail.to}\r\n".encode() in box.raw[0]


@pytest.mark.quick_cases("{};{}")
@pytest.mark.parametrize("typed", ["{}, {}", "{};{}", "{} {}", "Ann <{}>, Bo <{}>", '["{}","{}"]'])
def test_an_alarm_reaches_every_address_of_a_list(typed):
    both = ["ann@agency.example", "bo@agency.example"]
    news = {"alarm": "idle", "state": "firing", "since": "2026-01-05T08:00:00", "text": "Idle"}
    with mailbox() as box:
        server = {"mail_url": f"smtp://127.0.0.1:{box.port}", "mail_from": SENDER}
        make_alarm_sender(load_settings(**server, alarm_mail=typed.format(*both)))(news)

    assert box.recipients == both
