"""Search finds prices and discounts by their signs, and can be limited to a list."""

import pytest

from ppcfetch.text.comparing.index import build_tsvector
from tests.contract.web.test_search import RIVAL, found, search
from tests.support.routes import store_list
from tests.support.site import ADA, BOB, DOMAIN, a_fetch, an_ad

HEADLINES = (
    "Compare 40 Office Plants",
    "January Sale: 40% Off",
    "Wool Socks: 3 for £21",
    "21 Trails Off the Map",
    "Boots From £210",
    "Socken ab 21 €",
    "Tents 15 % off",
    "Rugs From \u20c3499",  # UAE dirham
)
"""The last three are the rival's."""


@pytest.fixture(scope="module")
def shop(shared_site):
    site = shared_site
    site.clear()
    ads = [an_ad(number) for number in range(len(HEADLINES))]
    site.store(a_fetch(), ads=ads[:5], count=5)
    site.store(a_fetch(id=42, domain=RIVAL), ads=ads[5:], count=3)
    for ad, headline, domain in zip(ads, HEADLINES, [DOMAIN] * 5 + [RIVAL] * 3, strict=True):
        site.say(ad, domain=domain.name, headline=headline)
        site.run(
            "UPDATE ad_content SET search = CAST(:words AS tsvector) WHERE creative_id = :id",
            words=build_tsvector(headline),
            id=ad.creative_id,
        )
    store_list(site, RIVAL.name)
    return site


@pytest.mark.quick_cases('"% off"-ads1', "off list:5 domain:bluebird-outdoor.example-ads15")
@pytest.mark.parametrize(
    ("typed", "ads"),
    [
        ("% off", [1, 6]),
        ('"% off"', [1, 6]),
        ("40 % off", [1]),
        ("£21", [2]),
        ("£ 21", [2]),
        ("€21", [5]),
        ("21 €", [5]),
        ("\u20c3 499", [7]),
        ("\u20c1499", []),
        ("socks £", [2]),
        ("21 -£21", [3, 5]),
        (f"£ domain:{DOMAIN}", [2, 4]),
        ("% off list:5", [6]),
        ("% off -list:shops", [1]),
        ("list:Shops €", [5]),
        (f"off list:5 domain:{DOMAIN}", []),
    ],
)
def test_signs_and_lists_narrow_a_search(shop, typed, ads):
    assert found(search(shop.signed_in(ADA), typed)) == ads


def test_words_and_signs_are_not_called_bad_domains(shop):
    alone, word = (search(shop.visitor(), typed) for typed in ("£", "discount"))

    assert "Nothing was searched: add a word, a number" in alone
    assert "valid domain" not in alone
    assert "is an ending" not in word


def test_a_list_that_one_cannot_see_is_like_none(shop):
    for browser in (shop.visitor(), shop.signed_in(BOB)):
        page = search(browser, "off list:5")
        assert (found(page), "names no list that you can see" in page) == ([], True)
