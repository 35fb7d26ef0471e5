"""What ads say and look like, with real processes."""

import json
from collections.abc import Iterator
from difflib import SequenceMatcher
from typing import Any

import pytest

from ppcfetch.ad_content.model import ocr_install_advice
from tests.e2e.deployment import SHORT_LEASES, Deployment
from tests.e2e.loopback import ask
from tests.support.servers.embedded import require
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAIN = "bluebird-outdoor.example"
ADS = 30
IN_SCRIPTS = {
    "display": {"headline", "description", "business", "landing_url", "call_to_action"},
    "local": {"headline", "description", "business", "call_to_action", "language"},
    "search": {"headline", "description", "business", "language"},
    "shopping": {"headline", "business"},
    "poster": {"video_id"},
    "video": {"headline", "video_id"},
}
"""The words that each kind of preview has; the others are pictures."""


def read_ads(deployment: Deployment) -> None:
    """Check a domain and wait until its newest ads are read, also by a worker that is killed."""
    deployment.settings |= {"PPCFETCH_PREVIEWS": str(ADS), "PPCFETCH_COUNTRIES": "US,DE"}
    deployment.settings |= SHORT_LEASES
    deployment.start_worker()
    killed = deployment.start_worker("bulk")
    deployment.run("fetch", DOMAIN)
    read = "SELECT count(*) FROM ad_content WHERE state <> 'waiting'"
    wait_until(lambda: deployment.one(read) > 0, describe="some previews are read")
    killed.kill()
    deployment.start_worker("bulk")
    known = "SELECT count(countries) FROM ad_content"
    wait_until(
        lambda: deployment.one(known) == deployment.one(read) == ADS, describe="all ads are read"
    )


def with_truth(deployment: Deployment) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Return what is stored of each ad, and what the archive says about it."""
    lines = ask(f"{deployment.archive}/_emulator/content/{DOMAIN}").text.splitlines()
    truth = {ad["creative"]: ad for ad in map(json.loads, lines)}
    for row in deployment.query("SELECT * FROM ad_content LEFT JOIN pictures ON hash = picture"):
        yield row, truth[row["creative_id"]]


def test_ads_have_their_words_pictures_and_countries(deployment: Deployment) -> None:
    """The words of scripts are exact, those of screenshots are read from the picture."""
    read_ads(deployment)

    for row, ad in with_truth(deployment):
        shown = [code for code in ("US", "DE") if code in ad["countries"]]
        assert row["countries"] in (shown, None)
        if row["state"] == "waiting":
            continue
        said = IN_SCRIPTS.get(ad["style"], set())
        assert {name: row[name] for name in said} == {name: ad[name] for name in said}
        assert (row["source"] == "script") == bool(said)
        assert (row["picture"] is None) == (ad["style"] in {"local", "search"})

    require("the model for Latin alphabets", found=ocr_install_advice() is None)
    deployment.command("transcribe")
    waiting = "SELECT count(*) FROM ad_content WHERE to_transcribe"
    wait_until(lambda: deployment.one(waiting) == 0, describe="all pictures are read")
    ads = [
        (row, ad)
        for row, ad in with_truth(deployment)
        if ad["style"] == "screenshot" and row["hash"]
    ]
    same = [
        SequenceMatcher(None, row["headline"], ad["headline"]).ratio()
        for row, ad in ads
        if row["source"] == "picture"
    ]
    assert len(same) > 0.8 * len(ads) > 0
    assert min(same) > 0.9
