"""Webhooks over real connections: signed, bounded, and never into a private network."""

import hashlib
import hmac
from base64 import b64decode, b64encode
from datetime import timedelta
from ipaddress import ip_address, ip_network

import pytest

from ppcfetch.errors import MessageNotSent, MessageRefused, PpcFetchError
from ppcfetch.notifications.webhook import Webhook, is_public, is_webhook, new_secret, post
from tests.support.servers.raw_server import Connection, serving

LOOPBACK = (ip_network("127.0.0.0/8"),)
SECRET = new_secret()
BODY = b'{"text": "Somebody else pays"}'
SCRIPTS = "https://scripts.example"


def answer(status: str, *headers: str, body: bytes = b"") -> bytes:
    lines = [f"HTTP/1.1 {status}", "connection: close", *headers, "", ""]
    return "\r\n".join(lines).encode() + body


def test_a_message_is_signed_as_its_receivers_expect() -> None:
    requests = []

    def receive(connection: Connection) -> None:
        requests.append(connection.request())
        connection.send(answer("200 OK", "content-length: 0"))

    with serving(receive) as server:
        post(Webhook(f"{server.address}/hooks/1", SECRET, LOOPBACK), BODY, message_id="msg.7")

    head, _, body = requests[0].partition(b"\r\n\r\n")
    lines = [line.partition(": ") for line in head.decode().lower().splitlines()]
    headers = {name: value for name, _, value in lines}
    signed = f"msg.7.{headers['webhook-timestamp']}.".encode() + BODY
    mac = hmac.new(b64decode(SECRET.partition("_")[2]), signed, hashlib.sha256).digest()
    assert body == BODY
    assert headers["webhook-signature"] == f"v1,{b64encode(mac).decode()}".lower()
    assert head.startswith(b"POST /hooks/1 ")


@pytest.mark.parametrize(
    ("answered", "error"),
    [
        (answer("200 OK", body=b"x" * 1_000_000), None),
        (answer("302 Found", "location: http://127.0.0.1/"), MessageRefused),
        (answer("302 Found", f"location: {SCRIPTS}/macros/echo?user_content_key=a"), None),
        (answer("302 Found", f"location: {SCRIPTS}/a/macros/agency.example/echo?lib=a"), None),
        (answer("302 Found", f"location: {SCRIPTS}/login?next=/macros/echo?a"), MessageRefused),
        (answer("302 Found"), MessageRefused),
        (answer("410 Gone"), MessageRefused),
        (answer("404 Not Found"), MessageNotSent),
        (answer("429 Too Many Requests"), MessageNotSent),
        (answer("503 Service Unavailable"), MessageNotSent),
        (b"SSH-2.0-OpenSSH_9.2\r\n", MessageNotSent),
    ],
)
def test_an_answer_says_whether_to_try_again(
    answered: bytes, error: type[PpcFetchError] | None
) -> None:
    def receive(connection: Connection) -> None:
        connection.request()
        connection.send(answered)

    with serving(receive) as server:
        hook = Webhook(f"{server.address}/canary", SECRET, LOOPBACK)
        if error is None:
            post(hook, BODY, message_id="1")
        else:
            with pytest.raises(error, match=r"127\.0\.0\.1") as refused:
                post(hook, BODY, message_id="1")
            assert "canary" not in str(refused.value)

    assert server.accepted == 1


def test_a_slow_answer_ends_at_the_deadline() -> None:
    with serving(lambda connection: connection.drip(answer("200 OK") * 1_000)) as server:
        hook = Webhook(server.address, SECRET, LOOPBACK)
        with pytest.raises(MessageNotSent):
            post(hook, BODY, message_id="1", within=timedelta(seconds=0.2))


@pytest.mark.parametrize(
    "url", ["https://localhost:{}/", "http://localhost:{}/", "https://127.1:{}/", "https://[::]:{}"]
)
def test_a_private_address_is_never_connected_whatever_its_name(url: str) -> None:
    with serving(Connection.wait) as server:
        hook = Webhook(url.format(server.listener.getsockname()[1]), SECRET)
        with pytest.raises(MessageRefused, match="not a public https"):
            post(hook, BODY, message_id="1")

    assert server.accepted == 0


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("8.8.8.8", True),
        ("2606:4700::1111", True),
        ("::ffff:8.8.8.8", True),
        ("64:ff9b::808:808", True),
        ("10.0.0.1", False),
        ("169.254.169.254", False),
        ("100.64.0.1", False),
        ("224.0.0.1", False),
        ("fe80::1", False),
        ("fd00::1", False),
        ("::127.0.0.1", False),
        ("::ffff:10.0.0.1", False),
        ("64:ff9b::a00:1", False),
        ("2002:a00:1::1", False),
    ],
)
def test_public_addresses(address: str, *, expected: bool) -> None:
    assert is_public(ip_address(address)) is expected


def test_what_can_be_a_webhook() -> None:
    wrong = ["", "hooks.example", "ftp://a.example", "https://", "https://a b", "https://[x", "x:y"]
    assert not any(map(is_webhook, wrong))
    assert is_webhook("https://hooks.example/services/T0/B0/x?y=1")
