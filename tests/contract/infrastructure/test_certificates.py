"""Which certificates HTTPS, mail and Redis accept, with and without an operator's own authority."""

import shutil
import ssl
from contextlib import closing
from dataclasses import replace
from datetime import timedelta

import certifi
import pytest
from redis import Redis, RedisError

from ppcfetch.errors import MessageNotSent
from ppcfetch.infrastructure import http, tls
from ppcfetch.infrastructure.mail import Mail, MailServer, send
from ppcfetch.infrastructure.redis.connections import REDIS_TIMEOUT, make_pool
from tests.support.servers.daemons import daemons, program
from tests.support.servers.mail import PASSWORD, USER, mailbox
from tests.support.servers.raw_server import serving
from tests.support.source import ROOT

KEY = ROOT / "tests/support/servers/localhost.pem"
CERTIFICATES = ROOT / "tests/support/servers/certificates"


@pytest.fixture
def authority(tmp_path):
    """Return the file of an authority that Python's strict checks would refuse."""
    # The client caches its context by path, so each test needs a copy.
    return str(shutil.copy(CERTIFICATES / "authority.pem", tmp_path))


def status_from(certificate, **options):
    """Send a request to a server that presents this certificate."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(CERTIFICATES / certificate, KEY)

    def script(connection):
        with context.wrap_socket(connection.socket, server_side=True) as connection.socket:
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


@pytest.mark.proof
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


def test_ssl_cert_file_may_hold_an_intermediate_authority(monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(CERTIFICATES / "intermediate.pem"))

    assert status_from("from-intermediate.pem") == 200


def send_mail_to(box):
    """Send with a login, without which a local server's certificate is not verified."""
    server = MailServer.parse(f"smtp://localhost:{box.port}", USER)
    send(replace(server, user=USER, password=PASSWORD), Mail("ann@agency.example", "News", "Text"))


@pytest.mark.proof
@pytest.mark.parametrize(
    ("certificate", "trusted"),
    [("good.pem", "authority.pem"), ("from-intermediate.pem", "intermediate.pem")],
)
def test_mail_trusts_ssl_cert_file(monkeypatch, certificate, trusted):
    monkeypatch.setenv("SSL_CERT_FILE", str(CERTIFICATES / trusted))

    with mailbox(starttls=True, auth=True, certificate=CERTIFICATES / certificate) as box:
        send_mail_to(box)

    assert box.encrypted == [True]


def add_to_system(monkeypatch, file):
    """Make this the system's file of authorities, which OpenSSL does not read by itself."""
    monkeypatch.delenv("SSL_CERT_FILE", raising=False)
    monkeypatch.setattr(tls, "SYSTEM_FILES", ("/file/of/another/system", str(file)))


def test_mail_trusts_the_systems_authorities_with_any_openssl(authority, monkeypatch):
    with mailbox(starttls=True, auth=True, certificate=CERTIFICATES / "good.pem") as box:
        add_to_system(monkeypatch, CERTIFICATES / "intermediate.pem")
        with pytest.raises(MessageNotSent, match="is not valid"):
            send_mail_to(box)

        add_to_system(monkeypatch, authority)
        send_mail_to(box)

    assert box.encrypted == [True]


def test_mail_still_trusts_the_public_authorities_beside_ssl_cert_file(monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(CERTIFICATES / "intermediate.pem"))
    monkeypatch.setattr(certifi, "where", lambda: str(CERTIFICATES / "authority.pem"))

    with mailbox(starttls=True, auth=True, certificate=CERTIFICATES / "good.pem") as box:
        send_mail_to(box)

    assert box.encrypted == [True]


@pytest.mark.proof
@pytest.mark.parametrize(
    ("trusted", "reason"),
    [("intermediate.pem", "is not valid"), ("missing.pem", "SSL_CERT_FILE: .*No such file")],
)
def test_mail_waits_if_ssl_cert_file_does_not_fit(monkeypatch, trusted, reason):
    monkeypatch.setenv("SSL_CERT_FILE", str(CERTIFICATES / trusted))

    with (
        mailbox(starttls=True, auth=True, certificate=CERTIFICATES / "good.pem") as box,
        pytest.raises(MessageNotSent, match=reason),
    ):
        send_mail_to(box)


def ping_redis(certificate, query=""):
    """Start a Redis that presents this certificate, and send it a command."""
    with daemons() as prepare:
        server = prepare("redis")
        file = server.write("pem", (CERTIFICATES / certificate).read_text())
        key = server.write("key", KEY.read_text())
        lines = ["bind 127.0.0.1", "port 0", f"tls-port {server.port}", "tls-auth-clients no"]
        lines += [f"tls-cert-file {file}", f"tls-key-file {key}"]
        server.start(program("redis-server"), server.write("conf", "\n".join(lines)))
        url = f"rediss://localhost:{server.port}/0{query}"
        pool = make_pool(url, timeout=REDIS_TIMEOUT, connect_timeout=REDIS_TIMEOUT)
        with Redis.from_pool(pool) as client:
            return client.ping()


@pytest.mark.proof
def test_redis_trusts_an_authority_that_strict_verification_refuses(authority, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE", raising=False)
    assert ping_redis("good.pem", f"?ssl_ca_certs={authority}")

    monkeypatch.setenv("SSL_CERT_FILE", authority)
    assert ping_redis("good.pem")


@pytest.mark.proof
def test_redis_trusts_the_systems_authorities_with_any_openssl(authority, monkeypatch):
    add_to_system(monkeypatch, authority)

    assert ping_redis("good.pem")


@pytest.mark.proof
@pytest.mark.parametrize(
    ("certificate", "option", "reason"),
    [
        ("unknown-authority.pem", "", "unable to get local issuer certificate"),
        ("wrong-host.pem", "", "Hostname mismatch"),
        ("expired.pem", "", "certificate has expired"),
        ("good.pem", "&ssl_include_verify_flags=VERIFY_X509_STRICT", "not marked critical"),
    ],
)
def test_redis_refuses_a_bad_certificate_despite_an_own_authority(
    authority, certificate, option, reason
):
    with pytest.raises(RedisError, match=reason):
        ping_redis(certificate, f"?ssl_ca_certs={authority}{option}")
