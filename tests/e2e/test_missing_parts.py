"""What could not be read is said: the rest of a large domain, or the previews of a host."""

import pytest

from tests.e2e.loopback import ask
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof


def test_an_export_says_that_a_stopped_check_lacks_ads(deployment):
    deployment.settings["PPCFETCH_ASK_ABOVE_PAGES"] = "1"
    deployment.start_worker()
    deployment.ask("ads-350.example", "ads-5.example")
    deployment.wait_for_end("ads-5.example")
    wait_until(lambda: deployment.query("SELECT id FROM stopped_checks"), describe="a check stops")

    _, output = deployment.run("export", "--all")

    assert "ads-350.example: some ads may be missing, because no check is complete yet" in output
    assert "ads-5.example:" not in output


def test_a_host_that_breaks_every_connection_is_named_until_it_answers(deployment):
    host, failures = (
        "tpc.googlesyndication.com",
        "SELECT failures FROM failing_hosts WHERE host = %s",
    )
    deployment.settings |= {"PPCFETCH_PREVIEWS": "24", "PPCFETCH_SWEEP_SECONDS": "0.2"}
    pictures = f"{deployment.archive}/_emulator/behaviour/pictures"
    assert ask(pictures, method="PUT", json={"fault": "reset"}).is_success
    deployment.start_worker()
    deployment.start_worker("bulk")
    deployment.ask("ads-24.example")
    wait_until(lambda: deployment.query(f"{failures} AND failures >= 3", host), describe="it fails")

    for command in ("doctor", "status"):
        assert f"requests to {host} since" in deployment.run(command)[1]

    ask(pictures, method="PUT", json={})
    deployment.ask("ads-23.example")
    wait_until(lambda: not deployment.query(failures, host), describe="the host answers again")
