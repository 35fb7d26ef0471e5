"""Pages say of an ad and its advertiser only what the archive says."""

import json
from dataclasses import replace

import pytest
from bs4 import BeautifulSoup

from ppcfetch.archive.ad import Advertiser
from ppcfetch.archive.wire.details import read_details
from ppcfetch.domain_name import DomainName
from ppcfetch.walk.postgres.profile_write import store_profile
from tests.support.site import ADVERTISER, NAME, a_fetch, an_ad

AD = an_ad(1)
PAGE = f"/ads/{ADVERTISER}/{AD.creative_id}"
PROFILE = Advertiser(ADVERTISER, NAME, "DE", "Vogel & <Söhne> GmbH", is_verified=True)
GERMANY, FRANCE = 2276, 2250
SEARCH, SHOPPING = {"1": 3, "2": "2000", "3": "3000"}, {"1": 4, "3": "1000"}
INCLUDED, EXCLUDED, UNUSED = {"1": True}, {"2": True}, {"1": False, "2": False}


def words(site, address):
    main = BeautifulSoup(site.visitor().get(address).text, "html.parser").main
    return " ".join(main.get_text(" ").split())


def store_details(site, response):
    site.store(a_fetch(), ads=[AD])
    details = read_details(json.dumps({"1": response}).encode())
    site.say_where(AD, json.dumps(details.to_json()))


def store(site, profile):
    with site.engine.begin() as connection:
        store_profile(connection, profile)


@pytest.mark.parametrize(
    ("response", "said"),
    [
        (
            {"19": {"8": [SHOPPING, SEARCH]}},
            "Search: 2,000 to 3,000 times Google Shopping: up to 1,000 times, possibly never",
        ),
        (
            {"17": [{"1": GERMANY, "8": [SHOPPING, SEARCH]}]},
            "Google Search: 2,000 or more times Google Shopping: possibly never",
        ),
        ({"13": {"4": {"4": INCLUDED}}}, "included by customer lists or interests"),
        ({"13": {"4": {"5": INCLUDED}}}, "included by customer lists or interests"),
        ({"13": {"4": {"4": INCLUDED, "5": INCLUDED}}}, "included by customer lists interests"),
        (
            {"13": {"4": {"1": UNUSED, "2": EXCLUDED, "3": INCLUDED}}},
            "included by context, such as search keywords or page content Audience excluded by loc",
        ),
        ({"17": [{"1": GERMANY, "4": 20261101, "6": 20270130}]}, "due on 30 Jan 2027"),
        ({"17": [{"1": GERMANY, "3": "1000", "7": 20230301}]}, "Germany 1 Mar 2023 or earlier"),
        ({"17": [{"1": GERMANY, "4": 20240505, "7": 20240505}]}, "Germany 5 May 2024 unknown"),
        ({"17": [{"1": 2840, "5": 20261101}]}, "publishes the counts 90 days late"),
        ({"16": {"1": {"1": 10017}}}, "Google’s topic Travel & Tourism"),
        ({"16": {"1": {"1": 99999}}}, "The archive gave no details"),
        ({"22": {"1": "Nine Rivers"}}, "Advertiser or payer Nine Rivers"),
    ],
)
def test_the_page_of_an_ad_has_a_label_that_is_true(site, response, said):
    store_details(site, response)

    assert said in words(site, PAGE)


@pytest.mark.parametrize("address", [PAGE, f"/advertisers/{ADVERTISER}"])
def test_verification_is_only_mentioned_once_the_archive_was_asked(site, address):
    site.store(a_fetch(), ads=[AD])
    assert "verified" not in words(site, address)

    store(site, PROFILE)
    said = "Legal name: Vogel & <Söhne> GmbH · Based in: Germany · Identity verified by Google"
    assert said in words(site, address)

    store(site, replace(PROFILE, legal_name=None, is_verified=False))
    assert "GmbH · Based in: Germany · Not marked as verified" in words(site, address)


@pytest.mark.parametrize("ads", [[], [AD], [an_ad(90)]])
def test_a_political_advertiser_is_never_said_to_have_no_ads(site, ads):
    site.store(a_fetch(domain=DomainName(ADVERTISER), found=len(ads)), ads=ads)
    words(site, f"/advertisers/{ADVERTISER}")  # cached from now on
    store(site, replace(PROFILE, is_political=True))

    page = words(site, f"/advertisers/{ADVERTISER}")

    assert page.count("political ads are not covered") == 1
    assert "no ads" not in page.lower().replace("no ads match these filters", "")
