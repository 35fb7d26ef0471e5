"""Mail over real conversations: encrypted, refused, slow, and with nothing smuggled in."""

from dataclasses import replace
from datetime import timedelta
from typing import Any
from urllib.parse import quote

import pytest

from ppcfetch.errors import MessageNotSent, MessageRefused
from ppcfetch.mail import Mail, MailServer, parse_address, send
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


@pytest.mark.parametrize(
    ("refusal", "error"),
    [
        ("550 no such person", MessageRefused),
        ("451 greylisted, try again", MessageNotSent),
        ("554 5.7.1 Relay access denied", MessageNotSent),  # it must not pause everybody
        ("421 shutting down", MessageNotSent),
    ],
)
def test_only_a_final_refusal_is_final(refusal: str, error: type[Exception]) -> None:
    with mailbox() as box:
        box.refusal = refusal
        with pytest.raises(error, match=refusal):
            send(server_at(box.port), NEWS)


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
