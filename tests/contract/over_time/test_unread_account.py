"""Operators are told why the workers cannot read their account at a provider."""

import ssl
from contextlib import suppress

import pytest

from ppcfetch.settings import Settings
from ppcfetch.wiring.connections import open_client
from ppcfetch.wiring.quota import start_quota_updates
from tests.support.archives.sources import KEY, settings_for
from tests.support.servers.raw_server import serving
from tests.support.source import ROOT
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof


def test_an_untrusted_certificate_is_named_until_the_account_is_read(start):
    site, tls = start(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    site.postgres.run("UPDATE quota SET ends_at = NULL")
    tls.load_cert_chain(ROOT / "tests/support/servers/localhost.pem")

    def shake_hands(connection):
        with suppress(OSError):
            tls.wrap_socket(connection.socket, server_side=True).close()

    with serving(shake_hands) as server:
        url = server.address.replace("http://", "https://")
        client = open_client(site.worker.stack, Settings(**settings_for("serpapi", url)), url)
        start_quota_updates(site.worker.engine, client, then=lambda: None)
        wait_until(lambda: site.quota.poll_error, describe="the first poll has failed")

    alarm = site.alarms()["provider_refuses"]
    assert "certificate" in site.doctor()
    assert ("SSL_CERT_FILE" in alarm, KEY in alarm) == (True, False)
    site.read_account(force=True)
    assert (site.quota.poll_error, site.quota.hold()) == (None, None)
