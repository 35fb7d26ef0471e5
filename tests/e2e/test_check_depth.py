"""How far checks read, with real processes."""

from itertools import count
from typing import Any

import httpx
import pytest

from ppcfetch.checks.paging.run_job import MAX_BARREN_PAGES
from tests.e2e.deployment import Deployment, assert_truth

pytestmark = pytest.mark.proof

DOMAIN = "ads-950.example"
ADS = 950
PAGE = 100
WALK = 10
LAP = 1


@pytest.fixture
def complete(deployment: Deployment) -> Deployment:
    """Check the domain once; later checks have no overlap."""
    deployment.settings["PPCFETCH_OVERLAP_HOURS"] = "0"
    deployment.start_worker()
    fetch(deployment)
    assert_truth(deployment, DOMAIN)
    return deployment


def fetch(deployment: Deployment, *options: str) -> dict[str, Any]:
    """Check the domain; return the row of the check."""
    code, output = deployment.run("fetch", DOMAIN, "--wait", *options)
    row = deployment.wait_for_end(DOMAIN)
    assert code == 0, output
    return {**row, "output": output}


def show_again(deployment: Deployment, ads: int) -> None:
    """Let the archive show ads again now."""
    wanted = {"domain": DOMAIN, "ads": ads}
    httpx.post(f"{deployment.archive}/_emulator/churn", json=wanted).raise_for_status()


def searches(deployment: Deployment) -> int:
    """Count the requested pages of the domain, and reset the counter."""
    asked = len([s for s in deployment.requests()["searches"] if s["domain"] == DOMAIN])
    httpx.delete(f"{deployment.archive}/_emulator/requests").raise_for_status()
    return asked


def pages_down_to(deployment: Deployment, mark: str) -> int:
    """Count the pages from the top to the first ad that is older than the mark."""
    order = enumerate(deployment.truth(DOMAIN).values())
    older = (place for place, ad in order if ad["last_shown"] and ad["last_shown"] < mark)
    return next(older) // PAGE + 1


def test_a_refresh_requests_only_pages_with_changes(complete: Deployment) -> None:
    mark = complete.one("SELECT mark FROM domains").isoformat(timespec="microseconds")
    show_again(complete, 250)
    wanted = pages_down_to(complete, mark)
    searches(complete)

    refresh = fetch(complete)

    assert wanted == 3
    assert searches(complete) == wanted + LAP == refresh["pages"]
    assert (refresh["kind"], refresh["new"], refresh["unseen"]) == ("refresh", 0, None)
    assert "ads shown since" in refresh["output"]
    assert_truth(complete, DOMAIN)


def test_ads_that_appear_during_a_check_are_stored_as_well(deployment: Deployment) -> None:
    """Every field is right if the archive stops changing before the first page is read again."""
    deployment.behave(churn_per_page=15, churn_pages=WALK + LAP)
    deployment.start_worker()

    walked = fetch(deployment)

    assert (walked["found"], walked["kind"]) == (ADS, "full")
    laps = deployment.query("SELECT page FROM page_log WHERE cursor_in IS NULL ORDER BY page")
    pages_from_there = [walked["pages"] - lap["page"] + 1 for lap in laps]
    assert pages_from_there[1:] == [2 + 1, 1]
    assert_truth(deployment, DOMAIN)


def test_if_ads_never_stop_changing_none_is_missing_after_any_check(deployment: Deployment) -> None:
    deployment.settings["PPCFETCH_OVERLAP_HOURS"] = "0"
    deployment.behave(churn_per_page=20)
    deployment.start_worker()

    for number, kind in zip(count(1), ["full", "refresh", "refresh"], strict=False):
        walked = fetch(deployment)
        assert walked["kind"] == kind, number
        assert deployment.stored(DOMAIN).keys() == deployment.truth(DOMAIN).keys(), number


def test_a_check_that_cannot_catch_up_leaves_the_rest_to_the_next_check(
    deployment: Deployment,
) -> None:
    deployment.settings["PPCFETCH_OVERLAP_HOURS"] = "0"
    deployment.behave(churn_per_page=120)
    deployment.start_worker()

    walked = fetch(deployment)

    assert 4 * WALK <= walked["pages"] < 5 * WALK
    assert (walked["unseen"], walked["lost"]) == (None, 0)

    deployment.behave(churn_per_page=0)
    fetch(deployment)

    assert_truth(deployment, DOMAIN)


@pytest.mark.ci_cases("repeat_cursor-5")
@pytest.mark.parametrize(
    ("fault", "pages"),
    [
        ("endless_pages", 4),
        ("repeat_cursor", 5),
    ],
)
def test_an_endless_archive_is_left_and_its_ads_are_kept(
    deployment: Deployment, fault: str, pages: int
) -> None:
    """From the fifth page on there are no ads, or always the same cursor. Runs save one page."""
    deployment.settings |= {"PPCFETCH_INTERACTIVE_PAGES": "1", "PPCFETCH_BULK_PAGES": "1"}
    deployment.behave(fault=fault, after_calls=4, domain=DOMAIN)
    deployment.start_worker()
    deployment.start_worker("bulk")

    code, output = deployment.run("fetch", DOMAIN, "--wait")

    row = deployment.wait_for_end(DOMAIN, "partial")
    assert (code, row["found"]) == (1, pages * PAGE)
    assert f"broke off after {pages * PAGE} of at least" in output
    assert searches(deployment) <= 4 + MAX_BARREN_PAGES


def test_a_check_whose_cursor_is_refused_starts_again_from_the_top(deployment: Deployment) -> None:
    deployment.behave(fault="refused_cursor", after_calls=3, for_calls=1, domain=DOMAIN)
    deployment.start_worker()

    walked = fetch(deployment)

    assert (walked["found"], walked["pages"]) == (ADS, 3 + WALK + LAP)
    assert searches(deployment) == 3 + 1 + WALK + LAP
    assert_truth(deployment, DOMAIN)
