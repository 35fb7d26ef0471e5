"""Wherever an operator meets the failure of a source, the advice is the same."""

import pytest

from ppcfetch.archive.advice import Advice
from tests.e2e.loopback import ask
from tests.support.archives.sources import environment_for
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof
DOMAIN = "ads-3.example"


@pytest.mark.ci_cases("block")
@pytest.mark.parametrize(
    "case",
    [
        ("google", "behaviour", {"fault": "captcha_redirect"}, Advice.BLOCKED),
        ("serpapi", "plan", {"key": "another-key"}, Advice.KEY),
    ],
    ids=["block", "key"],
)
def test_setup_verify_doctor_and_a_check_agree(deployment, case):
    source, control, change, advice = case
    deployment.settings |= environment_for(source, deployment.archive)
    deployment.settings["PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND"] = ""  # so that a block rests long
    ask(f"{deployment.archive}/_emulator/{control}", method="PUT", json=change).raise_for_status()
    deployment.start_worker()

    check = deployment.command("fetch", DOMAIN, "--wait")
    wait_until(lambda: advice in check.log.read_text(), describe=f"{check.log} has the advice")

    for command in ("setup", "archive verify", "doctor", f"explain {DOMAIN}"):
        assert advice in deployment.run(*command.split())[1], command


def test_the_page_of_a_failed_check_advises_only_operators(deployment):
    deployment.behave(domain=DOMAIN, fault="wrong_shape")
    deployment.start_worker()
    deployment.ask(DOMAIN)
    deployment.wait_for_end(DOMAIN, "failed")
    ann = deployment.visitor("ann@mail.example")

    assert "What to do" not in ann.get(f"/domains/{DOMAIN}").get_text()
    deployment.query("UPDATE users SET operator = true RETURNING id")
    assert Advice.UNREADABLE.sentence in ann.get(f"/domains/{DOMAIN}").get_text()
    assert Advice.UNREADABLE in deployment.run("doctor")[1]
