"""How long people wait at a provider's hourly limit, and what a large rival costs there.

The clock is moved, and each response takes 1.5 seconds.
"""

from datetime import timedelta

import pytest

from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.conftest import product as product  # noqa: PLC0414 - a fixture
from tests.contract.over_time.conftest import start as start  # noqa: PLC0414 - a fixture
from tests.contract.over_time.moving_shop import RIVAL, watch_a_growing_rival
from tests.contract.over_time.shops import Account
from tests.contract.over_time.slow_provider import Workers
from tests.contract.over_time.steady_shop import MORNING
from tests.contract.over_time.year.installation import Person

MINUTE = timedelta(minutes=1)
SHOP_ADS = 450
PAGES = "SELECT coalesce(sum(pages), 0) FROM fetches WHERE domain = ANY(:domains)"


def shops(searches, name="shop"):
    """Return domains of five pages each, whose first checks take so many searches."""
    return [f"{name}{number}.example" for number in range(searches // 5)]


def open_site(start, per_hour):
    site = start("serpapi", {"pages_per_day": 10_000}, per_month=50 * per_hour, per_hour=per_hour)
    return site, Workers(site)


def add_list(site, person, domains):
    site.shops.update({domain: [Account(SHOP_ADS, running=150)] for domain in domains})
    person.post("/lists", name="Rivals", domains="\n".join(domains), max_searches=100_000)
    assert set(domains) <= set(site.states())


def wait_for_first_page(site, workers, domains):
    return workers.run(until=lambda: site.postgres.run(PAGES, domains=domains)[0][0])


def look_up(site, workers, domain):
    """Return how long a look-up waits for its first page."""
    assert site.ada.post(f"/domains/{domain}/refresh").status_code == 303
    return wait_for_first_page(site, workers, [domain])


@pytest.mark.parametrize(
    ("per_hour", "searches", "max_minutes"),
    [
        (50, 15, 1),
        (50, 35, 3),
        (50, 75, 65),
        (200, 60, 1),
        (200, 150, 3),
        (200, 300, 65),
        (250, 35, 1),
        (250, 75, 3),
        (250, 200, 3),
        (1000, 60, 1),
        (1000, 250, 3),
        (1000, 1100, 65),
    ],
)
def test_a_first_list(start, per_hour, searches, max_minutes):
    site, workers = open_site(start, per_hour)
    domains = shops(searches)
    add_list(site, site.ada, domains)

    took = workers.run()

    print(
        f"\n{per_hour:,} an hour, a first list of {searches:,} searches:"
        f" {took / MINUTE:.1f} minutes, {site.billed:,} searches billed"
    )
    stored = dict(site.postgres.run("SELECT domain, ads FROM domains"))
    assert stored == dict.fromkeys(domains, SHOP_ADS)
    assert site.billing.state()["refused"] == 0
    assert site.billed <= searches + 2
    assert took <= max_minutes * MINUTE


@pytest.mark.parametrize("per_hour", [50, 200, 1000])
def test_others_after_a_list_has_used_the_hour(start, per_hour):
    site, workers = open_site(start, per_hour)
    add_list(site, site.ada, shops(per_hour * 3 // 2))
    workers.run(seconds=600)

    look_up(site, workers, "ads-1850.example")
    workers.run(seconds=60)
    waits = [look_up(site, workers, f"ads-{ads}.example") for ads in range(1, 6)]
    workers.run(until=lambda: site.states()["ads-1850.example"] == "done")
    [(large,)] = site.postgres.run(
        "SELECT finished_at - asked_at FROM fetches WHERE domain = 'ads-1850.example'"
    )

    print(
        f"\n{per_hour:,} an hour, after a list: a look-up of 19 pages takes {large / MINUTE:.1f}"
        f" minutes; the next look-up waits {waits[0].total_seconds():.0f} s for its first page,"
        f" and the fifth {waits[-1].total_seconds():.0f} s"
    )
    assert site.billing.state()["refused"] == 0
    assert waits[0] < MINUTE


@pytest.mark.parametrize("per_hour", [50, 200, 1000])
def test_a_second_list_after_a_list_has_used_the_hour(start, per_hour):
    site, workers = open_site(start, per_hour)
    add_list(site, site.ada, shops(per_hour * 3 // 2))
    workers.run(seconds=600)
    domains = shops(15, name="rival")
    add_list(site, Person(site.site, "ben", operator=False), domains)

    wait = wait_for_first_page(site, workers, domains)

    print(f"\n{per_hour:,} an hour: a second user's list starts after {wait / MINUTE:.1f} minutes")
    assert wait < HOUR


@pytest.mark.parametrize("period", [DAY, HOUR], ids=["daily", "hourly"])
def test_a_rival_that_grows_to_5000_ads_on_the_free_plan(start, period):
    site = start("serpapi", {"previews": 2000}, start=MORNING, per_month=250, per_hour=50)

    told = watch_a_growing_rival(site, period=period)

    checks = site.postgres.run("SELECT pages, state, has_recent_gap FROM fetches ORDER BY id")
    print(f"\n{RIVAL} shows each ad every {period / HOUR:.0f} hours: {site.billed} searches")
    print(f"  pages, state and recent gap of each check: {checks}\n{told}")
    assert site.billing.state()["refused"] == 0
