"""How many searches a provider bills for each search that is needed, in awkward situations.

A search is *needed* if an uninterrupted check would send it for a result that somebody wants.
"""

import pytest

from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.conftest import product as product  # noqa: PLC0414 - a fixture
from tests.contract.over_time.conftest import start as start  # noqa: PLC0414 - a fixture
from tests.contract.over_time.finishing import (
    MOVING_ADS,
    SHOP_PAGES,
    cut_after_first_page,
    finished,
    leave_a_gap,
    look_up_large_domains,
    open_site,
    shops,
    stored_ads,
)
from tests.contract.over_time.moving_shop import RIVAL, use_searches
from tests.contract.over_time.shops import Account
from tests.contract.over_time.slow_provider import Workers
from tests.contract.over_time.steady_shop import MORNING
from tests.contract.over_time.stopping import (
    MINUTE,
    SHOP,
    call_api,
    create_list,
    delete_list_while_adding,
    pause,
    read_until_page,
)
from tests.contract.over_time.test_spending import commands_for
from tests.contract.over_time.year.installation import Person

MAX_RATIO = 1.1
"""The most searches that may be billed for each one needed, if no ads move."""


def report(case, billed, needed):
    """Print a case's result, and return the searches billed for each search needed."""
    ratio = billed / needed
    print(f"\n{case}: {billed} searches billed, {needed} needed, {ratio:.2f} for each")
    return ratio


@pytest.mark.parametrize("per_hour", [50, 250])
@pytest.mark.parametrize("address", ["/lists", "/watch/checks"], ids=["a list", "look-ups"])
def test_ten_shops_with_41_searches_left(start, address, per_hour):
    renews_on = (MORNING + 9 * DAY).date()
    site = open_site(start, left=41, per_hour=per_hour, renews_on=renews_on)
    workers, domains = Workers(site), shops(10)
    site.ada.post(address, name="Rivals", domains="\n".join(domains))

    workers.run(seconds=120)
    site.passes(2 * HOUR)
    finished_in_time = len(finished(site))
    site.passes(10 * DAY, step=10 * DAY)
    site.passes(2 * HOUR)

    print(f"\n{finished_in_time} shops are finished before the plan renews")
    ratio = report(f"ten shops by {address}, {per_hour} an hour", site.billed, 10 * SHOP_PAGES)
    assert finished_in_time >= 5
    assert len(finished(site)) == len(domains)
    assert ratio <= MAX_RATIO


def test_a_check_for_missing_ads_with_room_for_five_searches(start):
    site = open_site(start)
    leave_a_gap(site)
    use_searches(site, 40)
    billed = site.billed

    site.press(RIVAL)
    site.passes(2 * HOUR)

    ratio = report("a check for missing ads", site.billed - billed, SHOP_PAGES + 1)
    assert stored_ads(site) == MOVING_ADS
    assert ratio <= MAX_RATIO


def test_moving_ads_whose_check_is_cut_after_its_first_page(start):
    site = open_site(start)

    cut_after_first_page(site)

    report("a first check of moving ads, cut after one page", site.billed, SHOP_PAGES)
    assert stored_ads(site) == MOVING_ADS


def test_a_small_look_up_after_five_large_ones(start):
    site = open_site(start)
    look_up_large_domains(site)

    site.look_up("ads-7.example")
    assert finished(site) == ["ads-7.example"]
    site.passes(4 * HOUR)

    pages = site.postgres.run("SELECT ceil(ads / 100.0) FROM domains")
    needed = int(sum(count for (count,) in pages))
    assert report("a small look-up after five large ones", site.billed, needed) <= MAX_RATIO
    assert "active" not in site.states().values()


@pytest.mark.parametrize("how", ["stop", "stop for everyone", "cancel the rest"])
def test_a_check_that_is_stopped_during_page_17_of_19(start, how):
    site = start(per_month=1000, per_hour=250)
    site.shops[SHOP] = [Account(1850, running=50)]
    workers, operator = Workers(site), Person(site.site, "ben", operator=True)
    if how == "cancel the rest":
        address = create_list(site, site.ada, [SHOP])
    else:
        site.press(SHOP)
    read_until_page(site, workers, 17)

    if how == "stop":
        site.ada.post(f"/domains/{SHOP}/stop")
    elif how == "stop for everyone":
        [(check_id,)] = site.postgres.run("SELECT id FROM fetches")
        operator.post(f"/domains/{SHOP}/stop", end=check_id)
    else:
        site.ada.post(f"{address}/cancel")
    pause(site, workers, MINUTE)
    assert site.states() == {SHOP: "cancelled"}
    site.press(SHOP)
    workers.run()

    assert site.states() == {SHOP: "done"}
    assert report(f"{how} during page 17, and read all", site.billed, 19) <= MAX_RATIO


def test_a_weekly_list_that_is_unwatched(start):
    site = start()
    address = create_list(site, site.ada, ["ads-7.example"])
    site.ada.post(f"{address}/change", refresh="weekly")
    site.worker.work()

    call_api(site.ada, "PATCH", address, watch=False)
    site.passes(28 * DAY, step=7 * DAY)

    assert report("a weekly list, unwatched for four weeks", site.billed, 1) <= MAX_RATIO


def test_a_list_that_is_deleted_while_40_rivals_are_added(start):
    site = start()

    delete_list_while_adding(site, [f"ads-{ads}.example" for ads in range(100, 140)])
    site.passes(4 * HOUR)

    assert report("a list of one, deleted while it gains 40 rivals", site.billed, 1) <= MAX_RATIO


def test_an_import_of_300_unknown_domains_with_940_searches_left(start, product):
    site = start(per_month=1000, left=940)
    site.look_up("ads-7.example")
    billed = site.billed
    content = "".join(f"shop{number}.example\n" for number in range(300)).encode()

    result = commands_for(site, product).run("import", "-", content=content)
    site.passes(HOUR)

    print(f"\nan import of 300 unknown domains: {site.billed - billed} searches billed")
    assert "add --yes" in str(result.exception)
    assert site.billed == billed
