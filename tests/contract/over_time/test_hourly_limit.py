"""At a provider, searches go at once while the hour has room, and never beyond its limit."""

import re
from datetime import timedelta
from random import Random

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import format_moment
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.explain import explain_job
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.throttling import is_pool_throttled
from ppcfetch.pool import Pool
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.finishing import earliest_search, words_of
from tests.contract.over_time.moving_shop import (
    RIVAL,
    MovingShop,
    running_ads,
    use_searches,
    watch_a_growing_rival,
)
from tests.contract.over_time.slow_provider import THREADS_PER_POOL, Workers
from tests.contract.over_time.steady_shop import COUNT, MORNING
from tests.contract.over_time.year.installation import Person
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

MINUTE = timedelta(minutes=1)
FREE_PLAN = {"per_month": 250, "per_hour": 50}
HALF_READ = "SELECT domain FROM fetches WHERE state = 'active' AND pages > 0"


def add_list(person, sizes):
    domains = "\n".join(f"ads-{ads}.example" for ads in sizes)
    return person.post("/lists", name=f"Rivals {sizes[0]}", domains=domains).location


def test_a_list_stops_at_four_fifths_and_the_last_searches_are_for_first_pages(start):
    site = start(per_month=250, per_hour=20)
    add_list(site.ada, range(1, 21))
    site.worker.work()
    assert site.billed == 16

    site.look_up("ads-950.example")
    assert site.billed == 18

    for ads in (31, 32, 33):
        site.look_up(f"ads-{ads}.example")
    assert [site.states()[f"ads-{ads}.example"] for ads in (31, 32, 33)] == [
        "done",
        "done",
        "active",
    ]

    site.passes(2 * HOUR)
    assert set(site.states().values()) == {"done"}
    assert site.billing.state()["refused"] == 0


@pytest.mark.soak
def test_the_end_of_the_hour_interrupts_only_one_check_of_each_user(start):
    site = start(**FREE_PLAN)
    workers = Workers(site)
    add_list(site.ada, range(601, 607))
    add_list(Person(site.site, "ben", operator=False), range(811, 817))

    workers.run(seconds=120)

    assert site.billed == 40
    interrupted = [row.domain[:6] for row in site.postgres.run(HALF_READ)]
    assert 0 < len(interrupted) == len(set(interrupted))


@pytest.mark.soak
def test_a_check_that_waits_for_a_thread_keeps_later_checks_from_starting(start):
    site = start(per_month=1000, per_hour=200)
    workers = Workers(site)
    use_searches(site, 58)
    domains = "\n".join(f"ads-{ads}.example" for ads in range(401, 441))
    site.ada.post("/lists", name="Rivals", domains=domains, max_searches=1000)

    workers.run(seconds=180)

    assert (site.billed, len(site.postgres.run(HALF_READ))) == (102, 1)


@pytest.mark.soak
def test_look_ups_of_a_whole_list_leave_first_pages_to_others(start):
    site = start(**FREE_PLAN)
    workers = Workers(site)
    site.postgres.run("INSERT INTO workers VALUES ('interactive.1', 'p', 'infinity')")
    use_searches(site, 40)
    sizes = range(301, 313)
    add_list(site.ada, sizes)
    workers.run(seconds=10)

    for ads in sizes:
        site.ada.post(f"/domains/ads-{ads}.example/refresh")
    workers.run(seconds=60)
    assert site.billed == 5
    assert "This site may use 50 searches an hour" in site.page("ads-312.example")

    Person(site.site, "ben", operator=False).post("/domains/ads-7.example/refresh")
    workers.run(seconds=10)
    assert site.states()["ads-7.example"] == "done"


@pytest.mark.soak
@pytest.mark.parametrize("rate", [None, 2])
def test_checks_run_side_by_side_and_keep_their_threads_between_searches(start, rate):
    site = start("serpapi", {"archive_requests_per_second": rate}, per_month=5000, per_hour=1000)
    workers = Workers(site)
    add_list(site.ada, range(601, 607))
    begun_checks = "SELECT state FROM jobs WHERE pages > 0 AND state IN ('queued', 'running')"
    snapshots = []

    workers.run(until=lambda: snapshots.append(site.postgres.run(begun_checks)))

    assert max(map(len, snapshots)) == THREADS_PER_POOL
    assert {job.state for jobs in snapshots for job in jobs} == {"running"}


@pytest.mark.soak
def test_an_operator_s_lower_rate_holds(start):
    site = start("serpapi", {"archive_requests_per_second": 0.1}, **FREE_PLAN)
    workers = Workers(site)
    add_list(site.ada, range(1, 7))

    workers.run()

    assert workers.sent_at[-1] - workers.sent_at[0] > timedelta(seconds=45)


def test_a_look_up_that_needs_more_searches_than_are_left_waits_for_all_of_them(start):
    site = start(**FREE_PLAN)
    use_searches(site, 49)

    site.look_up("ads-0.example")  # An empty first page is requested twice.
    site.passes(HOUR / 2)
    assert (site.billed, site.states()) == (1, {"ads-0.example": "active"})
    assert re.search("Trying again in (29|3[0-9])", site.page("ads-0.example"))

    site.passes(HOUR)
    assert site.states() == {"ads-0.example": "done"}


def test_a_wait_for_the_next_hour_is_explained_and_needs_nobody(start):
    site = start(**FREE_PLAN)
    site.postgres.run("INSERT INTO workers VALUES ('bulk.1', 'p', 'infinity')")
    use_searches(site, 32)
    address = add_list(site.ada, range(401, 414))
    site.worker.work()
    site.worker.passes(20 * MINUTE)
    site.worker.work()
    [(domain,)] = site.postgres.run(HALF_READ)
    worker, inspector = site.worker, RedisInspector(site.worker.redis.general, Keys())

    list_page = words_of(site.ada.get(address).text)
    why = explain_job(worker.engine, inspector, worker.settings, DomainName(domain)).why

    assert "This site may use 50 searches an hour" in list_page
    assert "The checks continue whenever the hour has room. You may close" in list_page
    # No page names a time, because a user who asks for one of the checks gets a search at once.
    assert "waits until the hour has room. This site may use" in site.page(domain)
    assert "it waits for the provider's limit of 50 searches an hour" in why
    assert is_pool_throttled(worker.engine, inspector, Pool.BULK)
    assert (site.alarms(), site.late()) == ({}, "")
    assert "Checks are running as usual." in site.ada.get("/status").text

    use_searches(site, 10)
    earliest = earliest_search(site, site.page(domain))
    why = explain_job(worker.engine, inspector, worker.settings, DomainName(domain)).why
    assert 35 * MINUTE < earliest - site.now < 41 * MINUTE
    assert earliest_search(site, site.ada.get(address).text) <= earliest
    assert why[0].endswith(f"an hour, at least until {format_moment(earliest)}")


def test_an_ad_s_details_leave_the_last_searches_to_first_pages_and_say_how_long_they_wait(start):
    site = start(**FREE_PLAN)
    site.look_up("ads-7.example")
    use_searches(site, 44)
    [ad] = site.postgres.run("SELECT advertiser_id, creative_id FROM ads LIMIT 1")
    address = f"/ads/{ad.advertiser_id}/{ad.creative_id}"

    site.ada.post(f"{address}/details")
    site.worker.work()

    assert site.billed == 1
    assert earliest_search(site, site.ada.get(address).text) > site.now + 55 * MINUTE


def test_a_search_by_name_says_that_it_waits_for_the_hour(start):
    site = start("searchapi", **FREE_PLAN)
    use_searches(site, 45)
    beside_button = site.ada.get("/search?q=wren").text

    site.site.services.suggestions.request("wren", site.ada.id, pages_per_day=None)
    site.worker.work()

    page = site.ada.get("/search?q=wren").text
    assert "The search waits until the hour has room." in page
    assert earliest_search(site, page) == earliest_search(site, beside_button) > site.now


def test_an_operator_s_rate_below_the_hourly_limit_keeps_its_estimate(start):
    settings = {"archive_requests_per_second": 0.002, "ask_above_pages": 100}
    site = start("serpapi", settings, **FREE_PLAN)
    site.postgres.run("INSERT INTO workers VALUES ('interactive.1', 'p', 'infinity')")

    site.look_up("ads-5005.example")

    assert "Done in about" in site.page("ads-5005.example")


@pytest.mark.soak
def test_a_check_that_waited_ends_without_the_top_if_its_payer_s_allowance_is_used(start):
    site = start("serpapi", {"pages_per_day": 5}, start=MORNING, **FREE_PLAN)
    MovingShop(site, running_ads(range(490)), period=2 * DAY)
    use_searches(site, 43)

    site.look_up(RIVAL)
    site.passes(2 * HOUR)

    assert (site.states(), site.billed) == ({RIVAL: "done"}, 5)


@pytest.mark.soak
def test_watches_are_scheduled_while_the_hour_is_used_up(start):
    site = start(**FREE_PLAN)
    site.look_up("ads-7.example")
    site.watch(["ads-7.example"])
    site.worker.passes(2 * DAY)
    use_searches(site, 50)

    site.schedule()

    assert [state for _kind, state in site.checks("ads-7.example")] == ["done", "active"]


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(sample(3, soak=30)))
def test_no_hour_exceeds_the_limit_despite_crashes_and_an_emptied_redis(start, seed):
    random = Random(seed)
    limit = random.choice([7, 10, 15])
    proxies = "http://127.0.0.1:2,http://127.0.0.1:3"
    settings = {"proxies": proxies, "pages_per_day": 1000, "ask_above_pages": 50}
    site = start(random.choice(["serpapi", "searchapi"]), settings, per_month=1000, per_hour=limit)
    workers = Workers(site)
    workers.crashes = lambda: random.random() < 0.05
    people = [site.ada, *(Person(site.site, name, operator=False) for name in ("ben", "cy"))]
    sizes = iter([*random.sample(range(1, 350), 12), 0][::-1])

    for person in people:
        add_list(person, [next(sizes), next(sizes)]) if seed % 2 else None
    for ads in sizes:
        random.choice(people).post(f"/domains/ads-{ads}.example/refresh")
        if random.random() < 0.5:
            workers.run(seconds=random.choice([1, 5, 20]))
            site.worker.redis.general.flushall()
            site.worker.passes(random.choice([0, 0, 10, 59]) * MINUTE)
    while "active" in site.states().values():
        workers.run(seconds=20)
        site.worker.passes(random.choice([15, 30, 60]) * MINUTE)

    times = workers.sent_at
    assert len(times) > limit
    assert all(
        later - earlier >= HOUR for earlier, later in zip(times, times[limit:], strict=False)
    )
    assert site.billing.state()["refused"] == 0
    assert set(site.states().values()) == {"done"}


@pytest.mark.soak
@pytest.mark.parametrize(
    ("period", "ceiling", "used", "searches", "is_minimum"),
    [
        (DAY / 4, 40, 33, 22, False),
        (DAY / 4, 40, 26, 28, False),
        (1.5 * HOUR, 40, 41, 27, False),
        (1.2 * HOUR, 40, 30, 22, True),
        (DAY / 4, 20, 33, 18, True),
    ],
    ids=[
        "few ads move",
        "all unread ads move",
        "most move early",
        "all move late",
        "the ceiling is too near",
    ],
)
def test_a_check_that_waited_rereads_the_top_only_if_it_can_catch_up(
    start, *, period, ceiling, used, searches, is_minimum
):
    site = start("serpapi", {"ask_above_pages": ceiling}, start=MORNING, **FREE_PLAN)
    MovingShop(site, running_ads(range(1990)), period=period)
    use_searches(site, used)

    site.look_up(RIVAL)
    site.passes(2 * HOUR)

    [count] = site.postgres.run(COUNT, domain=RIVAL)
    assert (site.states(), count.is_minimum) == ({RIVAL: "done"}, is_minimum)
    assert site.billed <= searches
    assert is_minimum or count.running_ads == 1990


def test_a_rival_that_grows_to_5000_ads_has_its_launch_and_its_price_cut_told(start):
    site = start("serpapi", {"previews": 2000}, start=MORNING, **FREE_PLAN)

    told = watch_a_growing_rival(site, days=12, first_pause=10 * HOUR)

    assert site.postgres.run("SELECT has_recent_gap FROM fetches ORDER BY id")[0] == (True,)
    assert "launched 2,300 text ads" in told
    assert "cut a price from $80 to $60" in told
    assert "Outdoor Gear" not in told
