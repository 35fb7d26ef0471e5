"""The domain page: what it shows and at which address, and how it fills during a check."""

import re
from datetime import timedelta
from hashlib import sha256
from typing import Any

import pytest

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.words import HIDDEN_ERROR
from ppcfetch.checks.lifecycle.check import Check, CheckKind, CheckState
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day
from tests.support.domain_page import latest_news, option_counts
from tests.support.site import (
    ADDRESS,
    ADVERTISER,
    DOMAIN,
    NOW,
    Site,
    a_fetch,
    an_ad,
    send,
)
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

ENDED = an_ad(40)
"""An old ad, with which the owner has paid long enough for its name to count."""
TABLE = "?all=payers"


def a_running_fetch() -> Check:
    return a_fetch(CheckState.ACTIVE, id=42, asked_at=NOW - timedelta(seconds=3))


def test_the_page_shows_who_pays_what_ads_say_and_how_they_look(site: Site) -> None:
    tents, shoes, film = an_ad(3, format=AdFormat.TEXT), an_ad(2), an_ad(1, format=AdFormat.VIDEO)
    site.store(a_fetch(), a_fetch(id=40), ads=[tents], new=[shoes, film], count=3)
    site.say(
        tents,
        headline="Zelte für Anfänger",
        description="Ab 60 €",
        language="de",
        landing_url=f"https://{DOMAIN}/de/zelte?gclid=1",
        countries=["DE", "AT"],
    )
    site.say(shoes, picture=b"a picture")
    site.say(film, picture=b"a poster", video_id="dQw4w9WgXcQ")

    pages = [site.visitor().get(ADDRESS + part) for part in ("", "?all=wordings", TABLE)]
    text = "".join(page.text for page in pages)

    assert {page.status_code for page in pages} == {200}
    for part in (
        "<h1>bluebird-outdoor.example</h1>",
        "Name matches the domain",
        '<th scope="row" lang="de" dir="auto">',
        '<div class="face words" lang="de" dir="auto">',
        "<bdi>Zelte für Anfänger</bdi>",
        "<bdi>/de/zelte</bdi>",
        "AT DE",
        f'<img src="/pictures/{sha256(b"a picture").hexdigest()}.webp" width="300" height="250"',
        'alt="Image ad by Bluebird Outdoor GmbH"',
        'href="https://www.youtube.com/watch?v=dQw4w9WgXcQ" rel="noopener noreferrer nofollow"',
        f"{ADDRESS}/history",
        "<b>3</b> running ads",
    ):
        assert part in text
    assert "gclid" not in text


@pytest.mark.parametrize(
    ("content", "words"),
    [
        ({}, "Not read"),
        ({"state": "waiting"}, "Not read"),
        ({"state": "gone"}, "The archive no longer shows this ad."),
        ({"state": "none"}, "The archive shows no content for this ad."),
        ({"state": "failed", "problem": "It is too large."}, "It is too large."),
        ({"picture": b"a picture"}, 'alt="Text ad by Bluebird Outdoor GmbH"'),
        ({"headline": "Tents", "source": "picture", "picture": b"x"}, "read from a picture"),
    ],
)
def test_a_card_shows_an_ad_or_says_why_not(
    site: Site, content: dict[str, Any], words: str
) -> None:
    ad = an_ad(1, format=AdFormat.TEXT)
    site.store(a_fetch(), ads=[ad], count=1)
    if content:
        site.say(ad, **content)

    card = site.visitor().get(ADDRESS).text.partition('id="ads"')[2]

    assert words in card


def test_a_new_advertiser_is_the_latest_news_and_shows_its_ad(site: Site) -> None:
    theirs = an_ad(2, advertiser_id="AR9", advertiser_name="Summit & Sons")
    site.store(a_fetch(), ads=[an_ad(1), ENDED, theirs], count=3, advertisers=2)
    site.say(theirs, picture=b"a picture")

    assert "New advertiser: Summit & Sons, 1 ad" in latest_news(site.visitor(), ADDRESS)
    assert f'class="thumb" href="/ads/AR9/{theirs.creative_id}"' in site.visitor().get(ADDRESS).text


def test_a_domain_without_active_ads_says_when_the_last_one_was_shown(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(60)], count=1)

    page = site.visitor().get(ADDRESS).text

    assert re.search(r"(?s)<b>0</b> running ads.{,250}none since \d+ \w+", page)
    assert an_ad(60).creative_id in page.partition("The last ads shown")[2]


def test_checking_only_recent_ads_again_changes_nothing_about_the_others(site: Site) -> None:
    again = a_fetch(id=44, kind=CheckKind.SHORT, until=NOW, found=1, new=0, unseen=None)
    first = a_fetch(id=43, found=2, new=2, finished_at=NOW - timedelta(days=2))
    site.store(again, first, ads=[an_ad(1), an_ad(33)], count=2)

    counts = option_counts(site.visitor(), ADDRESS)

    assert (counts["active"], counts["new"], counts["quiet"]) == (1, 1, 1)
    history = site.visitor().get(f"{ADDRESS}/history").text
    assert "First check: 2 ads" in history
    assert "no new ads" in history


def test_half_a_domain_is_never_shown_as_a_whole_one(site: Site) -> None:
    running = a_fetch(CheckState.ACTIVE, id=42, pages=2, found=3, new=3)
    ads = [an_ad(0), an_ad(12), an_ad(31, first_shown=NOW - timedelta(days=90))]
    site.store(running, ads=ads, count=3)

    page = site.visitor().get(ADDRESS).text

    # Nothing is said of the ads that have gone quiet.
    assert option_counts(site.visitor(), ADDRESS) == {"active": 2, "new": 1, "all": 3}
    assert "All ads (at least 3)" in page
    assert "at least <b>1</b>" in page
    assert "From the ads found so far" in page
    assert "At least 2 ads shown in the last 30 days<" in site.visitor().get(ADDRESS + TABLE).text
    assert "At least 3 ads</h2>" in site.visitor().get(f"{ADDRESS}?shown=all").text
    assert "The chart needs a complete check." in page
    assert '<ol class="months' not in page


def test_what_was_found_long_ago_has_not_gone_quiet_since(site: Site) -> None:
    then = NOW - timedelta(days=80)
    site.store(a_fetch(asked_at=then, finished_at=then), ads=[an_ad(80)], count=1)

    page = site.visitor().get(ADDRESS).text

    assert option_counts(site.visitor(), ADDRESS)["active"] == 1
    assert re.search(r"(?s)<b>1</b> running ad.{,99}when we last looked", page)
    assert re.search(r"selected>Running on \d+ \w+ \d{4}<", page)
    assert 'id="changed"' not in site.visitor().get("/").text


def test_a_past_day_shows_what_was_active_then(site: Site) -> None:
    day = timedelta(days=1)
    ads = [
        an_ad(1, first_shown=NOW - 90 * day),
        an_ad(2, first_shown=NOW - 5 * day),
        an_ad(70, first_shown=NOW - 99 * day),
        an_ad(95, first_shown=NOW - 99 * day),
    ]
    site.store(a_fetch(), ads=ads, count=4)
    on = archive_today() - 60 * day

    page = site.visitor().get(f"{ADDRESS}?on={on}&all=payers").text

    assert f'on={on}#ads">2</a>' in page
    assert "Pauses in between are not known" in page
    assert "2 ads shown in the 30 days to" in page
    assert "Last shown</th>" not in page


@pytest.mark.parametrize(
    ("path", "location"),
    [
        ("/domains/WWW.Bluebird-Outdoor.example?format=text", f"{ADDRESS}?format=text"),
        ("/search?q=https://shop.bluebird-outdoor.example/tents?x=1", ADDRESS),
        ("/search?q=Shop.Bluebird-Outdoor.example", ADDRESS),
    ],
)
def test_other_spellings_lead_to_the_one_address(site: Site, path: str, location: str) -> None:
    answer = site.visitor().get(path)

    assert answer.status_code in {301, 303}
    assert answer.headers["Location"] == location


def test_a_domain_that_was_never_checked_is_a_404_with_the_whole_page(site: Site) -> None:
    visitor, signed_in = (browser.get(ADDRESS) for browser in (site.visitor(), site.signed_in()))

    assert (visitor.status_code, signed_in.status_code) == (404, 404)
    assert "Sign in to check" in visitor.text
    assert f'action="{ADDRESS}/refresh" data-refresh="bluebird-outdoor.example"' in signed_in.text
    assert "Check now" in signed_in.text


@pytest.mark.quick
def test_the_unicode_form_is_the_title_and_an_ip_address_has_no_page(site: Site) -> None:
    page = site.visitor().get("/domains/xn--bcher-kva.example").text
    refused = site.visitor().get("/domains/192.0.2.7")

    assert "<h1>bücher.example</h1>" in page
    assert '<span class="dim">xn--bcher-kva.example</span>' in page
    assert refused.status_code == 400
    assert "is an IP address, not a domain" in refused.text


def test_an_external_name_cannot_affect_the_page(site: Site) -> None:
    name = "\u202e<script>alert(1)</script>\u0007 Gm\u200bbH"
    site.store(a_fetch(), ads=[an_ad(1, advertiser_name=name)])

    page = site.visitor().get(ADDRESS).text

    assert "<bdi>&lt;script&gt;alert(1)&lt;/script&gt; GmbH</bdi>" in page
    assert not set(page) & set("\u202e\u0007\u200b")


def test_filters_are_in_the_address_and_dropped_if_invalid(site: Site) -> None:
    ads = [an_ad(n, format=AdFormat.TEXT if n % 5 else AdFormat.VIDEO) for n in range(20)]
    site.store(a_fetch(), ads=ads, count=20)
    for ad in ads:
        site.say(ad, headline=f"Tent {ad.creative_id}")
    browser = site.visitor()

    filtered = browser.get(f"{ADDRESS}?format=video&advertiser={ADVERTISER}").text

    assert option_counts(browser, f"{ADDRESS}?shown=active", "format") == {"text": 16, "video": 4}
    assert '<meta name="robots" content="noindex">' in filtered
    assert f'<link rel="canonical" href="http://localhost{ADDRESS}">' in filtered
    assert "4 ads shown in the last 30 days" in filtered
    assert "format=hologram" not in browser.get(f"{ADDRESS}?format=hologram&on=x&all=y").text


def test_every_single_ad_can_be_reached(site: Site) -> None:
    ads = [an_ad(n, format=AdFormat.TEXT if n % 5 else AdFormat.VIDEO) for n in range(40)]
    site.store(a_fetch(), ads=ads)
    browser = site.visitor()
    first = browser.get(f"{ADDRESS}/ads?format=text&advertiser={ADVERTISER}&sort=first_shown").text
    older = re.search(r'rel="next" href="([^"]+)"', first)
    assert older

    second = browser.get(older[1].replace("&amp;", "&")).text
    invalid = browser.get(f"{ADDRESS}/ads?sort=money&after=x").text

    assert [page.count('<li class="ad"') for page in (first, second, invalid)] == [24, 8, 24]
    assert "Newer ads" in second
    assert "CR00000000000000000005" not in first + second


def test_lists_and_files_have_the_ads_that_were_chosen(site: Site) -> None:
    quiet = NOW - timedelta(days=33)
    ads = [an_ad(n, last_shown=quiet, first_shown=quiet - timedelta(days=n)) for n in range(3, 33)]
    site.store(a_fetch(), ads=[*ads, an_ad(1), an_ad(2)], count=32)
    browser = site.visitor()
    page = browser.get(f"{ADDRESS}?shown=quiet").text
    [address] = re.findall(r'href="([^"]+)">List every', page)
    [file] = re.findall(r'href="([^"]+)" download>CSV', page.partition("Download 30 ads:")[2])

    listed = browser.get(address.replace("&amp;", "&")).text
    rows = browser.get(file.replace("&amp;", "&")).text.splitlines()

    assert "Gone quiet" in listed
    assert re.findall("<h1>(.*)</h1>", listed) == ["30 ads"]
    assert 'rel="next"' in listed
    assert len(rows) == 1 + len(ads)
    assert "CR00000000000000000001" not in listed + "".join(rows)


def test_a_company_that_pays_for_two_brands_may_own_both(site: Site) -> None:
    brand = DomainName("tern-shoes.example")
    for check in (a_fetch(), a_fetch(id=42, domain=brand)):
        site.store(check, ads=[an_ad(1)], count=1)

    page = site.signed_in().get(f"/domains/{brand}{TABLE}").text

    assert "<td>Not reviewed</td>" in re.sub(r' class="dim[^"]*"', "", page)
    assert f"Name matches {DOMAIN}" in page


def test_signed_in_people_correct_whose_account_it_is(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1)], count=1)
    ada = site.signed_in()
    form = {"advertiser": ADVERTISER, "verdict": "other"}

    answer = send(ada, f"{ADDRESS}/verdicts", ADDRESS, **form)
    hers, theirs = (browser.get(ADDRESS + TABLE).text for browser in (ada, site.visitor()))
    send(ada, f"{ADDRESS}/verdicts", ADDRESS, **(form | {"verdict": ""}))

    assert answer.status_code == 303
    assert '<td class="warn">Somebody else</td>' in hers
    assert "Set by you on" in hers
    assert "Somebody else" not in theirs
    assert "Name matches the domain" in ada.get(ADDRESS + TABLE).text
    unknown = send(ada, f"{ADDRESS}/verdicts", ADDRESS, **(form | {"advertiser": "AR9"}))
    assert unknown.status_code == 404


def test_a_page_without_ads_is_replaced_as_a_whole(site: Site) -> None:
    browser = site.visitor()
    site.store(a_running_fetch())
    before = browser.get(f"{ADDRESS}/progress?shown=0")
    site.store(a_running_fetch(), count=231)

    address = f"{ADDRESS}/progress?shown=0"
    wait_until(lambda: "HX-Retarget" in browser.get(address).headers, describe="it has ads")
    filled = browser.get(address)
    later = browser.get(f"{ADDRESS}/progress?shown=231")

    assert "HX-Retarget" not in before.headers
    assert filled.headers["HX-Retarget"] == filled.headers["HX-Reselect"] == "#main"
    assert filled.text.count('id="payers"') == 1
    assert "HX-Retarget" not in later.headers


@pytest.mark.quick
def test_after_a_check_the_page_stops_updating(site: Site) -> None:
    missing = site.visitor().get(f"{ADDRESS}/progress")
    site.store(a_fetch())

    update = site.visitor().get(f"{ADDRESS}/progress?shown=231").text

    assert missing.status_code == 404
    assert "hx-get" not in update


def test_a_check_has_a_page_with_its_new_and_changed_ads(site: Site) -> None:
    first = a_fetch(id=40, finished_at=NOW - timedelta(days=3), new=231)
    site.store(a_fetch(warnings=3), first, ads=[an_ad(8), an_ad(9)], new=[an_ad(1), an_ad(70)])
    site.run(
        "UPDATE ads SET changed_fetch_id = 41 WHERE creative_id = :id", id=an_ad(9).creative_id
    )
    for number in (1, 8, 9, 70):
        site.say(an_ad(number), headline=f"Tent {number}")
    browser = site.visitor()

    begun, page = (browser.get(f"{ADDRESS}/fetches/{number}").text for number in (40, 41))

    assert "This was the first complete check. It found 231 ads." in begun
    assert 'class="ad"' not in begun
    for part in (
        (
            "1 new ad since the previous check,"
            f" on {day(archive_today() - timedelta(days=3))} (Pacific time)."
        ),
        "Requested by a person",
        "231 ads on 3 pages of the archive, in 46 seconds",
        "were incomplete or malformed",
    ):
        assert part in page
    new, changed = page.split('id="changed"')
    assert [an_ad(number).creative_id in new for number in (1, 8, 9, 70)] == [True] + [False] * 3
    assert an_ad(9).creative_id in changed
    for path in ("/domains/other.example/fetches/41", f"{ADDRESS}/fetches/99999999999999999999"):
        assert browser.get(path).status_code == 404


@pytest.mark.quick
def test_pages_do_not_show_unexpected_errors(site: Site) -> None:
    secret = "unexpected RuntimeError: SELECT key FROM accounts"
    site.store(a_fetch(CheckState.FAILED, error=secret))
    send(site.signed_in(), "/domains/other.example/refresh", "/account")
    retry = "UPDATE jobs SET due_at = now() + interval '4 minutes', error = :error"
    site.run(retry, error=secret)
    addresses = (
        f"{ADDRESS}/fetches/41",
        "/domains/other.example",
        "/domains/other.example/progress",
    )

    pages = [site.visitor().get(address).text for address in addresses]

    assert [HIDDEN_ERROR in page for page in pages] == [True] * 3
    assert not any("SELECT" in page or "RuntimeError" in page for page in pages)
