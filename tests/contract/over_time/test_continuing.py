"""A cancelled check continues where it stopped, but only if a person asks for that."""

import pytest

from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.slow_provider import Workers
from tests.contract.over_time.stopping import (
    MINUTE,
    SHOP,
    call_api,
    create_list,
    look_up_until_page,
    pause,
    read_until_page,
)
from tests.contract.over_time.test_spending import commands_for
from tests.contract.over_time.year.installation import Person

pytestmark = pytest.mark.proof

PAGES = 7
"""The page that a stop discards is requested again, but SerpApi serves it free from its cache."""


def stop_during_page(site, page):
    workers = look_up_until_page(site, ads=650, page=page)
    site.ada.post(f"/domains/{SHOP}/stop")
    pause(site, workers, MINUTE)
    return workers


def states(site):
    return [state for _kind, state in site.checks(SHOP)]


def test_read_all_pays_only_for_the_pages_that_are_missing(start):
    site = start()
    workers = stop_during_page(site, 6)
    [check] = site.ada.get(f"/api/v1/domains/{SHOP}/checks").json["checks"]
    assert check["state"] == "cancelled"
    assert "The rest costs about 2 searches" in site.page(SHOP)

    site.press(SHOP)
    workers.run()

    assert (states(site), site.billed) == (["done"], PAGES)
    assert site.postgres.run("SELECT ads FROM domains") == [(650,)]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("page", "delay", "expected"),
    [
        (1, MINUTE, ["cancelled", "done"]),
        (2, 50 * MINUTE, ["done"]),
        (5, 2 * HOUR, ["cancelled", "done"]),
        (6, 23 * HOUR, ["done"]),
        (6, 25 * HOUR, ["cancelled", "done"]),
    ],
)
def test_a_check_starts_again_unless_its_cursor_is_worth_trying(start, page, delay, expected):
    site = start()
    workers = stop_during_page(site, page)
    pause(site, workers, delay)

    site.press(SHOP)
    workers.run()

    assert states(site) == expected


@pytest.mark.soak
def test_a_check_whose_cursor_has_expired_still_finds_all_ads(start):
    site = start()
    workers = stop_during_page(site, 6)
    site.postgres.run("""UPDATE jobs SET checkpoint = checkpoint || '{"cursor": "expired"}'""")

    shown = site.press(SHOP)
    workers.run()

    assert site.postgres.run("SELECT state, found FROM fetches") == [("done", 650)]
    assert site.billed - 6 <= shown


@pytest.mark.soak
def test_a_watch_waits_as_after_any_cancellation_and_then_starts_its_own_check(start):
    site = start()
    site.watch([SHOP])
    stop_during_page(site, 6)

    site.passes(22 * HOUR, step=11 * HOUR)
    assert (states(site), site.billed) == (["cancelled"], 6)

    site.passes(4 * HOUR, step=4 * HOUR)
    assert states(site) == ["cancelled", "done"]


def test_a_visit_continues_nothing(start):
    site = start()
    stop_during_page(site, 3)

    assert "data-refresh" not in site.page(SHOP)
    site.ada.post(f"/domains/{SHOP}/refresh", visit="yes", read_all="yes")

    assert states(site) == ["cancelled"]


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (("import", "-"), ["cancelled", "active"]),
        (("fetch", SHOP), ["cancelled", "active"]),
        (("fetch", SHOP, "--read-all"), ["active"]),
    ],
)
def test_a_command_continues_only_with_read_all(start, product, arguments, expected):
    site = start()
    stop_during_page(site, 3)

    assert commands_for(site, product).run(*arguments, content=SHOP.encode()).exit_code == 0

    assert states(site) == expected


def test_a_program_gets_a_new_check(start):
    site = start()
    stop_during_page(site, 3)

    call_api(site.ada, "POST", f"/domains/{SHOP}/checks")

    assert states(site) == ["cancelled", "active"]


@pytest.mark.parametrize("how", ["stop", "stop for everyone", "cancel the rest", "delete"])
def test_those_who_had_requested_it_do_not_inherit_it_from_whoever_continues_it(start, how):
    site = start()
    ben, workers = Person(site.site, "ben", operator=True), Workers(site)
    site.shops[SHOP] = [Account(650, running=50)]
    if how.startswith("stop"):
        site.press(SHOP)
    else:
        address = create_list(site, site.ada, [SHOP])
    read_until_page(site, workers, 3)
    [(check_id,)] = site.postgres.run("SELECT id FROM fetches")
    if how.startswith("stop"):
        person = site.ada if how == "stop" else ben
        person.post(f"/domains/{SHOP}/stop", end=check_id)
    else:
        site.ada.post(f"{address}/{how.split()[0]}")

    site.press(SHOP, ben)
    read_until_page(site, workers, 2)
    ben.post(f"/domains/{SHOP}/stop")
    workers.run()
    assert (states(site), site.billed) == (["cancelled"], 5)

    site.press(SHOP, ben)
    workers.run()
    assert (states(site), site.billed) == (["done"], PAGES)
    assert len(site.postgres.run("SELECT FROM spending WHERE user_id = :id", id=site.ada.id)) == 3


@pytest.mark.soak
def test_the_price_of_starting_again_counts_the_ads_that_were_found(start):
    site = start("serpapi", {"ask_above_pages": 12})
    site.shops[SHOP] = [Account(1750, running=50)]
    site.look_up(SHOP)
    workers = Workers(site)
    site.press(SHOP)
    read_until_page(site, workers, 5)
    site.ada.post(f"/domains/{SHOP}/stop")

    pause(site, workers, 2 * DAY)

    assert "costs about 17 searches" in site.page(SHOP)
