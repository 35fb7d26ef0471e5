"""The index of domains and the sitemap, and what stays off them and off the start page."""

import re

import pytest
from bs4 import BeautifulSoup

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.operations.hidden_names import hide_name
from ppcfetch.operations.unlisting import set_unlisted
from tests.contract.web.test_lists import words
from tests.support.shops import store_shops
from tests.support.site import ADDRESS, ADVERTISER, DOMAIN, NAME, a_fetch, an_ad

LISTS = ("/", "/domains", "/domains?by=name", "/sitemap.xml", "/sitemap-first.xml")
ACTION = OperatorAction("root", AuditAction.OTHER)
# Only the rows that put a domain into the sitemap: whole domains take ten times as long to store.
LIST_50_001_SHOPS = """
SET LOCAL session_replication_role = replica;
INSERT INTO domain_advertisers (domain, advertiser_id, ads)
SELECT 'shop-' || n || '.example', 'AR1', 1 FROM generate_series(1, 50001) AS n
"""


def pages_from(browser, path):
    """Follow *Next* to the end, and return the domains of each page."""
    page = BeautifulSoup(browser.get(path).text, "lxml")
    following = page.select_one("[rel=next]")
    domains = [link.text for link in page.select("tbody th a")]
    return [domains, *(pages_from(browser, following["href"]) if following else ())]


def addresses_in(browser, path):
    return re.findall("<loc>(.*?)</loc>", browser.get(path).text)


@pytest.mark.proof
@pytest.mark.parametrize(("size", "rows"), [(0, [0]), (50, [50]), (101, [50, 50, 1])])
def test_both_orders_list_each_domain_with_ads_once(site, size, rows):
    store_shops(site, size, without_ads=3)
    running = {f"shop-{number}.example": number % 7 for number in range(1, size + 1)}

    for path, expected in {
        "/domains": sorted(running, key=lambda domain: (-running[domain], domain)),
        "/domains?by=name": sorted(running),
    }.items():
        pages = pages_from(site.visitor(), path)
        assert list(map(len, pages)) == rows
        assert [domain for page in pages for domain in page] == expected


@pytest.mark.proof
def test_a_row_names_the_advertiser_with_the_most_running_ads(site):
    reseller = an_ad(1, advertiser_id="AR004711", advertiser_name="<b>Summit</b>")
    site.store(a_fetch(), ads=[reseller, an_ad(50), an_ad(60)], count=3, advertisers=2)

    row = words(site.visitor().get("/domains"), "tbody")

    assert row.startswith(f"{DOMAIN} 1 <b>Summit</b> 6")


def test_a_partly_checked_domain_is_listed_by_name_and_an_advertiser_nowhere(site):
    site.store(a_fetch(CheckState.PARTIAL), ads=[an_ad(1)], count=1)
    site.store(a_fetch(id=42, domain=DomainName(ADVERTISER)), ads=[an_ad(1)], count=1)
    browser = site.visitor()

    assert pages_from(browser, "/domains") == [[]]
    assert words(browser.get("/domains?by=name"), "tbody") == f"{DOMAIN} at least 1 {NAME} partly"
    assert addresses_in(browser, "/sitemap.xml") == [f"http://localhost{ADDRESS}"]


@pytest.mark.parametrize("after", ["%00", "oak.example", f"{'9' * 19}:oak.example", "-1:a"])
def test_a_key_that_no_page_has_given_is_refused(site, after):
    assert site.visitor().get(f"/domains?after={after}").status_code == 400


@pytest.mark.proof
def test_the_sitemap_is_split_beyond_fifty_thousand_domains(site):
    site.run(LIST_50_001_SHOPS)
    site.run("ANALYZE domains, domain_advertisers")
    browser = site.visitor()

    first, second = (addresses_in(browser, file) for file in addresses_in(browser, "/sitemap.xml"))

    assert (len(first), len(second), len({*first, *second})) == (50_000, 1, 50_001)
    # Release 0.13.0 began a file after every 10,000 domains, and crawlers remember its addresses.
    old_break = first[39_999].rpartition("/")[2]
    assert addresses_in(browser, f"/sitemap-after-{old_break}.xml") == first[40_000:] + second
    set_unlisted(site.engine, DomainName("shop-1.example"), ACTION, unlisted=True)
    assert len(addresses_in(browser, "/sitemap.xml")) == 50_000


@pytest.mark.proof
def test_an_unlisted_domain_keeps_its_page_and_can_be_listed_again(site):
    site.store(a_fetch(), ads=[an_ad(1)], count=1)
    site.say(an_ad(1), headline="Tents for two")
    browser, ad_page = site.visitor(), f"/ads/{ADVERTISER}/{an_ad(1).creative_id}"

    for unlisted in (False, True, False):
        set_unlisted(site.engine, DOMAIN, ACTION, unlisted=unlisted)

        assert {str(DOMAIN) in browser.get(path).text for path in LISTS} == {not unlisted}
        assert ("noindex" in browser.get(ADDRESS).text) is unlisted
        assert ("noindex" in browser.get(ad_page).text) is unlisted
        for feed in (f"{ADDRESS}/new.atom", f"{ADDRESS}/new.json"):
            assert (browser.get(feed).headers.get("X-Robots-Tag") == "noindex") is unlisted
        assert NAME in browser.get(ADDRESS).text
        assert ADDRESS in browser.get("/search?q=blue").text


@pytest.mark.proof
def test_a_hidden_name_leaves_every_list_at_once(site):
    site.store(a_fetch(), ads=[an_ad(1)], count=1)
    browser = site.visitor()
    assert all("Bluebird Outdoor" in browser.get(path).text for path in LISTS[1:3])

    hide_name(site.engine, ADVERTISER, ACTION, hidden=True)

    assert not any("Bluebird Outdoor" in browser.get(path).text for path in LISTS)


@pytest.mark.quick_cases("closed0")
@pytest.mark.parametrize("closed", [{"public": False}, {"signed_in_only": True}])
def test_a_site_that_is_not_public_lists_domains_only_after_signing_in(site, closed):
    site.store(a_fetch(), ads=[an_ad(1)], count=1)
    site.join_team()
    private = site.variant(**closed)

    for path in (*LISTS, "/search?q=blue", "/sitemap-after-a.xml"):
        page = private.visitor().get(path, follow_redirects=True).text
        assert str(DOMAIN) not in page
        assert 'href="/domains"' not in page
    assert str(DOMAIN) in private.signed_in().get("/domains").text
