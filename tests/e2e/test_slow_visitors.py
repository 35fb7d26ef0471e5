"""Connections that send little, nothing or nonsense take no thread from anybody."""

import socket
from contextlib import suppress

import httpx
import pytest

from tests.e2e.deployment import Deployment
from tests.e2e.loopback import ask
from tests.support.waiting import wait_until
from web.http.buffering_worker import SECONDS_TO_SEND
from web.http.request_buffer import MAX_HEAD_BYTES

pytestmark = pytest.mark.proof

GET = b"GET /livez HTTP/1.1\r\nHost: localhost\r\n"
POST = b"POST /login HTTP/1.1\r\nHost: localhost\r\n"
LONG = b"GET /api/v1/openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n"
SLOW = {
    "nothing": (b"", 300),
    "half a head": (GET + b"X-Slow: ", 30),
    "half a body": (POST + b"Content-Length: 60000\r\n\r\na=", 30),
    "half a chunk": (POST + b"Transfer-Encoding: chunked\r\n\r\nffff\r\na=", 30),
    "a long answer that is not taken": (LONG, 30),
}
REFUSED = {
    "two lengths": POST + b"Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    "a long head": GET + b"X-Long: " + b"x" * MAX_HEAD_BYTES,
}


def connect(site: str, sent: bytes) -> socket.socket:
    """Open a connection and send something."""
    host, _, port = site.removeprefix("http://").partition(":")
    visitor = socket.socket()
    visitor.settimeout(SECONDS_TO_SEND)
    visitor.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
    visitor.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
    visitor.connect((host, int(port)))
    visitor.sendall(sent)
    return visitor


def send_more(visitor: socket.socket) -> bool:
    """Send one more byte; return whether the site still listens."""
    visitor.settimeout(0)
    with suppress(BlockingIOError):
        try:
            visitor.sendall(b"a")
            return visitor.recv(1) != b""
        except ConnectionError:
            return False
    return True


def test_hundreds_of_slow_connections_stop_no_page(deployment: Deployment) -> None:
    # As it is installed: with the processes and threads that `ppcfetch web` has by default.
    deployment.start_site(processes=None)
    slow = [connect(deployment.site, sent) for sent, count in SLOW.values() for _ in range(count)]
    senders = slow[300:390]

    for _ in range(5):
        assert ask(f"{deployment.site}/livez").is_success
        assert all(send_more(visitor) for visitor in senders), "the page waited for their end"

    honest = connect(deployment.site, GET[:20])
    honest.sendall(GET[20:] + b"\r\n")
    assert honest.recv(100).startswith(b"HTTP/1.1 200")
    for what, sent in REFUSED.items():
        with connect(deployment.site, sent) as visitor:
            assert visitor.recv(100).startswith(b"HTTP/1.1 4"), what
    wait_until(
        lambda: not any(send_more(visitor) for visitor in senders),
        describe="their time is up",
    )
    for visitor in (*slow, honest):
        visitor.close()


def test_a_long_search_gets_its_page(deployment: Deployment) -> None:
    deployment.start_site()

    page = httpx.get(f"{deployment.site}/search", params={"q": "帐" * 1000}, trust_env=False)

    assert (page.status_code, "Only the first 200 characters" in page.text) == (200, True)
