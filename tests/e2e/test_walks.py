"""How far fetches read, with real processes."""

from itertools import count
from typing import Any

import httpx
import pytest

from ppcfetch.fetching.walk.run_job import MAX_BARREN_PAGES
from tests.e2e.plant import Plant, assert_truth

DOMAIN = "ads-950.example"
ADS = 950
PAGE = 100
WALK = 10
LAP = 1


@pytest.fixture
def complete(plant: Plant) -> Plant:
    """Fetch the domain once; later fetches have no overlap."""
    plant.settings["PPCFETCH_OVERLAP_HOURS"] = "0"
    plant.start_worker()
    fetch(plant)
    assert_truth(plant, DOMAIN)
    return plant


def fetch(plant: Plant, *options: str) -> dict[str, Any]:
    """Fetch the domain; return the row of the fetch."""
    code, output = plant.run("fetch", DOMAIN, "--wait", *options)
    row = plant.wait_for_end(DOMAIN)
    assert code == 0, output
    return {**row, "output": output}


def show_again(plant: Plant, ads: int) -> None:
    """Let the archive show ads again now."""
    wanted = {"domain": DOMAIN, "ads": ads}
    httpx.post(f"{plant.archive}/_emulator/churn", json=wanted).raise_for_status()


def searches(plant: Plant) -> int:
    """Count the requested pages of the domain, and reset the counter."""
    asked = len([s for s in plant.requests()["searches"] if s["domain"] == DOMAIN])
    httpx.delete(f"{plant.archive}/_emulator/requests").raise_for_status()
    return asked


def pages_down_to(plant: Plant, mark: str) -> int:
    """Count the pages from the top to the first ad that is older than the mark."""
    order = enumerate(plant.truth(DOMAIN).values())
    older = (place for place, ad in order if ad["last_shown"] and ad["last_shown"] < mark)
    return next(older) // PAGE + 1


@pytest.mark.proof
def test_a_refresh_requests_only_pages_with_changes(complete: Plant) -> None:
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


@pytest.mark.proof
def test_ads_that_appear_during_a_walk_are_stored_as_well(plant: Plant) -> None:
    """Every field is right if the archive stops changing before the first page is read again."""
    plant.behave(churn_per_page=15, churn_pages=WALK + LAP)
    plant.start_worker()

    walked = fetch(plant)

    assert (walked["found"], walked["kind"]) == (ADS, "full")
    laps = plant.query("SELECT page FROM page_log WHERE cursor_in IS NULL ORDER BY page")
    pages_from_there = [walked["pages"] - lap["page"] + 1 for lap in laps]
    assert pages_from_there[1:] == [2 + 1, 1]
    assert_truth(plant, DOMAIN)


@pytest.mark.proof
def test_if_ads_never_stop_changing_none_is_missing_after_any_fetch(plant: Plant) -> None:
    plant.settings["PPCFETCH_OVERLAP_HOURS"] = "0"
    plant.behave(churn_per_page=20)
    plant.start_worker()

    for number, kind in zip(count(1), ["full", "refresh", "refresh"], strict=False):
        walked = fetch(plant)
        assert walked["kind"] == kind, number
        assert plant.stored(DOMAIN).keys() == plant.truth(DOMAIN).keys(), number


@pytest.mark.parametrize(
    ("fault", "pages", "reason"),
    [
        ("endless_pages", 4, "nothing new"),
        ("repeat_cursor", 5, "in a circle"),
    ],
)
@pytest.mark.proof
def test_an_endless_archive_is_left_and_its_ads_are_kept(
    plant: Plant, fault: str, pages: int, reason: str
) -> None:
    """From the fifth page on there are no ads, or always the same cursor. Runs save one page."""
    plant.settings |= {"PPCFETCH_INTERACTIVE_PAGES": "1", "PPCFETCH_BULK_PAGES": "1"}
    plant.behave(fault=fault, after_calls=4, domain=DOMAIN)
    plant.start_worker()
    plant.start_worker("bulk")

    code, output = plant.run("fetch", DOMAIN, "--wait")

    row = plant.wait_for_end(DOMAIN, "partial")
    assert (code, row["found"]) == (1, pages * PAGE)
    assert reason in output
    assert searches(plant) <= 4 + MAX_BARREN_PAGES


@pytest.mark.proof
def test_a_walk_whose_cursor_is_refused_starts_again_from_the_top(plant: Plant) -> None:
    plant.behave(fault="refused_cursor", after_calls=3, for_calls=1, domain=DOMAIN)
    plant.start_worker()

    walked = fetch(plant)

    assert (walked["found"], walked["pages"]) == (ADS, 3 + WALK + LAP)
    assert searches(plant) == 3 + 1 + WALK + LAP
    assert_truth(plant, DOMAIN)
