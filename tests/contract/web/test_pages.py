"""The other pages: start, search, advertisers, ads and errors."""

import re
from dataclasses import replace

import pytest
from structlog.testing import capture_logs

from ppcfetch.archive.verify import ProbeResult
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.operations.verification import store_verification
from ppcfetch.text.comparing.index import build_tsvector
from tests.support.site import ADDRESS, ADVERTISER, DOMAIN, NAME, Site, a_fetch, an_ad, send
from web.search.views import SEARCH_AD_LIMIT

pytestmark = pytest.mark.proof

GOOGLE = "Google’s public ad archive (the Ads Transparency Center)"


def test_the_start_page_has_a_search_field_domains_and_totals(site: Site) -> None:
    site.store(a_fetch(), count=2350)

    page = site.visitor().get("/").text

    assert 'action="/search"' in page
    assert f'href="{ADDRESS}"' in page
    assert "2,350" in page
    assert page.count('role="search"') == 1


def test_the_search_finds_domains_and_advertisers(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1, advertiser_name="Blue & Bird")])
    site.say(an_ad(1), b"a picture", headline="Tents in <blue>", search="'blue':3 'tents':1")

    page = site.visitor().get("/search?q=blue").text

    assert f'href="{ADDRESS}"><mark>blue</mark>bird-outdoor.example</a>' in page
    assert "<bdi><mark>Blue</mark> &amp; Bird</bdi>" in page
    assert "231 ads" in page
    assert "<bdi>Tents in &lt;<mark>blue</mark>&gt;</bdi>" in page  # the picture may not show it


@pytest.mark.quick_cases("\\u202e-Enter a domain")
@pytest.mark.parametrize(
    ("words", "advice"),
    [
        ("", "Enter a domain"),
        ("b", '<a href="/domains/b.com">Check b.com now</a>'),
        ("info@b.example", '<a href="/domains/b.example">Check b.example now</a>'),
        ("\u202e", "Enter a domain"),
        ("<script>alert(1)</script>", "is not a valid domain name"),
        ("192.0.2.1", "is an IP address, not a domain"),
        ("x" * 5_000, "too long for a domain"),
    ],
)
def test_a_search_without_results_says_what_to_do(site: Site, words: str, advice: str) -> None:
    answer = site.visitor().get("/search", query_string={"q": words})

    assert answer.status_code == 200
    assert advice in answer.text
    assert "<script>alert" not in answer.text


@pytest.mark.quick
def test_an_advertiser_has_a_page_with_its_domains(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1), an_ad(2, first_shown=None)])
    site.store(a_fetch(id=40, domain=DomainName("xn--bcher-kva.example"), found=17))

    page = site.visitor().get(f"/advertisers/{ADVERTISER}").text

    for domain, name in ((DOMAIN, DOMAIN.name), ("xn--bcher-kva.example", "bücher.example")):
        assert f'<a href="/domains/{domain}">{name}</a>' in page
        assert f'<a href="/domains/{domain}?advertiser={ADVERTISER}#ads">' in page
    for path in (f"/advertisers/{ADVERTISER}", f"{ADDRESS}?all=payers"):
        assert "</time> or earlier" in site.visitor().get(path).text  # one ad has no date
    assert f"https://archive.example/advertiser/{ADVERTISER}?region=anywhere" in page


def test_an_ad_has_a_page_with_its_words_and_the_check_that_found_it(site: Site) -> None:
    ad = an_ad(1, advertiser_name=None, last_shown=None, days_shown=None)
    site.store(a_fetch(), a_fetch(id=40), ads=[ad])
    site.say(
        ad,
        headline="Tents <b>that</b> stand",
        landing_url="https://tents.example/a",
        earlier='[{"headline": "Tents", "description": null, "until": "2026-11-20T12:00:00Z"}]',
    )

    page = site.visitor().get(f"/ads/{ADVERTISER}/{ad.creative_id}").text

    assert "<h1><bdi>Tents &lt;b&gt;that&lt;/b&gt; stand</bdi></h1>" in page
    assert f'<dd><a href="/advertisers/{ADVERTISER}"><bdi>name unknown</bdi></a>' in page
    assert "<bdi>https://tents.example/a</bdi>" in page
    assert f'{ADDRESS}/fetches/40">the check of' in page
    assert '<bdi>Tents</bdi></span><span class="dim">until' in page
    assert "<dd>unknown</dd>" in page
    assert "pictures.example" not in page
    cited = "“Tents &lt;b&gt;that&lt;/b&gt; stand”. Image ad by AR"
    assert cited in page
    assert f"http://localhost/ads/{ADVERTISER}/{ad.creative_id} <button" in page


def test_a_signed_in_person_can_find_out_where_an_ad_was_shown(site: Site) -> None:
    ad = an_ad(1)
    site.store(a_fetch(), ads=[ad])
    address = f"/ads/{ADVERTISER}/{ad.creative_id}"
    ada = site.signed_in()

    assert "Nobody has asked the archive yet" in site.visitor().get(address).text
    assert send(ada, f"{address}/details", address).location == f"{address}#details"
    assert "Reading the archive’s page" in ada.get(address).text

    site.run("DELETE FROM jobs")
    details = """{"countries": {
        "DE": {"first_day": "2026-11-02", "impressions": {"lower": 1000, "upper": 2000}},
        "FR": {"impressions": {"upper": 1000}}
    }, "audience": {"places": {"included": true}}}"""
    site.say_where(ad, details)
    page = site.visitor().get(address).text
    for said in ("Germany", "2 Nov 2026", "1,000 to 2,000", "up to 1,000", "<div>location</div>"):
        assert said in page


@pytest.mark.parametrize(
    ("state", "change", "words"),
    [
        (CheckState.DONE, "", "Checks are running as usual"),
        (CheckState.FAILED, "", "Most checks are failing at the moment"),
        (
            CheckState.DONE,
            "INSERT INTO alarms (name, message, began_at) VALUES ('idle', 'secret', now())",
            '"lead">The site has a problem that may delay checks.</p>',
        ),
        (CheckState.DONE, "UPDATE workers SET expires_at = now()", "Checks are not running"),
        (
            CheckState.DONE,
            "INSERT INTO pauses (pool, paused_by, reason) VALUES ('bulk', 'ann', 'new disks')",
            "<p>new disks</p>",
        ),
    ],
)
def test_the_status_page_says_whether_checks_work(
    site: Site, state: CheckState, change: str, words: str
) -> None:
    site.store(a_fetch(state))
    site.run("INSERT INTO workers VALUES ('bulk.1', 'p', 'infinity')")
    site.run(change or "SELECT 1")

    page = site.visitor().get("/status").text
    site.run("DELETE FROM alarms")

    assert words in page
    assert "secret" not in page


@pytest.mark.quick
def test_people_are_told_where_to_write(site: Site) -> None:
    named = site.variant(contact="mailto:ads@shop.example").visitor()

    for path in ("/removal", "/terms"):
        assert '<a href="mailto:ads@shop.example">ads@shop.example</a>' in named.get(path).text


def test_a_comparison_claims_nothing_of_an_unchecked_domain(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1)])
    site.store(a_fetch(id=44, domain=DomainName("empty.example"), found=0))

    page = site.visitor().get(f"/compare?domains=new.example+empty.example+{DOMAIN}").text
    checked_only = site.visitor().get(f"/compare?domains=empty.example+{DOMAIN}").text

    stored_row = page.partition("All ads stored")[2].partition("</tr>")[0]
    assert re.findall(r">([^<>]+)</td>", stored_row)[:2] == ["–", "0"]
    assert "No shared advertiser is known" in page
    assert "None of the largest advertisers" in checked_only


def test_domains_are_compared_and_share_advertisers(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1)])
    site.store(a_fetch(id=40, domain=DomainName("xn--bcher-kva.example"), found=17))

    page = site.visitor().get(f"/compare?domains={DOMAIN}, bücher.example 192.0.2.1").text
    alone = site.visitor().get(f"/compare?domains={DOMAIN}").text
    too_many = site.visitor().get("/compare?domains=a.example+b.example+c.example+d.example+e.com")

    shared = page.partition("Advertisers that they share")[2]
    assert f'<a href="/advertisers/{ADVERTISER}"><bdi>{NAME}</bdi></a>' in shared
    assert "“192.0.2.1” is an IP address" in page
    assert "gone quiet" not in page.lower()
    assert "shares 1 advertiser" in alone
    assert f"/compare?domains={DOMAIN}+xn--bcher-kva.example" in alone
    assert "You can compare at most 4 domains" in too_many.text


@pytest.mark.parametrize(
    "path",
    [
        "/advertisers/AR9",
        "/ads/AR9/CR9",
        "/advertisers/" + "A" * 300,
        "/ads/AR%00/CR9",
        f"{ADDRESS}/fetches/-1",
        f"{ADDRESS}/fetches/x",
    ],
)
def test_a_missing_page_is_a_404(site: Site, path: str) -> None:
    answer = site.visitor().get(path)

    assert answer.status_code == 404
    reason = "AR and 20 digits" if "/advertisers/" in path else "There is no page at this address"
    assert reason in answer.text


@pytest.mark.parametrize("path", ["/", "/about/data", "/login", ADDRESS, "/nowhere"])
def test_every_page_says_whether_its_data_is_invented(site: Site, path: str) -> None:
    real, emulated = (made.visitor().get(path).text for made in (site, site.variant(invented=True)))

    assert "All data on this site is invented." in emulated
    assert GOOGLE not in emulated.replace(f"an emulator of {GOOGLE}", "")
    assert "nvented" not in real
    assert f"<span>Data: {GOOGLE}</span>" in real


@pytest.mark.quick
def test_the_last_verification_of_the_archive_is_shown(site: Site) -> None:
    check = ProbeResult("order", "first page", "last shown first", "100 ads", holds=True, breaks="")
    before = site.visitor().get("/about/data").text
    store_verification(site.engine, [check, replace(check, holds=False)])

    after = site.visitor().get("/about/data").text

    assert "1 of 2 were as expected" in after
    assert "were as expected" not in before


def test_the_log_has_one_event_per_request_without_domain_or_visitor(site: Site) -> None:
    site.store(a_fetch())

    with capture_logs() as events:
        answer = site.visitor().get(f"{ADDRESS}?format=text")

    [event] = events
    assert event["event"] == "http.request"
    assert (event["method"], event["route"], event["status"]) == ("GET", "/domains/<domain>", 200)
    assert event["request_id"] == answer.headers["X-Request-ID"]
    assert "bluebird" not in str(event)
    assert "127.0.0.1" not in str(event)


def test_search_engines_find_domains_with_ads_and_skip_forms_and_filters(site: Site) -> None:
    site.store(a_fetch())
    site.store(a_fetch(id=40, domain=DomainName("empty.example"), found=0))

    text, listed = (site.visitor().get(path).text for path in ("/robots.txt", "/sitemap.xml"))

    assert "Sitemap: http://localhost/sitemap.xml\n" in text
    assert listed.count("<loc>") == 1
    assert f"<loc>http://localhost{ADDRESS}</loc>" in listed
    for path in (
        "/search",
        "/account",
        "/*?",
        "/*/*/progress\nDisallow: /*/*/ads.csv\nDisallow: /*/*/ads.jsonl",
    ):
        assert f"Disallow: {path}\n" in text


@pytest.mark.quick
def test_the_chosen_colours_are_part_of_the_page(site: Site) -> None:
    browser = site.visitor()
    browser.set_cookie("theme", "dark")
    assert '<html lang="en" data-theme="dark">' in browser.get("/").text

    browser.set_cookie("theme", '"><script>')
    assert '<html lang="en">' in browser.get("/").text


@pytest.mark.quick
def test_the_status_page_tells_which_checks_are_paused(site):
    site.run("INSERT INTO workers VALUES ('bulk.1', 'p', 'infinity')")
    for pool, sentence in (("bulk", "look-ups are paused"), ("interactive", "Checks are paused")):
        site.run("INSERT INTO pauses (pool, paused_by) VALUES (:pool, 'ada')", pool=pool)
        assert sentence in site.visitor().get("/status").text


@pytest.mark.soak
def test_a_search_does_not_quote_its_limit_as_a_total(site: Site) -> None:
    ads = [an_ad(number) for number in range(SEARCH_AD_LIMIT + 1)]
    site.store(a_fetch(), ads=ads, count=len(ads))
    site.run(
        "INSERT INTO ad_content (domain, advertiser_id, creative_id, business, search)"
        " SELECT domain, advertiser_id, creative_id, 'Heron', CAST(:words AS tsvector) FROM ads",
        words=build_tsvector("Heron"),
    )

    page = " ".join(site.visitor().get("/search?q=heron").text.split())

    assert "301 ads with" in page
    assert "address or business name: at least 300 ads." in page
