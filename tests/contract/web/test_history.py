"""A domain's headline and History, its row in a list and a report all say what its events say."""

import re
from datetime import timedelta

import pytest
from bs4 import BeautifulSoup

from fixtures.emulator.added import NewAd
from ppcfetch.catalogue.views import DomainQuery
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import Kind
from tests.contract.archive.paced_rig import PacedWorker
from tests.contract.database_rig import RealRig
from tests.support.domain_page import latest_news, option_counts
from tests.support.links import store_as_earlier
from tests.support.past import ago
from tests.support.routes import store_list
from tests.support.site import ADA, ADDRESS, ADVERTISER, DOMAIN, OPERATOR, a_fetch, an_ad, send
from tests.support.stored_events import store_event
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

CLIENT, RIVAL, GONE, UNCHOSEN = (f"{name}.example" for name in ("fir", "oak", "elm", "yew"))
REPORT = "/lists/5/report"


@pytest.fixture
def worker(site, valkey_server):
    postgres = RealRig(site.engine.url.render_as_string(hide_password=False))
    made = PacedWorker(postgres, valkey_server.url)
    with made.stack:
        made.stack.callback(postgres.engine.dispose)
        yield made.start(archive_requests_per_second=10_000, previews_per_second=10_000)


def advertise(worker, domain, headline, days_ago):
    shown = ago(days_ago)
    name = f"{domain.partition('.')[0].title()} Ltd"
    ad = NewAd(domain=domain, advertiser=name, headline=headline, shown_at=shown)
    worker.emulator.calls.archive.add(ad)


def check(site, worker, *domains):
    # A user's check confirms only a loss of ads that has lasted a day.
    site.run("UPDATE fetches SET finished_at = finished_at - interval '1 day' WHERE is_doubted")
    for domain in domains:
        send(site.signed_in(OPERATOR), f"/domains/{domain}/refresh", "/account")
    worker.finish()
    judge_now(site.engine)


def lines(browser, address, selector="main"):
    page = BeautifulSoup(browser.get(address).text, "lxml")
    return [" ".join(one.text.split()) for one in page.select(selector)]


def report_link(site, *rivals):
    ada, today = site.signed_in(), archive_today()
    period = {"from": str(today - timedelta(days=29)), "to": str(today)}
    send(ada, f"{REPORT}/links", REPORT, client=CLIENT, rival=list(rivals), **period)
    return re.search(r"/reports/\w+", ada.get(REPORT).text)[0]


@pytest.mark.soak
def test_a_takedown_is_the_headline_everywhere_until_ads_return(site, worker):
    advertise(worker, CLIENT, "Hats", 50)
    for number in range(21):
        advertise(worker, GONE, "Tents", 3 + number % 2)
    store_list(site, CLIENT, GONE)
    check(site, worker, CLIENT, GONE)
    ada, page = site.signed_in(), f"/domains/{GONE}"
    assert option_counts(ada, page)["active"] == 21

    worker.emulator.calls.archive.remove(GONE)
    for _ in range(4):
        check(site, worker, GONE)

    takedown = "Takedown: 21 ads no longer in the archive"
    for browser in (ada, site.visitor()):
        card = latest_news(browser, page)[0]
        assert card == f"{takedown}, counting past ads as well as running ones"
        counts = {"running": 0, "active": 0, "new": 0, "quiet": 21, "earlier": 21}
        assert option_counts(browser, page) == counts
        assert lines(browser, page, "#running b, #ads") == ["0", "The last ads shown"]
        assert takedown in lines(browser, f"{page}/history", ".events li")[0]
    assert "no new ads" not in lines(ada, f"{page}/history")[0]
    assert lines(ada, "/lists/5", ".lead") == [
        f"0 of 2 domains have running ads. Ads taken down: {GONE}."
    ]
    assert lines(ada, "/lists/5", ".news")[0].startswith(takedown)
    answer = ada.get(f"/api/v1{page}").json
    assert (answer["active"], bool(answer["taken_down_on"])) == (0, True)
    assert len(ada.get(f"{page}/ads.csv?shown=active").text.splitlines()) == 1
    assert "lists 21 ads, running or past" in lines(ada, report_link(site, GONE), "#changes")[0]

    site.run("UPDATE events SET day = day - 100")
    assert latest_news(ada, page)[0].startswith(takedown)
    assert "no longer lists 21 ads" in lines(ada, report_link(site, GONE), "#changes")[0]

    advertise(worker, GONE, "Tents again", 0)
    check(site, worker, GONE)
    assert "Takedown" not in "".join(latest_news(ada, page)) + lines(ada, "/lists/5")[0]
    assert "Ads are back" in lines(ada, f"{page}/history")[0]
    for news in (latest_news(ada, page), lines(ada, "/lists/5", ".news")):
        assert news[0].startswith("Ads are back: 1 ad")


@pytest.mark.soak
def test_a_takedown_leaves_the_figure_of_last_week_alone(site, worker):
    for days_ago in (20, 12, 3):
        advertise(worker, GONE, "Tents", days_ago)
    check(site, worker, GONE)

    def figures():
        page = site.services.catalogue.domain_page(DomainQuery(DomainName(GONE)))
        return [(one.active, one.before) for one in page.figures.values()]

    assert figures() == [(3, 2)]

    worker.emulator.calls.archive.remove(GONE)
    for _ in range(2):
        check(site, worker, GONE)

    assert figures() == [(0, 2)]


def test_ads_that_are_back_replace_an_earlier_headline(site):
    site.store(a_fetch(), ads=[an_ad(60)], count=1)
    site.run("UPDATE domains SET checked_at = now()")
    store_event(site.engine, DOMAIN, Kind.ADVERTISER_ACTIVE, advertiser_id="AR07", days_ago=5)
    store_event(site.engine, DOMAIN, Kind.ADS_BACK, fetch_id=4)

    assert latest_news(site.visitor(), ADDRESS)[0].startswith("Ads are back")


def test_a_headline_in_a_list_says_the_period_of_its_number(site):
    site.store(a_fetch(), ads=[an_ad(60)], count=1)
    site.run("UPDATE domains SET checked_at = now()")
    site.run(
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)"
        " VALUES (:domain, :advertiser, 'other', :ada)",
        domain=DOMAIN.name,
        advertiser=ADVERTISER,
        ada=ADA.id,
    )
    store_list(site, str(DOMAIN))
    for days_ago in (1, 12, 15):
        store_event(site.engine, DOMAIN, Kind.NEW_ADS, advertiser_id=ADVERTISER, days_ago=days_ago)

    [headline] = lines(site.signed_in(), "/lists/5", ".news")

    assert "has 2 new ads in the 14 days to " in headline


def test_a_report_on_the_first_day_knows_a_price_cut_and_a_sale(site, worker):
    advertise(worker, CLIENT, "Hats", 5)
    advertise(worker, UNCHOSEN, "Secret Sale", 2)
    for headline, days_ago in (
        ("Wool Socks, Two Pairs for £27", 18),
        ("Wool Socks, Two Pairs for £21", 12),
        ("January Sale: 40% Off", 10),
        ("January Sale: 40% Off", 9),
    ):
        advertise(worker, RIVAL, headline, days_ago)
    store_list(site, CLIENT, RIVAL, UNCHOSEN)
    check(site, worker, CLIENT, RIVAL, UNCHOSEN)

    link, client = report_link(site, RIVAL), site.visitor()

    [changes] = lines(client, link, "#changes")
    assert "Oak cut a price from £27 to £21 (−22%): “Wool Socks, Two Pairs for £21”" in changes
    assert "Oak advertised “January Sale: 40% Off” for two days" in changes
    assert not re.search("yew|Secret", client.get(link).text, re.IGNORECASE)
    assert not lines(client, link, "#changes a")
    assert any("Oak advertised “January" in one for one in latest_news(client, f"/domains/{RIVAL}"))

    store_as_earlier(site, "with_changes = DEFAULT")
    assert lines(client, link, "h2") == [
        *("Compared with rivals", "Who pays", "What is new"),
        *(f"Rival: {RIVAL}", "What this report is based on"),
    ]


@pytest.mark.soak
def test_history_names_every_event_once_or_links_the_rest_and_a_warning_comes_first(site):
    site.store(a_fetch(), ads=[an_ad(400), an_ad(401, advertiser_id="AR9")], count=2)
    ada = site.signed_in()
    send(ada, f"{ADDRESS}/verdicts", "/account", advertiser="AR9", verdict="other")
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, days_ago=20, advertiser_id="AR9")
    ids = [f"AR{number:020}" for number in range(104)]
    for number, key in enumerate(ids):
        days_ago = 2 if number < 101 else number * 70 - 7_000
        store_event(
            site.engine, DOMAIN, Kind.ADVERTISER_QUIET, days_ago=days_ago, advertiser_id=key
        )

    warning, link, *others = lines(ada, ADDRESS, "#warnings li, #latest :is(li, .head a)")
    assert "Somebody else" in warning
    assert (len(others), link) == (2, "History")

    rows, address = [], f"{ADDRESS}/history"
    while address:
        rows += lines(ada, address, "main > .events li")
        page = BeautifulSoup(ada.get(address).text, "lxml")
        link = page.find("a", string="Next") or page.find("a", string="Earlier")
        address = link and link["href"]
    assert "Somebody else" in rows[0]
    assert sorted(re.findall(r"AR\d{20}", " ".join(rows))) == ids


def test_new_ads_since_a_day_are_as_many_in_history_as_in_the_figures_and_a_report(site, worker):
    for days_ago in (1, 5, 12, 20, 28, 40, 200):
        advertise(worker, CLIENT, "Hats", days_ago)
    advertise(worker, CLIENT, "Hats", 400)
    store_list(site, CLIENT)
    check(site, worker, CLIENT)
    site.run("DELETE FROM events WHERE kind = 'advertiser_active'")  # it would absorb the new ads
    ada, page = site.signed_in(), f"/domains/{CLIENT}"
    week = archive_today() - timedelta(days=6)

    assert option_counts(ada, page)["new"] == 2
    assert "2 new ads" in lines(ada, f"{page}/history?from={week}")[0]
    assert "5 new ads" in lines(ada, f"{page}/history")[0]
    assert "5 text ads began" in lines(ada, report_link(site), ".timelines .fact")[0]


@pytest.mark.ci_cases("0-reads only ads that are opened")
@pytest.mark.parametrize(
    ("previews", "words"),
    [(3, None), (2, "reads at most 2 ads of a domain"), (0, "reads only ads that are opened")],
)
def test_pages_say_when_not_all_wordings_are_compared(site, previews, words):
    site.store(a_fetch(), ads=[an_ad(1), an_ad(2), an_ad(3)], count=3)
    store_list(site, str(DOMAIN))
    ada = site.variant(previews=previews).signed_in()

    for address in (ADDRESS, f"{ADDRESS}/history", f"{REPORT}?client={DOMAIN}"):
        [text] = lines(ada, address)
        assert words in text if words else "Changes of wording" not in text


def test_the_page_that_strangers_share_notices_a_new_event(site):
    site.store(a_fetch(), ads=[an_ad(3, first_shown=an_ad(90).first_shown)], count=1)
    assert "New advertiser" not in site.visitor().get(ADDRESS).text

    store_event(site.engine, DOMAIN, Kind.ADVERTISER_ACTIVE, days_ago=1, advertiser_id="AR9")

    assert latest_news(site.visitor(), ADDRESS)[0].startswith("New advertiser: AR9")


@pytest.mark.quick_cases("from=2026-03-02&to=2026-03-01-400")
@pytest.mark.parametrize(
    ("query", "status"),
    [
        ("from=2026-03-02&to=2026-03-01", 400),
        ("to=0001-01-01&page=-1", 200),
        ("from=9999-12-31&page=99999999999999999999", 200),
    ],
)
def test_history_takes_any_period(site, query, status):
    site.store(a_fetch(), ads=[an_ad(1)], count=1)

    assert site.visitor().get(f"{ADDRESS}/history?{query}").status_code == status
    assert site.visitor().get("/domains/unread.example/history").status_code == 404
