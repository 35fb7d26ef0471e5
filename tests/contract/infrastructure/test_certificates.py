"""Which certificates HTTPS requests accept, with and without an authority in SSL_CERT_FILE."""

import shutil
import ssl
from contextlib import closing
from datetime import timedelta

import pytest

from ppcfetch.infrastructure import http
from tests.support.servers.raw_server import serving
from tests.support.source import ROOT

KEY = ROOT / "tests/support/servers/localhost.pem"
CERTIFICATES = ROOT / "tests/support/servers/certificates"


@pytest.fixture
def authority(monkeypatch, tmp_path):
    """Verify as Python 3.13 does, and return the file of an authority that it would refuse."""
    create_context = ssl.create_default_context

    def create_strict_context(**options):
        context = create_context(**options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT | ssl.VERIFY_X509_PARTIAL_CHAIN
        return context

    monkeypatch.setattr(ssl, "create_default_context", create_strict_context)
    # The client caches its context by path, so each test needs a copy.
    return str(shutil.copy(CERTIFICATES / "authority.pem", tmp_path))


def status_from(certificate, **options):
    """Send a request to a server that presents this certificate."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERTIFICATES / certificate, KEY)

    def script(connection):
        with tls.wrap_socket(connection.socket, server_side=True) as connection.socket:
            connection.request()
            connection.send(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    with serving(script) as server, closing(http.HttpClient(**options)) as client:
        url = server.address.replace("http://127.0.0.1", "https://localhost")
        return client.send(http.HttpRequest(url, body=b"a"), within=timedelta(seconds=30)).status


def test_ssl_cert_file_turns_strict_verification_off(authority, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", authority)

    assert status_from("good.pem") == 200


@pytest.mark.parametrize("is_empty", [False, True], ids=["unset", "empty"])
def test_verification_stays_strict_without_ssl_cert_file(authority, monkeypatch, is_empty):
    monkeypatch.setenv("SSL_CERT_FILE", "")
    if not is_empty:
        monkeypatch.delenv("SSL_CERT_FILE")

    with pytest.raises(http.RequestFailed, match="not marked critical"):
        status_from("good.pem", certificates=authority)


@pytest.mark.parametrize(
    ("certificate", "reason"),
    [
        ("unknown-authority.pem", "unable to get local issuer certificate"),
        ("wrong-host.pem", "Hostname mismatch"),
        ("expired.pem", "certificate has expired"),
        ("non-authority.pem", "invalid CA certificate"),
    ],
)
def test_a_bad_certificate_is_refused_despite_ssl_cert_file(
    authority, monkeypatch, certificate, reason
):
    monkeypatch.setenv("SSL_CERT_FILE", authority)

    with pytest.raises(http.RequestFailed, match=reason):
        status_from(certificate)
