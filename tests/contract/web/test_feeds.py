"""Feeds of what is new, by the rules of RFC 4287 and of JSON Feed."""

import json
from datetime import datetime, timedelta
from urllib.parse import urlsplit
from xml.etree import ElementTree as ET

import pytest
from flask.testing import FlaskClient

from tests.support.site import ADDRESS, BOB, NOW, Site, a_fetch, an_ad, send
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

ATOM = "{http://www.w3.org/2005/Atom}"
DAY = timedelta(days=1)


@pytest.fixture(autouse=True)
def _stored(site: Site) -> None:
    """Store a domain with a first check, and two later ones that each found a new ad."""
    checks = [a_fetch(id=40 + n, new=1, finished_at=NOW - (6 - 2 * n) * DAY) for n in (2, 1, 0)]
    site.store(*checks, ads=[an_ad(20)], new=[an_ad(3), an_ad(5)], count=3)
    site.run("UPDATE ads SET first_fetch_id = 41 WHERE creative_id = :id", id=an_ad(5).creative_id)
    site.run(
        "UPDATE events SET fetch_id = 41, known_at = finished_at FROM fetches"
        " WHERE fetches.id = 41 AND events.kind = 'new_ads' AND :id = ANY(creative_ids)",
        id=an_ad(5).creative_id,
    )
    site.say(an_ad(20), headline="Since long ago")
    site.say(an_ad(5), headline="Tents <b>that</b> stand\uffff\x02")
    site.say(an_ad(3), headline="Boots & more")
    judge_now(site.engine)


def entries(browser: FlaskClient, address: str) -> list[tuple[str, str]]:
    """Return path and title of each entry of a valid Atom feed."""
    answer = browser.get(address)
    assert (answer.status_code, answer.mimetype) == (200, "application/atom+xml")
    feed = ET.fromstring(answer.data)  # noqa: S314 - our own
    assert feed.tag == f"{ATOM}feed"
    links = {link.get("rel"): link.get("href") for link in feed.findall(f"{ATOM}link")}
    assert links["self"] == f"http://localhost{address}"
    assert feed.find(f"{ATOM}author/{ATOM}name") is not None
    found = feed.findall(f"{ATOM}entry")
    for element in (feed, *found):
        for name in ("id", "title", "updated"):
            [only] = element.findall(f"{ATOM}{name}")
            assert only.text
        assert urlsplit(element.findtext(f"{ATOM}id")).scheme == "http"
        assert datetime.fromisoformat(str(element.findtext(f"{ATOM}updated"))).tzinfo
    ids = [str(entry.findtext(f"{ATOM}id")) for entry in found]
    assert len(set(ids)) == len(ids)
    return [
        (urlsplit(one).path, str(entry.findtext(f"{ATOM}title")))
        for one, entry in zip(ids, found, strict=True)
    ]


@pytest.mark.quick
def test_a_domain_has_a_feed_with_an_entry_for_each_check_with_news_and_for_its_wordings(
    site: Site,
) -> None:
    browser = site.visitor()
    address = f"{ADDRESS}/new.atom"

    assert f'href="{address}"' in browser.get(ADDRESS).text
    found = entries(browser, address)
    feed = json.loads(browser.get(f"{ADDRESS}/new.json").data)

    assert found == [
        (f"{ADDRESS}/fetches/42", "Bluebird Outdoor was first seen using “Boots & more”"),
        (
            f"{ADDRESS}/fetches/41",
            "Bluebird Outdoor was first seen using “Tents <b>that</b> stand”",
        ),
        (f"{ADDRESS}/fetches/42", "1 new ad"),
        (f"{ADDRESS}/fetches/41", "1 new ad"),
    ]
    assert [urlsplit(item["id"]).path for item in feed["items"]] == [path for path, _title in found]
    assert "Tents &lt;b&gt;that&lt;/b&gt; stand" in feed["items"][1]["content_html"]
    assert browser.get("/domains/unknown.example/new.atom").status_code == 404


def test_an_entry_keeps_its_id_wherever_the_site_moves(site: Site) -> None:
    moved = site.variant(https=True, trusted_hosts=(), address="https://agency.example/ads")
    before = site.visitor().get(f"{ADDRESS}/new.json").json["items"]

    after = moved.visitor().get(f"https://agency.example/ads{ADDRESS}/new.json").json["items"]

    assert [item["id"] for item in after] == [item["id"] for item in before]
    [check] = site.run("SELECT finished_at AT TIME ZONE 'UTC' AS at FROM fetches WHERE id = 42")
    released = f"http://ppcfetch.invalid{ADDRESS}/fetches/42#{check.at:%Y%m%d%H%M%S%f}"
    assert released in [item["id"] for item in after]
    assert after[0]["url"] == f"https://agency.example/ads{ADDRESS}/fetches/42"


def test_a_watch_list_has_a_feed_at_a_secret_address_that_can_be_changed(site: Site) -> None:
    ada, visitor = site.signed_in(), site.visitor()
    send(ada, f"{ADDRESS}/watch", ADDRESS)
    for browser in (ada, site.signed_in(BOB)):
        browser.get("/watch")
    feeds = {row.user_id: f"/watch/{row.feed}.atom" for row in site.run("SELECT * FROM visits")}

    titles = [title for _path, title in entries(visitor, feeds[7])]
    assert titles[0] == "Bluebird Outdoor was first seen using “Boots & more”"
    assert entries(visitor, feeds[BOB.id]) == []
    assert f'href="{feeds[7]}"' in ada.get("/watch").text
    assert feeds[BOB.id] not in ada.get("/watch").text

    send(ada, "/watch/feed", "/watch")
    assert visitor.get(feeds[7]).status_code == 404
    assert f'href="{feeds[7]}"' not in ada.get("/watch").text


@pytest.mark.parametrize("signed_in_only", [False, True])
@pytest.mark.parametrize("page", [ADDRESS, f"{ADDRESS}/history"])
def test_a_domains_feed_is_offered_only_if_a_reader_can_open_it(
    site: Site, page: str, *, signed_in_only: bool
) -> None:
    variant, feed = site.variant(signed_in_only=signed_in_only), f"{ADDRESS}/new.atom"

    is_offered = feed in variant.signed_in().get(page).text

    assert is_offered is (variant.visitor().get(feed).status_code == 200)
    assert is_offered is not signed_in_only
