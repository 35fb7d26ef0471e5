"""Stopping a check, importing a list and watching a domain with real processes and servers."""

import httpx
import pytest
from bs4 import BeautifulSoup

from tests.e2e.deployment import Deployment, assert_truth
from tests.support.waiting import wait_until
from web.domain_page.user_bar import WITHDRAWN

pytestmark = pytest.mark.proof

HUGE = "ads-2000000.example"
"""Reading it takes so long that a test on a busy machine can stop it at any time."""
LISTED = ("ads-3.example", "ads-120.example", "tiny-teapot.example")


def text_of(page: httpx.Response) -> str:
    return BeautifulSoup(page.text, "lxml").get_text(" ", strip=True)


def test_a_check_continues_until_its_last_request_is_withdrawn(deployment: Deployment) -> None:
    """At most one more archive page is requested then, and what was read is kept."""
    ann, bob = deployment.visitor(), deployment.visitor("bob@mail.example")
    deployment.behave(latency_ms=100)
    for person in (ann, bob):
        person.refresh(HUGE)
    deployment.start_worker()
    deployment.wait_for_pages(HUGE, 2)

    withdrawn = text_of(ann.stop(HUGE))
    deployment.wait_for_pages(HUGE, deployment.pages(HUGE) + 2)
    stopped = text_of(bob.stop(HUGE))
    requested = deployment.requests(domain=HUGE)["total"]
    check = deployment.wait_for_end(HUGE, "cancelled")
    deployment.behave(latency_ms=0)
    bob.refresh(LISTED[0])
    deployment.wait_for_end(LISTED[0])

    assert WITHDRAWN in withdrawn
    assert "Stopped." in stopped
    assert deployment.requests(domain=HUGE)["total"] <= requested + 1
    assert check["found"] == len(deployment.stored(HUGE)) >= 400


def test_an_imported_list_is_fetched_and_importing_it_again_finds_it_fresh(
    deployment: Deployment,
) -> None:
    """Every field of every domain, in both directions."""
    deployment.start_worker("bulk")
    listed = deployment.folder / "list.txt"
    listed.write_text("\n".join((*LISTED, "no domain")), encoding="utf-8")

    deployment.run("import", listed.name)
    for domain in LISTED:
        deployment.wait_for_end(domain)
    _, again = deployment.run("import", listed.name, "--json")

    for domain in LISTED:
        assert_truth(deployment, domain)
    assert '"fresh": 3' in again
    assert deployment.one("SELECT count(*) FROM fetches WHERE reason = 'import'") == len(LISTED)


def test_a_watched_domain_is_read_by_schedule(deployment: Deployment) -> None:
    """After one click on *Watch*, nobody has to open its page."""
    ann = deployment.visitor()
    ann.watch(LISTED[0])
    deployment.start_worker("bulk", PPCFETCH_SCHEDULE_HOURS="0.0005")

    wait_until(
        lambda: deployment.one("SELECT count(*) >= 2 FROM fetches WHERE state = 'done'"),
        describe="it was read twice",
    )

    assert deployment.one("SELECT count(*) FROM fetches WHERE reason <> 'schedule'") == 0
    assert LISTED[0] in text_of(ann.client.get("/watch"))
    assert_truth(deployment, LISTED[0])
