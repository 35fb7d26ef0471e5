"""Two people want one domain: neither's limits, rhythm or account stop the other's watch."""

import pytest

from ppcfetch.domains.domain_name import DomainName
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.test_watches import ASKS_AT_3, SHOP, SMALL, live
from tests.contract.over_time.year.installation import Person

pytestmark = pytest.mark.proof


def colleague(site):
    return Person(site.site, "ben", operator=False)


def test_a_slower_list_of_the_same_domain_stops_no_watch_after_an_outage(start):
    site = start(per_month=1000)
    site.ada.post("/lists", name="Shops", domains=SMALL)
    site.postgres.run("UPDATE lists SET refresh_every = interval '7 days'")
    colleague(site).post(f"/domains/{SMALL}/watch")
    site.worker.work()
    site.worker.passes(10 * DAY)

    site.passes(HOUR)

    assert [state for _, state in site.checks(SMALL)] == ["done"] * 2


@pytest.mark.soak
def test_a_weekly_list_is_on_time_although_a_daily_watcher_s_share_is_too_small(start):
    site = start(per_month=30, per_hour=3000)
    site.ada.post("/lists", name="Shops", domains=SMALL)
    site.postgres.run("UPDATE lists SET refresh_every = interval '7 days'")
    site.worker.work()
    ben = colleague(site)
    for number in range(7, 70):
        ben.post(f"/domains/ads-{number}.example/watch")

    site.passes(10 * DAY, step=DAY)

    assert len(site.checks(SMALL)) == 2


def test_a_check_that_waits_for_an_allowance_before_its_first_page_stops_no_watch(start):
    site = start("serpapi", {"pages_per_day": 4}, per_month=1000, per_hour=3000)
    colleague(site).post("/lists", name="Shops", domains=f"ads-450.example {SMALL}")
    site.postgres.run(
        "UPDATE jobs SET due_at = now() + interval '1 minute' WHERE subject = :last", last=SMALL
    )
    site.passes(HOUR)
    assert site.states()[SMALL] == "active"

    site.ada.post(f"/domains/{SMALL}/watch")
    site.passes(7 * HOUR, step=7 * HOUR)

    assert site.checks(SMALL)[-1] == ("full", "done")


@pytest.mark.parametrize("leave", ["UPDATE users SET disabled_at = now()", "DELETE FROM users"])
@pytest.mark.parametrize("is_watched", [True, False])
def test_the_rest_that_a_former_user_agreed_to_is_read_only_for_a_watcher(start, leave, is_watched):
    site = start("serpapi", ASKS_AT_3, per_month=1000, per_hour=3000)
    site.shops[SHOP], ben = [Account(850, 50)], colleague(site)
    site.press(SHOP, ben)
    site.worker.work()
    site.press(SHOP, ben)
    for person in (ben, site.ada) if is_watched else (ben,):
        site.agree(person, f"/domains/{SHOP}")

    site.postgres.run(f"{leave} WHERE id = :ben", ben=ben.id)
    live(site)

    assert site.checks(SHOP)[0] == ("full", "done" if is_watched else "partial")
    spent = "SELECT sum(searches) FROM spending WHERE user_id IS DISTINCT FROM :ada"
    assert site.postgres.run(spent, ada=site.ada.id) == [(3,)]


def wait_at_the_monthly_allowance(site, person):
    """Press "Read all" a day and a half after a look-up; return the ID of the waiting check."""
    site.press(SHOP, person)
    site.worker.work()
    site.passes(36 * HOUR, step=36 * HOUR)
    site.press(SHOP, person)
    site.worker.work()
    assert "Waiting for an allowance." in person.get(f"/domains/{SHOP}").text
    return active_checks(site)


def active_checks(site):
    return site.postgres.run("SELECT id FROM fetches WHERE state = 'active'")


@pytest.mark.soak
@pytest.mark.parametrize("was_checked", [False, True])
def test_a_watch_spares_a_waiting_read_all_for_a_day_after_its_last_page(start, was_checked):
    site = start("serpapi", ASKS_AT_3, per_month=60, per_hour=3000)
    ben = colleague(site)
    if was_checked:
        site.shops[SHOP] = [Account(50, 50)]
        site.look_up(SHOP)
        site.postgres.run("UPDATE domains SET walked_at = walked_at - interval '40 days'")
        site.passes(2 * DAY, step=2 * DAY)
    site.shops[SHOP] = [Account(9000, 50)]
    waiting = wait_at_the_monthly_allowance(site, ben)
    site.watch([SHOP])

    site.passes(28 * HOUR, step=7 * HOUR)
    assert active_checks(site) == waiting

    site.passes(12 * DAY, step=DAY)
    assert active_checks(site) != waiting, "the watcher is not starved"


def test_unwatching_or_removing_says_first_that_paid_pages_are_at_stake(start):
    site = start("serpapi", ASKS_AT_3, per_month=60, per_hour=3000)
    site.shops[SHOP] = [Account(9000, 50)]
    waiting = wait_at_the_monthly_allowance(site, site.ada)
    site.watch([SHOP])
    list_id = site.site.services.lists.create(site.ada.id, "Shops", [DomainName(SHOP)])

    for path in (f"/domains/{SHOP}/unwatch", f"/lists/{list_id}/remove"):
        assert "have to be paid for again" in site.ada.post(path, domains=SHOP).text
    assert "the next one pays for its pages again" in site.ada.get(f"/lists/{list_id}").text

    assert active_checks(site) == waiting
    assert site.ada.post(f"/domains/{SHOP}/unwatch", accept_losses="yes").status_code == 303
    assert site.postgres.run("SELECT FROM watches") == []
