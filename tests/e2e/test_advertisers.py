"""Checks of an advertiser as a whole, on the site, by API and by command."""

import csv
import json
from collections import Counter
from io import StringIO

import pytest

from tests.e2e.deployment import assert_truth
from tests.e2e.loopback import ask
from tests.support.archives.emulated import advertiser_of
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

BRAND, SHOP = "bluebird-outdoor.example", "summit-and-sons.example"
RESELLER = advertiser_of(BRAND, 3, seed=1)
PAGE = f"/advertisers/{RESELLER}"
UNKNOWN, PAUSED = f"AR{7:020}", advertiser_of("paused-pottery.example", seed=1)
POLITICAL = advertiser_of("lantern-voters.example", seed=1)


def words(element):
    return " ".join(element.get_text(" ").split())


def rows_of(response):
    return list(csv.DictReader(StringIO(response.content.decode("utf-8-sig"))))


def test_a_check_finds_all_its_ads_and_changes_nothing_about_domains(deployment):
    deployment.start_worker()
    ann = deployment.visitor()
    ann.refresh(BRAND)
    deployment.wait_for_end(BRAND)

    def about_domains():
        return (
            ann.client.get(f"/api/v1/domains/{BRAND}").json(),
            words(ann.get(f"/domains/{BRAND}?all=payers").select_one("table.rows").parent),
            ann.client.get("/sitemap.xml").text,
            ann.client.get(f"/api/v1/search?q={RESELLER[5:11]}").json()["domains"],
            ann.client.get(f"/api/v1{PAGE}").json() | {"all_ads": None},
            deployment.run("show", "--all", "--csv"),
            [line for line in deployment.run("export", "--all")[1].splitlines() if BRAND in line],
        )

    before, known = about_domains(), rows_of(ann.client.get(f"{PAGE}/ads.csv"))
    assert {(row["domain"], row["domain_source"]) for row in known} == {(BRAND, "archive")}
    assert not ann.get(PAGE).select("form[data-refresh]")

    assert ann.press(PAGE, "refresh").url.path == PAGE
    deployment.wait_for_end(RESELLER)

    assert_truth(deployment, RESELLER)
    assert about_domains() == before
    assert RESELLER not in ask(deployment.site).text
    every = rows_of(ann.client.get(f"{PAGE}/ads.csv"))
    assert sorted(row["ad_id"] for row in every) == sorted(deployment.truth(RESELLER))
    assert len(every) > len(known)
    [hit] = ann.client.get("/api/v1/search?q=summit+sons").json()["advertisers"]
    assert (hit["ads"], hit["domains"]) == (len(every), 1)
    assert ann.client.get(f"/api/v1/ads/{RESELLER}/{known[0]['ad_id']}").json()["domain"] == BRAND


@pytest.mark.soak
def test_page_file_and_api_agree_on_the_domains_that_ads_name(deployment):
    deployment.settings["PPCFETCH_PREVIEWS"] = "20"
    new = {"domain": SHOP, "advertiser": "Summit & Sons Resale", "headline": "Quokka Tents"}
    ask(f"{deployment.archive}/_emulator/ads", method="POST", json=new).raise_for_status()
    deployment.start_worker()
    deployment.start_worker("bulk")
    ann = deployment.visitor()

    def check(target):
        deployment.ask(target)
        read = "SELECT count(*) FROM ad_content WHERE domain = %s AND headline = 'Quokka Tents'"
        wait_until(lambda: deployment.one(read, target), describe="the ad is read")
        left = "SELECT count(*) FROM preview_backlog WHERE ads > 0"
        wait_until(lambda: not deployment.one(left), describe="the others are read")
        found = ann.client.get("/api/v1/search?q=quokka").json()["ads"]
        return [(ad["domain"], ad["domain_source"]) for ad in found]

    assert check(RESELLER) == [(SHOP, "ad")]

    file = rows_of(ann.client.get(f"{PAGE}/ads.csv"))
    named = Counter(row["domain"] for row in file if row["domain_source"] == "ad")
    table = ann.get(f"{PAGE}?all=payers").select("[data-keep=named] tr")
    api = ann.client.get(f"/api/v1{PAGE}").json()["all_ads"]["named_domains"]
    assert {words(row.th.a): int(words(row.select("td")[2])) for row in table} == named
    assert {one["domain"]: one["ads"] for one in api} == named
    assert all(row["ad_id"] in deployment.truth(row["domain"]) for row in file if row["domain"])
    assert f"{SHOP} (named in the ad)" in words(ann.get("/search?q=quokka"))
    assert ann.client.get(f"/api/v1/search?q=quokka+-domain:{SHOP}").json()["ads"] == []
    assert ann.client.get(f"/domains/{SHOP}").status_code == 404
    wait_until(lambda: ann.get(PAGE).select("#profile"), describe="its profile is read")
    assert check(SHOP) == [(SHOP, "archive")]


def test_an_unknown_id_is_told_apart_from_an_advertiser_without_ads(deployment):
    deployment.start_worker()
    ann = deployment.visitor()
    key = {"Authorization": f"Bearer {ann.create_key()}"}
    for advertiser, status, sentence in (
        (UNKNOWN, 404, "knows no advertiser with this ID"),
        (PAUSED, 200, "knows this advertiser, but lists no ads"),
        (POLITICAL, 200, "political ads are not covered"),
    ):
        link = f"https://adstransparency.google.com/advertiser/{advertiser}?region=US"
        assert ann.get(f"/search?q={link}").select("form[data-refresh]")
        begun = ann.client.post(f"/api/v1/advertisers/{advertiser}/checks", headers=key)
        deployment.wait_for_end(advertiser)

        check = ann.client.get(begun.headers["Location"]).json()
        page = ann.client.get(f"/advertisers/{advertiser}")
        code, printed = deployment.run("fetch", "--wait", link)

        assert (check["state"], check["is_unknown"]) == ("done", advertiser == UNKNOWN)
        assert ann.client.get(f"/api/v1/advertisers/{advertiser}").status_code == status
        assert (page.status_code, code) == (status, int(advertiser == UNKNOWN))
        assert sentence in page.text
        assert sentence in printed
        assert (f"{advertiser}/history" in page.text) == (advertiser != UNKNOWN)
        assert ("no ads" in page.text + printed) == (advertiser == PAUSED)
    for mistyped in ("AR123", "https://adstransparency.google.com/advertiser/xx"):
        assert "An ID is AR and 20 digits" in words(ann.get(f"/search?q={mistyped}"))
    assert deployment.one("SELECT count(*) FROM jobs WHERE state <> 'done'") == 0


def test_its_pages_count_for_the_budget_and_it_is_watched_by_name(deployment):
    deployment.settings["PPCFETCH_PAGES_PER_DAY"] = "1"
    deployment.start_worker()
    ann = deployment.visitor()
    opened_before = ann.get(f"/domains/{BRAND}")
    ann.press(PAGE, "refresh")
    deployment.wait_for_end(RESELLER)
    ann.press(PAGE, "watch")

    ann.refresh(BRAND, opened_before)

    assert deployment.one("SELECT count(*) FROM fetches") == 1
    watchlist = ann.get("/watch")
    assert words(watchlist.select_one(f".hits a[href$='{RESELLER}']")) == "Summit & Sons Resale"
    [item] = json.loads(ann.client.get(watchlist.find("a", string="JSON")["href"]).text)["items"]
    assert item["title"].startswith("Summit & Sons Resale: ")
    assert ann.client.get(item["url"]).url.path == f"{PAGE}/fetches/1"
