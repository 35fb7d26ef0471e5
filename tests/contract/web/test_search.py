"""The operators of the search field: each one works, or the page says that it did not."""

import re
from html import unescape

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.text.comparing.index import build_tsvector
from tests.support.site import ADVERTISER, DOMAIN, a_fetch, an_ad

pytestmark = pytest.mark.proof

RIVAL = DomainName("rival.example")
SUMMIT = {"advertiser_id": "AR09999999999", "advertiser_name": "Summit Resale"}


@pytest.fixture(scope="module")
def browser(shared_site):
    site = shared_site
    site.clear()
    ads = [an_ad(0), an_ad(1), an_ad(2, **SUMMIT), an_ad(3, **SUMMIT)]
    site.store(a_fetch(), ads=[*ads[:3], an_ad(4)], count=4)
    site.store(a_fetch(id=42, domain=RIVAL), ads=ads[3:], count=1)
    named = an_ad(5, advertiser_id="AR08888888888", advertiser_name="Dr.Fern & Mr.Pizza GmbH")
    site.store(a_fetch(id=43, domain=DomainName("named.example")), ads=[named], count=1)
    for ad, domain, headline, countries in zip(
        ads,
        [DOMAIN, DOMAIN, DOMAIN, RIVAL],
        ["Warm Parkas", "Bluebird Tents", "Bluebird Outlet", "Better Than Bluebird"],
        [["US"], ["DE", "GB"], None, None],
        strict=True,
    ):
        site.say(ad, domain=domain.name, headline=headline, countries=countries)
        site.run(
            "UPDATE ad_content SET search = CAST(:words AS tsvector) WHERE creative_id = :id",
            words=build_tsvector(headline, domain.name),
            id=ad.creative_id,
        )
    site.run("UPDATE ad_content SET looked_up = '{*}' WHERE 'DE' = ANY(countries)")
    return site.visitor()


def search(browser, typed):
    return unescape(browser.get("/search", query_string={"q": typed}).text)


def found(page):
    return sorted({int(number) for number in re.findall(r"CR(\d{20})", page)})


@pytest.mark.ci_cases("blueb advertiser:AR01234567890123456001-ads5", "bluebird in:text-ads12")
@pytest.mark.parametrize(
    ("typed", "ads"),
    [
        ("bluebird", [0, 1, 2, 3]),
        (f"bluebird -domain:{DOMAIN}", [3]),
        (f"bluebird -domain:https://www.{DOMAIN}/", [3]),
        ("bluebird -advertiser:Bluebird", [2, 3]),
        (f"bluebird -advertiser:{ADVERTISER}", [2, 3]),
        (f"blueb advertiser:{ADVERTISER}", [0, 1]),
        ("bluebird -advertiser:Bluebird -advertiser:Summit", []),
        (f'advertiser:"Summit Resale" -domain:{RIVAL}', [2]),
        (f"bluebird domain:{RIVAL} domain:{DOMAIN}", [0, 1, 2, 3]),
        (f"domain:{RIVAL}", [3]),
        ("bluebird country:us country:UK", [0, 1]),
        ("bluebird -country:Germany", [0, 2, 3]),
        ("bluebird in:text", [1, 2, 3]),
    ],
)
def test_page_and_api_apply_every_operator(browser, typed, ads):
    assert found(search(browser, typed)) == ads
    assert found(browser.get("/api/v1/search", query_string={"q": typed}).text) == ads


@pytest.mark.parametrize(
    ("typed", "note"),
    [
        ("site:rival.example", "“site:rival.example” was not understood"),
        ("bluebird -format:text", "“-format:text” was not understood"),
        ("bluebird -in:text", "“-in:text” was not understood"),
        ("tents OR parkas", "“OR” was not understood"),
        ("tents | parkas", "“|” was not understood and was left out"),
        ("bluebird - tents", "“-” was not understood"),
        ("bluebird –tents", "“–tents” was not understood"),
        ("blue* tents", "“blue*” was not understood"),
        ("tents domain: rival", "“domain:” was not understood"),
        ('tents domain:""', "was not understood and was left out"),
        ("tents -advertiser:Nobody", "“-advertiser:Nobody” matches no advertiser"),
        ("tents country:Atlantis", "names no country"),
        ("bluebird country:US", "Countries are known for 2 of the 4 ads"),
        ("bluebird country:FR", "Countries are known for 1 of the 4 ads"),
        ("bluebird -country:FR", "Countries are known for 1 of the 4 ads"),
        ("-tents country:US", "Nothing was searched"),
        ("tents " * 13, "Only the first 12 words"),
    ],
)
def test_nothing_is_dropped_silently(browser, typed, note):
    assert note in search(browser, typed)
    assert note in " ".join(browser.get("/api/v1/search", query_string={"q": typed}).json["notes"])


def test_a_search_for_a_domain_counts_the_ads_that_it_cannot_list(browser):
    typed = f"domain:{DOMAIN}"
    page = search(browser, typed)
    [note] = browser.get("/api/v1/search", query_string={"q": typed}).json["notes"]

    assert '<h2 id="ads">3 of 4 ads</h2>' in page
    assert f'<a href="/domains/{DOMAIN}/ads">' in page
    assert note.startswith("This search finds 3 of 4 ads.")
    assert "This search finds 0 of 1 ad." in search(browser, "domain:named.example")
    for whole_or_narrowed in (f"domain:{RIVAL}", f"{typed} tents", f"{typed} -tents"):
        assert "This search finds" not in search(browser, whole_or_narrowed)
    assert "This search finds" not in search(browser, f"{typed} country:DE")


@pytest.mark.quick
def test_results_say_what_they_rest_on(browser):
    page = search(browser, "bluebird")

    assert "Words are known for 4 of 6 ads searched." in page
    assert "address or business name: 1 ad." in " ".join(page.split())
    assert 'class="note"' not in page
    assert "Only the first 200 characters" in search(browser, "x" * 200 + " -tents")


def test_links_keep_the_other_operators(browser):
    page = search(browser, f"bluebird -domain:{RIVAL} -advertiser:Bluebird")
    chips = re.findall(r'class="chip" href="([^"#]+)', page)

    assert [found(browser.get(link).text) for link in chips] == [[2, 3], [0, 1, 2]]
    assert "<bdi>parkas -used -domain:rival</bdi>" in search(browser, "parkaz -used -domain:rival")


@pytest.mark.parametrize(("typed", "can_be_checked"), [("Dr.Fern", False), ("Mr.Pizza", True)])
def test_a_name_with_a_dot_finds_its_advertiser(browser, typed, can_be_checked):
    page = search(browser, typed)

    assert "/advertisers/AR08888888888" in page
    assert (f"Check {typed.lower()} now" in page) is can_be_checked


@pytest.mark.parametrize("typed", ["parkaz", "rivel"])
def test_a_suggestion_does_not_hide_that_nothing_was_found(browser, typed):
    page = search(browser, typed)

    assert "Did you mean" in page
    assert "No domain, advertiser or ad stored here has these words." in page


def test_an_unknown_ending_is_named(browser):
    assert "“.con” is not a known ending" in search(browser, "tarn.con")


@pytest.mark.parametrize(
    "typed",
    [
        "Tarn.example",
        "https://adstransparency.google.com?region=DE&domain=tarn.example",
        "https://adstransparency.google.com?region=DE&amp;domain=tarn%2Eexample",
        "adstransparency.google.com?domain=tarn.example",
    ],
)
def test_a_new_domain_opens_its_page(browser, typed):
    page = browser.get("/search", query_string={"q": typed}, follow_redirects=True)

    assert page.request.path == "/domains/tarn.example"
