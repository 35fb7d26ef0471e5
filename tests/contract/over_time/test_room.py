"""A provider's last searches go to checks that can finish, and pages say what waits and why."""

import re
from datetime import timedelta

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.explain import explain_job
from ppcfetch.operations.stream_inspector import RedisInspector
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.finishing import (
    MOVING_ADS,
    cut_after_first_page,
    earliest_search,
    finished,
    leave_a_gap,
    look_up_large_domains,
    open_site,
    shops,
    stored_ads,
    words_of,
)
from tests.contract.over_time.moving_shop import RIVAL, use_searches
from tests.contract.over_time.slow_provider import Workers
from tests.contract.over_time.steady_shop import MORNING
from tests.contract.over_time.stopping import create_list

pytestmark = pytest.mark.proof

MINUTE = timedelta(minutes=1)
WILL_WAIT = "Checking will have to wait"
FOLLOWS_LATER = "free this hour; the rest follows later."


def leave_in_plan(site, searches):
    site.billing.charge(site.billing.state()["left"] - searches)
    site.worker.passes(1.1 * HOUR)
    site.read_account(force=True)
    assert site.quota.searches_left == searches


@pytest.mark.soak
def test_the_last_41_searches_of_the_plan_finish_five_shops_of_ten(start):
    site = open_site(start, left=41, per_hour=250)
    workers = Workers(site)
    site.ada.post("/watch/checks", domains=" ".join(shops(10)))

    workers.run(until=lambda: site.billed == 41, seconds=120)
    workers.run(seconds=5)

    assert len(finished(site)) == 5


@pytest.mark.soak
def test_a_check_that_is_cut_after_its_first_page_catches_up_by_the_archive_s_total(start):
    site = open_site(start)

    cut_after_first_page(site)

    assert (site.states(), stored_ads(site)) == ({RIVAL: "done"}, MOVING_ADS)


def test_a_check_for_missing_ads_waits_until_it_can_finish_and_lets_smaller_ones_pass(start):
    site = open_site(start)
    leave_a_gap(site)
    assert "costs about 8 searches" in words_of(site.page(RIVAL))
    assert FOLLOWS_LATER not in site.page(RIVAL)
    use_searches(site, 40)
    site.worker.passes(20 * MINUTE)
    assert f"5 searches are {FOLLOWS_LATER}" in words_of(site.page(RIVAL))
    billed = site.billed

    site.press(RIVAL)
    site.look_up("ads-250.example")

    assert (site.billed - billed, finished(site)) == (3, ["ads-250.example"])
    assert "It needs about 8 searches, and waits until the hour has room." in site.page(RIVAL)
    site.passes(38 * MINUTE)
    assert site.billed - billed == 3
    site.passes(4 * MINUTE)
    assert (site.billed - billed, stored_ads(site)) == (3 + 8, MOVING_ADS)


def test_a_check_that_the_plan_cannot_finish_waits_for_its_renewal(start):
    site = open_site(start, renews_on=(MORNING + 9 * DAY).date())
    leave_a_gap(site)
    leave_in_plan(site, 5)
    assert f"{WILL_WAIT} until the plan has more searches" in site.page(RIVAL)

    site.press(RIVAL)
    site.passes(DAY, step=DAY / 2)

    page = words_of(site.page(RIVAL))
    assert "It needs about 8 searches, and waits until the plan has room." in page
    assert "The plan has 5 searches left. It renews on" in page
    worker, inspector = site.worker, RedisInspector(site.worker.redis.general, Keys())
    why = explain_job(worker.engine, inspector, worker.settings, DomainName(RIVAL)).why
    assert any("the plan has too few searches" in reason for reason in why)
    site.look_up("ads-250.example")
    assert finished(site) == ["ads-250.example"]

    site.passes(10 * DAY, step=10 * DAY)
    assert (site.states()[RIVAL], stored_ads(site)) == ("done", MOVING_ADS)


@pytest.mark.soak
def test_a_small_check_passes_a_long_line_of_larger_ones(start):
    site = open_site(start, per_hour=100)
    domains = [*(f"ads-{ads}.example" for ads in range(101, 111)), "ads-7.example"]
    address = site.ada.post("/lists", name="Rivals", domains="\n".join(domains)).location
    site.worker.work()
    site.worker.passes(31 * DAY)  # Full checks are due, of three searches for each larger domain.
    site.read_account(force=True)
    use_searches(site, 2)
    site.worker.passes(HOUR / 2)
    use_searches(site, 78)
    site.ada.post(f"{address.partition('?')[0]}/check", max_searches=1000)
    site.worker.work()
    assert finished(site) == []

    site.passes(HOUR * 3 / 4)

    assert finished(site) == ["ads-7.example"]


@pytest.mark.soak
def test_a_small_look_up_does_not_wait_behind_its_owner_s_large_ones(start):
    site = open_site(start)
    look_up_large_domains(site)

    site.look_up("ads-7.example")

    assert finished(site) == ["ads-7.example"]


@pytest.mark.ci_cases("False-1")
@pytest.mark.parametrize(("is_for_missing_ads", "searches"), [(False, 1), (True, 0)])
def test_only_the_completing_check_of_a_broken_listing_waits_for_room(
    start, is_for_missing_ads, searches
):
    site = open_site(start)
    domain = "ads-7.example"
    site.look_up(domain)
    site.postgres.run("UPDATE domains SET stays_short = true")
    site.worker.passes(2 * DAY)
    site.read_account(force=True)
    use_searches(site, 47)
    billed = site.billed

    form = {"complete": "yes"} if is_for_missing_ads else {"visit": "yes"}
    site.ada.post(f"/domains/{domain}/refresh", **form)
    site.worker.work()

    assert (len(site.checks(domain)), site.billed - billed) == (2, searches)


def test_the_latest_of_many_look_ups_gets_its_first_page(start):
    site = open_site(start)
    workers = Workers(site)
    use_searches(site, 47)

    for ads in (5001, 5002, 5003, 5004, 7):
        site.ada.post(f"/domains/ads-{ads}.example/refresh")
    workers.run(seconds=10)

    assert (finished(site), site.billed) == (["ads-7.example"], 1)


def test_the_time_on_a_waiting_page_is_true_behind_large_look_ups(start):
    site = open_site(start)
    look_up_large_domains(site)
    site.worker.passes(20 * MINUTE)
    site.look_up("ads-350.example")
    domain = "ads-350.example"

    page = site.page(domain)
    assert "Done " not in page

    site.passes(earliest_search(site, page) - site.now - MINUTE)
    assert finished(site) == []
    site.passes(4 * MINUTE)
    assert finished(site) == [domain]


def test_read_all_names_both_prices_and_the_searches_that_are_free(start):
    site = open_site(start, {"ask_above_pages": 9}, per_month=1000)
    domain = "ads-5005.example"
    site.look_up(domain)
    site.worker.passes(3 * HOUR)

    page = site.page(domain)
    assert "The rest costs about 46 searches, or 55 if the check has to start again" in page
    assert f"40 searches are {FOLLOWS_LATER}" in page
    assert WILL_WAIT not in page

    site.press(domain)
    site.worker.work()
    assert site.billed == 9 + 40


@pytest.mark.ci_cases("41-4")
@pytest.mark.parametrize(("used", "free"), [(10, 30), (30, 11), (41, 4), (44, 1), (45, 0)])
def test_the_searches_that_a_button_calls_free_are_sent_at_once(start, used, free):
    site = open_site(start, {"ask_above_pages": 9}, per_month=1000)
    domain = "ads-5005.example"
    site.look_up(domain)
    site.worker.passes(3 * HOUR)
    use_searches(site, used)

    page = site.page(domain)
    site.press(domain)
    site.worker.work()

    assert site.billed == 9 + free
    assert re.search(f" {free} search.* {FOLLOWS_LATER}" if free else WILL_WAIT, page)


def test_a_list_whose_last_check_waits_in_the_middle_of_a_page_names_no_time_left(start):
    site = open_site(start)
    use_searches(site, 44)
    domains = [f"ads-{ads}.example" for ads in (1, 2, 3, 4, 5, 0)]
    address = create_list(site, site.ada, domains)

    for domain in domains:  # The empty first page of the last domain is requested twice.
        site.look_up(domain)

    page = site.ada.get(address).text
    assert "min left" not in page
    assert "The checks continue whenever the hour has room." in page


@pytest.mark.soak
def test_every_button_says_that_its_check_will_have_to_wait(start):
    site = open_site(start, {"ask_above_pages": 2})
    site.look_up("ads-450.example")  # It stops, and offers "Read all".
    site.watch(["ads-8.example"])
    address = site.ada.post("/lists", name="Rivals", domains="ads-9.example").location
    site.ada.post(f"{address.partition('?')[0]}/cancel")
    pages = ["/domains/ads-7.example", "/domains/ads-450.example", "/", address]
    assert [page for page in pages if WILL_WAIT in site.ada.get(page).text] == []

    use_searches(site, 48)

    assert [page for page in pages if WILL_WAIT in site.ada.get(page).text] == pages
