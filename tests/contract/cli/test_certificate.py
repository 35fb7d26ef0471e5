"""`doctor` and an alarm notice a certificate that is about to expire."""

import os
import ssl
import subprocess

import pytest

from tests.support.past import ago
from tests.support.servers.daemons import program
from tests.support.servers.raw_server import serving

REQUEST = "req -x509 -newkey ec -pkeyopt group:prime256v1 -nodes -subj /CN=localhost -keyout -"


def findings_with(commands, script):
    with serving(script) as proxy:
        address = f"https://127.0.0.1:{proxy.listener.getsockname()[1]}"
        commands.settings |= {"PPCFETCH_HTTPS": "true", "PPCFETCH_SITE_URL": address}
        return commands.findings()


@pytest.mark.quick_cases("77-90-expires on")
@pytest.mark.parametrize(
    ("age", "days", "alarm"),
    [(75, 90, ""), (77, 90, "expires on"), (91, 90, "expired on"), (3, 6, ""), (1, 36_500, "")],
)
def test_an_alarm_begins_when_the_renewal_is_overdue(commands, tmp_path, *, age, days, alarm):
    then = [program("faketime"), f"{ago(age):%F %T} UTC"]
    request = [program("openssl"), *REQUEST.split(), "-days", str(days)]
    pem = subprocess.check_output([*then, *request], env=os.environ | {"LD_PRELOAD": ""})
    (tmp_path / "both.pem").write_bytes(pem)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "both.pem")

    found = findings_with(
        commands, lambda one: context.wrap_socket(one.socket, server_side=True).close()
    )

    assert (found["certificate"]["verdict"] == "good") == (not alarm)
    assert alarm in found["alarm"]["found"] if alarm else "alarm" not in found


@pytest.mark.proof
def test_a_site_that_cannot_be_reached_is_a_warning_and_no_alarm(commands):
    def reset_the_handshake(connection):
        connection.reset()

    found = findings_with(commands, reset_the_handshake)

    assert ("cannot be read" in found["certificate"]["found"], "alarm" in found) == (True, False)
