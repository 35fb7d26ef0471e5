"""A killed worker costs one page and its control query for each check that it was running."""

import pytest

from tests.e2e.deployment import SHORT_LEASES, SLOW_PAGE_MS, Deployment
from tests.e2e.loopback import ask
from tests.support.archives.sources import PROVIDERS, settings_for
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

PAGES = {"ads-850.example": 9, "ads-1150.example": 12, "none.example": 2}
CONTROL = "google.com"


@pytest.mark.ci_cases("serpapi")
@pytest.mark.parametrize("source", PROVIDERS)
def test_a_kill_repeats_at_most_one_page_and_control_query_of_each_check(
    deployment: Deployment, source
):
    given = settings_for(source, deployment.archive).items()
    deployment.settings |= SHORT_LEASES | {
        f"PPCFETCH_{name.upper()}": value for name, value in given
    }
    *long, empty = PAGES

    def searches(domain):
        return deployment.requests(domain=domain)["total"]

    deployment.behave(latency_ms=SLOW_PAGE_MS)
    worker = deployment.start_worker(threads=len(PAGES))
    deployment.ask(*long)
    for domain in long:
        deployment.wait_for_pages(domain, 2)
    deployment.ask(empty)
    wait_until(lambda: searches(empty), describe="the empty domain is being searched")
    worker.kill()
    stored = [deployment.pages(domain) for domain in long]
    ask(f"{deployment.archive}/_emulator/cache", method="DELETE").raise_for_status()
    deployment.behave()
    deployment.start_worker(threads=len(PAGES))
    found = [deployment.wait_for_end(domain)["found"] for domain in PAGES]

    assert all(pages < PAGES[domain] for domain, pages in zip(long, stored, strict=True))
    assert found == [850, 1150, 0]
    assert {searches(domain) - pages for domain, pages in PAGES.items()} <= {0, 1}
    assert searches(CONTROL) <= 1
    billed = ask(f"{deployment.archive}/_emulator/plan").json()["billed"]
    assert billed <= sum(PAGES.values()) + len(PAGES) + 1
