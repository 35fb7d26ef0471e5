"""The demo shows true price moves: on whichever date it begins, and on its later days."""

import re
from datetime import timedelta

import pytest
from bs4 import BeautifulSoup

from fixtures.emulator.archive import Archive
from fixtures.emulator.calls import Calls
from fixtures.emulator.days import day_of
from ppcfetch.ad_content.chart_samples import ChartSampler
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, request_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.wiring.demo_shops import DEMO_RIVALS, EXAMPLE_DOMAINS
from tests.bench.market.agency import CHECK_HOUR, date_of, open_agency
from tests.support.archives.emulated import SEED
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

ROUND = 84
"""After so many days, all prices of the demo repeat."""
PRICE = re.compile(r"£\d+")
ACTS = {
    ("cobblecrow.example", "ads_launched"),
    ("fernhide.example", "ads_launched"),
    ("stout-welt.example", "ads_cut_back"),
    ("stout-welt.example", "ads_stopped"),
    ("stout-welt.example", "ads_resumed"),
}
THING = re.compile(r"\w+ Boots|Brogues")


@pytest.fixture
def agency(empty_database_url, redis_url):
    with open_agency(empty_database_url, redis_url) as opened:
        yield opened


def start(agency, day, *, is_demo=False):
    """Do what `ppcfetch up` does on a day. Without `is_demo`, there are fewer ads to read."""
    emulator = agency.emulator
    emulator.calls = Calls(Archive(SEED, date_of(day), is_demo=is_demo), emulator.calls.director)
    check(agency, day)


def check(agency, day):
    services = agency.site.services
    agency.set_clock(day, CHECK_HOUR)
    for rival in DEMO_RIVALS:
        request = CheckRequest(DomainName(rival), CheckReason.COMMAND)
        request_check(request, checks=services.checks, publisher=services.publisher)
    agency.work()


def start_page(agency, **config):
    return agency.site.variant(**{"invented": True} | config).visitor().get("/")


def price_moves(page, rows):
    """Return the thing and the two prices of each row that has them."""
    texts = (one.get_text(" ") for one in BeautifulSoup(page.text, "lxml").select(rows))
    found = ((THING.search(text), frozenset(PRICE.findall(text))) for text in texts)
    return {(thing[0], prices) for thing, prices in found if thing and len(prices) == 2}


def moves_of_rivals(agency):
    """Return the price moves that a visitor reads on the rivals' pages."""
    pages = (agency.site.visitor().get(f"/domains/{rival}") for rival in DEMO_RIVALS)
    return {move for page in pages for move in price_moves(page, ".news p")}


def true_moves(day):
    """Return the same for each ad that has replaced another lately, from the archive alone."""
    archive, found = Archive(SEED, date_of(day)), set()
    for rival in DEMO_RIVALS:
        ads = [
            (thing[0], price[0], day_of(ad.first_us), day_of(ad.last_us))
            for ad in archive.all_ads(rival)
            if (thing := THING.search(ad.wording.headline))
            and (price := PRICE.search(ad.wording.headline))
        ]
        found |= {
            (thing, frozenset({was, now}))
            for thing, now, first, _ in ads
            for same, was, _, last in ads
            if same == thing and (first - last).days == 1 and first > date_of(day) - timedelta(36)
        }
    return found


def readable_ads_behind_marks(agency):
    """Yield for each mark of the rivals' charts how many cards in its first row are not blank."""
    visitor = agency.site.visitor()
    for rival in DEMO_RIVALS:
        for mark in BeautifulSoup(visitor.get(f"/domains/{rival}").text, "lxml").select(".act a"):
            faces = BeautifulSoup(visitor.get(mark["href"]).text, "lxml").select(".face")
            yield sum("pending" not in face["class"] for face in faces[:4])


def assert_true_moves(agency, day):
    shown = moves_of_rivals(agency)
    assert len(shown) >= len(DEMO_RIVALS), f"on day {day}"
    assert shown <= true_moves(day), f"on day {day}"
    # Who has signed in finds the examples in the empty inbox.
    example = agency.person.get(f"/domains/{EXAMPLE_DOMAINS[0]}")
    latest = price_moves(example, ".news p")
    assert latest, f"on day {day}"
    assert latest <= true_moves(day), f"on day {day}"
    link = BeautifulSoup(example.text, "lxml").select_one(".news a[href*='before=']")["href"]
    both = BeautifulSoup(agency.person.get(link).text, "lxml")
    before, after = both.select_one("#before + .ads"), both.select_one(".lone")
    assert PRICE.findall(before.text) != PRICE.findall(after.text)


@pytest.mark.ci_cases("0")
@pytest.mark.parametrize("day", range(0, ROUND, sample(29, soak=1)))
def test_a_first_start_shows_true_price_moves_on_any_date(agency, day):
    start(agency, day, is_demo=True)

    assert_true_moves(agency, day)
    assert set(agency.site.run("SELECT domain, kind FROM events")) >= ACTS
    assert "hx-get" not in start_page(agency).text
    assert "paid for by Cobblecrow Ltd" in start_page(agency).text
    agency.person.post("/lists", name="Boots", rivals="\n".join(DEMO_RIVALS), watch=1)
    assert price_moves(agency.person.get("/"), "main li")

    assert not all(readable_ads_behind_marks(agency)), "outside the demo, old ads stay unread"
    ChartSampler(agency.engine, previews=2000).queue_samples()
    agency.work()
    assert min(readable_ads_behind_marks(agency)) >= 2
    assert_true_moves(agency, day)


@pytest.mark.soak
def test_later_starts_show_the_moves_of_their_own_days(agency):
    for day in (0, 1, 9, 45, 170, 171, 700, 701):
        start(agency, day)

        assert_true_moves(agency, day)
