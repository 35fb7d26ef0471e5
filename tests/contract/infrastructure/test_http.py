"""What every request has in common, on real sockets."""

import ssl
from contextlib import closing
from datetime import timedelta

import pytest

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure import http
from tests.support.servers.raw_server import serving
from tests.support.source import ROOT

CERTIFICATE = ROOT / "tests/support/servers/localhost.pem"
OK = b"HTTP/1.1 200 OK\r\nSet-Cookie: seen=1\r\nContent-Length: 2\r\n\r\nok"
LONG = timedelta(seconds=30)


@pytest.fixture
def client():
    made = http.HttpClient(certificates=str(CERTIFICATE))
    yield made
    made.close()


def recording(requests):
    def script(connection):
        while request := connection.request():
            requests.append(request.lower())
            connection.send(OK)

    return script


def test_a_checked_address_is_connected_under_its_name(client):
    requests, names = [], []
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERTIFICATE)
    tls.sni_callback = lambda _socket, name, _context: names.append(name)

    def script(connection):
        with tls.wrap_socket(connection.socket, server_side=True) as connection.socket:
            recording(requests)(connection)

    with serving(script) as server:
        url = server.address.replace("http://127.0.0.1", "https://localhost")
        request = http.HttpRequest(url, body=b"a", allow=lambda address: address.is_loopback)
        assert client.send(request, within=LONG).body == b"ok"
        client.close()

    assert names == ["localhost"]
    assert b"host: localhost:" in requests[0]


def test_the_authority_in_ssl_cert_file_is_trusted(monkeypatch):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERTIFICATE)
    monkeypatch.setenv("SSL_CERT_FILE", str(CERTIFICATE))

    def script(connection):
        with tls.wrap_socket(connection.socket, server_side=True) as connection.socket:
            recording([])(connection)

    with serving(script) as server, closing(http.HttpClient()) as client:
        url = server.address.replace("http://127.0.0.1", "https://localhost")
        assert client.send(http.HttpRequest(url, body=b"a"), within=LONG).body == b"ok"


@pytest.mark.parametrize(("name", "why"), [("gone.pem", "No such file"), ("Makefile", "no cert")])
def test_an_unusable_ssl_cert_file_is_named(monkeypatch, name, why):
    monkeypatch.setenv("SSL_CERT_FILE", str(ROOT / name))

    with pytest.raises(ConfigurationError, match=f"SSL_CERT_FILE: .*{name}: {why}"):
        http.HttpClient()


def test_credentials_in_the_address_are_sent_and_cookies_are_not(client):
    requests = []
    with serving(recording(requests)) as server:
        request = http.HttpRequest(server.address.replace("//", "//ada:p%40ss@"), body=b"a")
        client.send(request, within=LONG)
        client.send(request, within=LONG)
        client.close()

    assert b"Authorization: Basic YWRhOnBAc3M=".lower() in requests[1]
    assert b"cookie" not in requests[1]


def test_a_kept_connection_that_is_closed_under_a_request_is_replaced(client):
    def script(connection):
        connection.request()
        connection.send(OK)
        connection.request()

    with serving(script) as server:
        request = http.HttpRequest(server.address, body=b"a")
        bodies = [client.send(request, within=LONG).body for _ in range(2)]
        client.close()

    assert (bodies, server.accepted) == ([b"ok", b"ok"], 2)


def test_an_echo_of_the_request_is_not_repeated_in_the_error():
    with (
        serving(lambda connection: connection.send(connection.request())) as server,
        pytest.raises(http.RequestFailed, match="not HTTP") as failed,
    ):
        http.send(http.HttpRequest(f"{server.address}/canary", body=b"a"), within=LONG)

    assert "canary" not in str(failed.value)


@pytest.mark.parametrize(
    "url", ["ftp://127.0.0.1", "http://127.0.0.1/\0", "http://127.0.0.1:99999"]
)
def test_an_impossible_address_is_a_failed_request(url):
    with pytest.raises(http.RequestFailed, match="not valid"):
        http.send(http.HttpRequest(url), within=LONG)
