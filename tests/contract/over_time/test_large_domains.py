"""A large domain slows mostly itself, and notices name it only to the person who pays."""

import re
from dataclasses import dataclass

import pytest

from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from tests.contract.over_time.billed_rig import DAY, HOUR, RENEWAL, BilledSite
from tests.contract.over_time.shops import Account
from tests.contract.over_time.small_plans import inbox_row
from tests.contract.over_time.test_watches import (
    ASKS_AT_3,
    ROUND,
    SHOP,
    change_plan,
    grow,
    live,
    watched,
)
from tests.contract.over_time.year.installation import Person
from tests.support.archives.sources import set_plan

pytestmark = pytest.mark.proof

LARGE = "large.example"
SMALL = [f"ads-{number}.example" for number in (7, 8, 9)]


@dataclass
class Month:
    searches: int
    """Of the large domain."""
    complete_checks: int
    small_checks: list[int]
    told: str


def live_a_month(product, begin):
    """Watch three small domains on the plan of 250, and the large one that `begin` adds."""
    site = BilledSite(product, per_month=250, renews_on=RENEWAL)
    with site.worker.stack:
        site.ada.post("/watch", domains=" ".join(SMALL))
        site.subscribe()
        begin(site)
        told = []
        for _ in range(29):
            site.passes(DAY, step=6 * HOUR)
            told += [text for _, text in site.notifications()]
        done = [[state for _, state in site.checks(one)].count("done") for one in (LARGE, *SMALL)]
        return Month(spent_on(site, LARGE), done[0], done[1:], " ".join(told))


def unagreed(site):
    site.shops[LARGE] = [Account(12_000, 2500)]
    site.ada.post("/watch", domains=LARGE)


def outgrown(site):
    site.shops[LARGE] = [Account(150, 150)]
    site.ada.post("/watch", domains=LARGE)
    site.worker.finish()
    site.shops[LARGE].append(Account(15_000, 15_000, site.now.date()))


def affordable(site):
    site.shops[LARGE] = [Account(1499, 1499)]
    site.ada.post("/watch", domains=LARGE)


@pytest.fixture(scope="module")
def month_without(product):
    return live_a_month(product, lambda _site: None)


@pytest.mark.soak
@pytest.mark.parametrize(
    "case",
    [(unagreed, 60, 0), (outgrown, 60, 1), (affordable, 150, 7)],
    ids=lambda case: case[0].__name__,
)
def test_a_month_on_the_free_plan(product, month_without, case):
    begin, most, complete = case

    month = live_a_month(product, begin)

    assert month.searches <= most
    assert month.complete_checks >= complete
    assert min(month.small_checks) >= 0.9 * max(month_without.small_checks) > 20
    assert not re.search(
        r"(Now checked [^:]*|less often than planned|Not checked since [^:]*): ads-", month.told
    )


def spent_on(site, domain):
    spent = "SELECT coalesce(sum(searches), 0) FROM spending WHERE domain = :domain"
    return site.postgres.run(spent, domain=domain)[0][0]


def test_the_question_says_what_waiting_costs_and_that_is_what_it_costs(start):
    site = start("serpapi", ASKS_AT_3, per_month=250, per_hour=3000)
    site.shops[SHOP] = [Account(850, 700)]
    site.subscribe()
    site.ada.post("/watch", domains=SHOP)

    told = live(site, 3)

    asked = " ".join(site.ada.get("/").text.split())
    assert "costs one search and reads only the 100 ads that were shown last" in asked
    assert "each check reads 100 ads for one search, and you get no chart" in told
    assert site.billed == 3 + len(site.checks(SHOP)[1:]) >= 5


@pytest.mark.soak
def test_a_person_who_joins_a_check_of_the_newest_page_gets_a_whole_look_up(start):
    site = start("serpapi", ASKS_AT_3, per_month=250, per_hour=3000)
    site.shops[SHOP] = [Account(850, 700)]
    site.ada.post("/watch", domains=SHOP)
    site.worker.work()
    site.worker.passes(ROUND)
    site.schedule()

    site.look_up(SHOP)

    assert site.postgres.run("SELECT pages FROM fetches ORDER BY id") == [(3,), (3,)]


@pytest.mark.soak
def test_a_check_that_would_take_the_searches_of_small_ones_waits_for_the_renewal(start):
    site = watched(start, Account(1800, 1750), plan=70)
    site.watch(SMALL[:1])

    site.passes(29 * DAY, step=ROUND)

    assert [state for _, state in site.checks(SHOP)] == ["done"] * 3
    assert len(site.checks(SMALL[0])) >= 10
    assert site.late() == ""
    assert "Checked about every" in inbox_row(site, SHOP)
    site.passes(6 * DAY, step=3 * DAY)
    assert [state for _, state in site.checks(SHOP)] == ["done"] * 4


@pytest.mark.soak
def test_a_domain_of_which_no_check_fits_gets_the_newest_page_until_the_share_grows(start):
    site = watched(start, Account(2000, 2000), plan=30)
    site.watch(SMALL[:1])
    before = spent_on(site, SHOP)

    live(site, 6)

    assert spent_on(site, SHOP) - before == len(site.checks(SHOP)[1:]) >= 2
    change_plan(site, 1000)
    site.passes(HOUR)
    assert (site.states()[SHOP], site.late()) == ("done", "")


@pytest.mark.soak
def test_an_outgrown_domain_is_tried_monthly_and_goes_on_once_it_has_shrunk(start):
    site = watched(start, Account(150, 120), plan=60)
    grow(site, 9000)

    site.passes(40 * DAY, step=8 * DAY)
    pages = [row.pages for row in site.postgres.run("SELECT pages FROM fetches ORDER BY id")]
    del site.shops[SHOP][1]
    live(site, 2)

    assert pages[1:] == [5, 1, 1, 1, 3]
    assert site.states() == {SHOP: "done"}


def test_the_cause_is_named_only_to_its_payer_and_only_where_it_is_listed(start):
    site = watched(start, Account(900, 900))
    ben = Person(site.site, "ben", operator=False)
    site.postgres.run("UPDATE users SET colleague = true")
    site.ada.post("/lists", name="Client", domains=SMALL[0], team="yes")
    site.ada.post("/lists", name="Rivals", domains=f"{SMALL[0]} {SHOP}")
    site.postgres.run("UPDATE lists SET refresh_every = interval '1 day'")
    live(site, 2)
    services = site.site.services
    for list_id, name in site.postgres.run("SELECT id, name FROM lists"):
        choice = SubscriptionOptions(frequency=Frequency.AT_ONCE, list_id=list_id)
        services.subscriptions.add(site.ada.id, choice, site.product.webhook(name.lower()))
    site.subscribe(ben)
    site.notifications()
    set_plan(site.emulator, per_month=1000, left=40, per_hour=3000, renews_on=RENEWAL)

    site.passes(3 * DAY, step=3 * DAY)

    told, cause = dict(site.notifications()), f"The checks of {SHOP} use the most."
    assert all(SMALL[0] in text for text in told.values()), told
    assert {name: cause in text for name, text in told.items()} == {
        "ada": True,
        "rivals": True,
        "client": False,
        "ben": False,
    }
    assert cause in site.late()
    assert SHOP not in told["client"] + told["ben"] + site.late(ben)
