"""Pages, files and the API say of an ad and its advertiser only what the archive says."""

import csv
import json
from dataclasses import replace
from io import BytesIO, StringIO
from zipfile import ZipFile

import psycopg
import pytest
from bs4 import BeautifulSoup

from ppcfetch.ad_content.details import store_details
from ppcfetch.archive.ad import Advertiser
from ppcfetch.archive.wire.details import read_details
from ppcfetch.checks.paging.postgres.profile_write import store_profile
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq
from tests.support.site import ADDRESS, ADVERTISER, NAME, a_fetch, an_ad

pytestmark = pytest.mark.proof

AD = an_ad(1)
PAGE = f"/ads/{ADVERTISER}/{AD.creative_id}"
PROFILE = Advertiser(ADVERTISER, NAME, "DE", "Vogel & <Söhne> GmbH", is_verified=True)
GERMANY, FRANCE = 2276, 2250
SEARCH, SHOPPING = {"1": 3, "2": "2000", "3": "3000"}, {"1": 4, "3": "1000"}
INCLUDED, EXCLUDED, UNUSED = {"1": True}, {"2": True}, {"1": False, "2": False}


def words(site, address):
    main = BeautifulSoup(site.visitor().get(address).text, "html.parser").main
    return " ".join(main.get_text(" ").split())


def the_archive_says(site, response):
    site.store(a_fetch(), ads=[AD])
    details = read_details(json.dumps({"1": response}).encode())
    with site.engine.begin() as connection:
        store_details(connection, {"advertiser": ADVERTISER, "creative": AD.creative_id}, details)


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
    the_archive_says(site, response)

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


@pytest.mark.ci_cases("ads0")
@pytest.mark.parametrize("ads", [[], [AD], [an_ad(90)]])
def test_a_political_advertiser_is_never_said_to_have_no_ads(site, ads):
    site.store(a_fetch(domain=DomainName(ADVERTISER), found=len(ads)), ads=ads)
    words(site, f"/advertisers/{ADVERTISER}")  # cached from now on
    store(site, replace(PROFILE, is_political=True))

    page = words(site, f"/advertisers/{ADVERTISER}")

    api = f"/api/v1/advertisers/{ADVERTISER}"
    assert site.visitor().get(api).json["is_political"] is True
    assert site.visitor().get(f"{api}/checks/41").json["is_political"] is True
    assert "not covered" in words(site, f"/advertisers/{ADVERTISER}/fetches/41")
    assert page.count("political ads are not covered") == 1
    assert "no ads" not in page.lower().replace("no ads match these filters", "")


KNOWN = {
    "platforms": ["search", "youtube"],
    "impressions": {
        "DE": {
            "min": 2000,
            "max": 3000,
            "due": None,
            "platforms": {
                "search": {"min": 2000, "max": 3000},
                "shopping": {"min": 0, "max": 1000},
            },
        },
        "FR": {"min": None, "max": None, "due": "2027-01-30", "platforms": {}},
    },
    "audience_included": ["context", "customer_lists_or_interests"],
    "audience_excluded": [],
    "topic": "Hobbies, Games & Leisure",
    "legal_name": "=Vogel, GmbH",
    "is_verified": True,
}
CELLS = [
    *("search youtube", "DE:2000-3000", "context customer_lists_or_interests", ""),
    *("Hobbies, Games & Leisure", "'=Vogel, GmbH", "true"),
]


@pytest.mark.quick_cases("True")
@pytest.mark.parametrize("is_known", [True, False])
def test_the_api_and_all_files_give_the_same_details(site, is_known):
    site.store(a_fetch(), ads=[AD])
    if is_known:
        countries = [
            {"1": GERMANY, "2": "2000", "3": "3000", "8": [SEARCH, SHOPPING]},
            {"1": FRANCE, "6": 20270130},
            {"1": 2840, "5": 20261101},
        ]
        audience = {"4": {"3": INCLUDED, "5": INCLUDED}}
        the_archive_says(site, {"13": audience, "16": {"1": {"1": 10015}}, "17": countries})
        store(site, replace(PROFILE, legal_name=KNOWN["legal_name"]))
        site.run("UPDATE ad_content SET platforms = platforms || '{youtube}'")  # from a search
    get = site.signed_in().get

    objects = [
        get(f"/api/v1{PAGE}").json,
        *get(f"/api/v1{ADDRESS}/ads").json["ads"],
        json.loads(get(f"{ADDRESS}/ads.jsonl").text),
    ]
    advertiser = get(f"/api/v1/advertisers/{ADVERTISER}").json
    evidence = ZipFile(BytesIO(get(f"{PAGE}/evidence.zip").data)).read("ads.csv")

    expected = KNOWN if is_known else dict.fromkeys(KNOWN)
    assert [{name: one[name] for name in KNOWN} for one in objects] == [expected] * 3
    assert ("Seen on Google Search, YouTube" in words(site, PAGE)) == is_known
    assert all(advertiser[name] == expected[name] for name in ("legal_name", "is_verified"))
    for file in (get(f"{ADDRESS}/ads.csv").data, evidence):
        [row] = csv.DictReader(StringIO(file.decode()))
        assert [row[name] for name in KNOWN] == (CELLS if is_known else [""] * len(KNOWN))
    assert objects[-1]["link"] == f"http://localhost{PAGE}"


def test_details_of_an_earlier_release_get_their_summary(empty_database_url):
    stored = {
        "countries": {"DE": {"impressions": {"lower": None, "upper": 1000}}},
        "audience": {"customer lists": {"included": True}, "places": {"included": False}},
    }
    migrate.upgrade(empty_database_url, to="0022")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(
            "INSERT INTO ad_details SELECT 'AR1', n, now(), %s FROM generate_series(1, 1001) n",
            [json.dumps(stored)],
        )

        migrate.upgrade(empty_database_url)

        [(summary,)] = connection.execute("SELECT DISTINCT summary FROM ad_details")
    assert summary["audience_included"] == ["customer_lists_or_interests"]
    assert summary["impressions_text"] == "DE:0-1000"
