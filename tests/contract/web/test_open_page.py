"""What an open page is sent while its domain is read, and which ads it asks for."""

import re
from html import unescape

import pytest

from ppcfetch.checks.lifecycle.check import CheckState
from tests.support.site import ADDRESS, a_fetch, an_ad, send
from tests.support.waiting import wait_until


def update_of(page):
    [address] = re.findall(r'hx-get="([^"]+)"', page)
    return unescape(address)


def headlines(page):
    return re.findall(r'class="headline">.*<bdi>(.*)</bdi>', page.partition('id="ads"')[2])


@pytest.mark.proof
def test_an_update_keeps_the_filters_and_the_places_of_cards_on_screen(site):
    ads = [an_ad(age, days_shown=age) for age in (1, 50, 51, 52, 53)]
    site.store(a_fetch(CheckState.ACTIVE, id=42), a_fetch(), ads=ads, count=5)
    site.say(ads[0], headline="Active")
    site.say(ads[1], headline="Tents")
    browser = site.visitor()
    page = browser.get(f"{ADDRESS}?shown=earlier").text
    address = update_of(page)
    assert '<noscript><meta http-equiv="refresh" content="5"></noscript>' in page
    assert browser.get(address).status_code == 204
    assert "<table" not in browser.get(address.replace("version=", "version=0")).text

    for ad, headline in zip(ads[2:], ("Tents", "Boots", "Parkas"), strict=True):
        site.say(ad, headline=headline)
    wait_until(lambda: browser.get(address).status_code == 200, describe="it has news")
    free = browser.get(address).text
    kept = browser.get(f"{address}&keep_ads={ads[1].creative_id}+").text

    assert headlines(free) == ["Parkas", "Boots", "Tents"]
    assert headlines(kept) == ["Tents", "Parkas", "Boots"]
    assert "2 versions" in kept
    assert ["The order has changed." in one for one in (free, kept)] == [False, True]


@pytest.mark.quick_cases("?shown=earlier")
@pytest.mark.parametrize("path", ["?shown=earlier", "/ads?shown=earlier"])
def test_old_ads_and_deleted_pictures_on_screen_are_requested(site, path):
    active, unread, pruned, read = ads = [an_ad(age) for age in (1, 400, 500, 600)]
    site.store(a_fetch(), ads=ads, count=4)
    site.say(pruned, look=7)
    for ad in (active, read):
        site.say(ad, headline="Tents")
    ada = site.signed_in()
    assert "to have them read now" in site.visitor().get(ADDRESS + path).text

    page = ada.get(ADDRESS + path).text
    [wanted] = re.findall(r'name="ads" value="([^"]*)"', page)
    send(ada, f"{ADDRESS}/previews", ADDRESS, ads=wanted)

    asked = site.run("SELECT creative_id FROM ad_content WHERE asked_at IS NOT NULL ORDER BY 1")
    assert asked == [(unread.creative_id,), (pruned.creative_id,)]
    wait_until(lambda: "still to be read" in ada.get(update_of(page)).text, describe="it says so")
