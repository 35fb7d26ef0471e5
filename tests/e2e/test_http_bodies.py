"""The running site takes a body however it is sent, and says why it refuses one."""

import json
import socket
from urllib.parse import urlsplit

import pytest

from tests.e2e.loopback import ask

pytestmark = pytest.mark.proof

LOOKUP = "/api/v1/lookup"
HEAD = f"POST {LOOKUP} HTTP/1.1\r\nHost: localhost\r\n".encode()


def padded(size):
    return json.dumps({"domains": ["shop.example"]}).encode().rjust(size)


def chunks(body):
    return (body[at : at + 7_000] for at in range(0, len(body), 7_000))


def test_bodies_are_served_up_to_the_limit_which_a_refusal_names(deployment):
    key = {"Authorization": f"Bearer {deployment.visitor().create_key()}"}

    def post(content, path=LOOKUP):
        return ask(deployment.site + path, method="POST", content=content, headers=key, timeout=60)

    for size in (100, 200_000, 300_000, 900_000, 2**20):
        for content in (padded(size), chunks(padded(size))):
            response = post(content)
            assert (response.status_code, "shop.example" in response.text) == (200, True), size
    for size in (2**20 + 1, 23_000_000):
        for content in (padded(size), chunks(padded(size))):
            response = post(content)
            assert (response.status_code, "1 MiB" in response.text) == (413, True), size

    def expecting(length):
        visitor = socket.create_connection(("127.0.0.1", urlsplit(deployment.site).port), 60)
        more = f"Authorization: {key['Authorization']}\r\nContent-Length: {length}\r\n"
        visitor.sendall(HEAD + more.encode() + b"Expect: 100-continue\r\n\r\n")
        return visitor

    with expecting(100) as visitor:
        assert visitor.recv(100) == b"HTTP/1.1 100 Continue\r\n\r\n"
        visitor.sendall(padded(100))
        assert visitor.recv(100).startswith(b"HTTP/1.1 200")
    with expecting(10**9) as visitor:
        assert visitor.recv(100).startswith(b"HTTP/1.1 413")
