"""Two people want one domain: neither's limits, rhythm or account stop the other's watch."""

import pytest

from tests.contract.tracking.over_time.billed_rig import DAY, HOUR
from tests.contract.tracking.over_time.shops import Account
from tests.contract.tracking.over_time.test_watches import ASKS_AT_3, SHOP, SMALL, live
from tests.contract.tracking.over_time.year.installation import Person


def colleague(site):
    return Person(site.site, "ben", operator=False)


@pytest.mark.proof
def test_a_slower_list_of_the_same_domain_stops_no_watch_after_an_outage(start):
    site = start(per_month=1000)
    site.ada.post("/lists", name="Shops", domains=SMALL)
    site.postgres.run("UPDATE lists SET refresh_every = interval '7 days'")
    colleague(site).post(f"/domains/{SMALL}/watch")
    site.worker.work()
    site.worker.passes(10 * DAY)

    site.passes(HOUR)

    assert [state for _, state in site.checks(SMALL)] == ["done"] * 2


@pytest.mark.proof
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


@pytest.mark.proof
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


@pytest.mark.proof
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

    assert site.checks(SHOP) == [("full", "done" if is_watched else "partial")]
    spent = "SELECT sum(searches) FROM spending WHERE user_id IS DISTINCT FROM :ada"
    assert site.postgres.run(spent, ada=site.ada.id) == [(3,)]
