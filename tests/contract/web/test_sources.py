"""With a provider, the site does what that offers, and says so of the rest."""

import pytest
from bs4 import BeautifulSoup

from ppcfetch.archive.rate_limit.billed import update_quota
from ppcfetch.archive.sources import SOURCES
from ppcfetch.brand_alerts.maintenance import update_alerts
from tests.contract.archive.paced_rig import PacedWorker
from tests.contract.database_rig import RealRig
from tests.support.archives.emulated import advertiser_of
from tests.support.archives.sources import PROVIDERS, billed, client_of, settings_for
from tests.support.site import send

pytestmark = pytest.mark.proof

DOMAIN = "woolly-thistle.example"
ADVERTISER = advertiser_of(DOMAIN)
EVIDENCE = f"/advertisers/{ADVERTISER}/evidence"


@pytest.fixture
def worker(site, valkey_server):
    postgres = RealRig(site.engine.url.render_as_string(hide_password=False))
    made = PacedWorker(postgres, valkey_server.url)
    with made.stack:
        made.stack.callback(postgres.engine.dispose)
        yield made


def use(source, site, worker):
    """Start the worker with a source, and return a browser on a site with the same."""
    url = "http://127.0.0.1:1"
    worker.start(**settings_for(source, url), archive_url=url, previews=0)
    if source in PROVIDERS:
        with client_of(source, url, connect=worker.emulator.connect) as client:
            update_quota(worker.engine, client.account, force=True)
    return site.variant(source=SOURCES[source]).signed_in()


def check(browser, worker, page=f"/domains/{DOMAIN}"):
    send(browser, f"{page}/refresh", "/account")
    worker.finish()


def main_of(browser, address):
    response = browser.get(address, follow_redirects=True)
    assert response.status_code == 200
    return BeautifulSoup(response.text, "lxml").main


def words(browser, address):
    return " ".join(main_of(browser, address).get_text(" ").split())


def buttons(browser, address):
    return [one.get_text(strip=True) for one in main_of(browser, address).select("button")]


def an_ad_page(site):
    [(creative,)] = site.run(
        "SELECT min(creative_id) FROM ads WHERE advertiser_id = :a", a=ADVERTISER
    )
    return f"/ads/{ADVERTISER}/{creative}"


def kinds(site):
    return {row.kind for row in site.run("SELECT kind FROM jobs")}


@pytest.mark.quick
def test_serpapi_gives_countries_and_a_legal_name_but_no_audience(site, worker):
    ada = use("serpapi", site, worker)
    check(ada, worker)
    page = an_ad_page(site)
    assert "Find out" in buttons(ada, page)
    assert "At SerpApi, the countries of" in words(ada, EVIDENCE)

    send(ada, f"{page}/details", page)
    worker.finish()

    said = words(ada, page)
    assert main_of(ada, page).select("#details tbody tr")
    assert "SerpApi does not give an ad’s audience" in said
    assert "Legal name:" in said
    assert "verified" not in said.replace("does not say whether an advertiser is verified", "")
    assert billed(worker.emulator) == 2 + 1 + 2  # pages, details, profile


def test_searchapi_offers_no_button_for_details_and_refuses_an_old_form(site, worker):
    ada = use("searchapi", site, worker)
    check(ada, worker)
    page, missing = an_ad_page(site), "Through SearchApi, this site cannot read the countries"

    assert missing in words(ada, page)
    assert missing in words(ada, EVIDENCE)
    assert "Find out" not in buttons(ada, page)
    assert "Sign in to find out" not in words(
        site.variant(source=SOURCES["searchapi"]).visitor(), page
    )
    assert send(ada, f"{page}/details", "/account").status_code == 409
    send(ada, EVIDENCE, "/account")
    assert not kinds(site) & {"details", "countries"}


@pytest.mark.soak
def test_what_was_asked_of_another_source_ends_without_a_search(site, worker):
    ada = use("google", site, worker)
    check(ada, worker)
    send(ada, f"{an_ad_page(site)}/details", "/account")
    send(ada, EVIDENCE, "/account", what="countries")
    assert kinds(site) >= {"details", "countries", "profile"}
    use("searchapi", site, worker)
    worker.finish()
    send(ada, "/search/archive", "/account", q="bluebird")
    use("serpapi", site, worker)
    worker.finish()

    assert site.run("SELECT kind, error FROM jobs WHERE state <> 'done'") == []
    assert site.run("SELECT FROM ad_details") == []
    assert billed(worker.emulator) == 0


@pytest.mark.ci_cases("searchapi")
@pytest.mark.parametrize("source", PROVIDERS)
def test_an_advertiser_without_ads_is_not_called_unknown(site, worker, source):
    ada, page = use(source, site, worker), f"/advertisers/{advertiser_of('paused-pottery.example')}"

    check(ada, worker, page)

    assert "lists no ads" in words(ada, page)
    assert ("knows this advertiser" in words(ada, page)) == (source == "serpapi")
    assert ("Legal name:" in words(ada, page)) == (source == "serpapi")
    assert f"{SOURCES[source].title} does not" in words(ada, page)


def test_searchapi_searches_by_name(site, worker):
    ada = use("searchapi", site, worker)

    address = send(ada, "/search/archive", "/account", q="Bluebird").location
    worker.finish()

    assert "bluebird-outlet.example" in words(ada, address)


def test_serpapi_offers_no_search_by_name(site, worker):
    ada, missing = use("serpapi", site, worker), "SerpApi cannot search the archive by name."
    visitor = site.variant(source=SOURCES["serpapi"]).visitor()

    for page in ("/search?q=Bluebird", "/search/archive?q=Bluebird"):
        assert missing in words(ada, page)
        assert "Ask the archive" not in buttons(ada, page)
    assert "ask the archive" not in words(visitor, "/search?q=Bluebird")
    assert missing in words(visitor, "/about/data")
    refused = send(ada, "/search/archive", "/account", q="Bluebird")
    assert (refused.status_code, missing in refused.text, kinds(site)) == (409, True, set())


@pytest.mark.soak
def test_a_brand_alert_without_search_by_name_says_so_and_ends(site, worker):
    ada, page = use("serpapi", site, worker), f"/brands/{DOMAIN}"
    assert "searches only the ads that this site has read" in words(ada, f"{page}/settings")

    send(ada, f"{page}/settings", words="Thistle")
    while update_alerts(worker.engine, worker.settings.sweep_every, searches_names=False):
        worker.finish()

    assert "Look-alike advertisers and domains are not searched for." in words(ada, page)
    assert "not finished" not in words(ada, page)
    assert "suggestions" not in kinds(site)
