"""An assistant learns the API's figures with their limits, and can spend only a little."""

import re
from datetime import date
from random import Random

import pytest

from ppcfetch.days import archive_day
from tests.contract.over_time import stopping
from tests.contract.over_time.billed_rig import DAY
from tests.contract.over_time.steady_shop import SHOP, SteadyShop
from tests.contract.over_time.test_known_days import FAULTS, Rival, keep_client_checked
from tests.contract.over_time.test_partial_readers import (
    MOSTLY_RUNNING,
    PAGE,
    Readers,
    broke_off_twice,
    held_up,
    stopped_at_its_ceiling,
)
from tests.contract.over_time.year.installation import Person
from tests.support.assistant import Assistant
from tests.support.tiers import sample

pytestmark = pytest.mark.proof


def assistant_of(site, person=None):
    return Assistant(site.site, (person or site.ada).key)


def written(day):
    return f"{date.fromisoformat(str(day)):%-d %b %Y}".replace("Sep", "Sept")


def count(ads, is_minimum):
    return f"at least {ads:,}" if is_minimum else f"{ads:,}"


def about_shop(answer):
    return re.search(rf"(?m)^- {SHOP}.*(\n  .*)*", answer)[0]


def assert_same_as_the_api(readers, first_day):
    assistant, today = assistant_of(readers.site), archive_day(readers.site.now)
    list_id, period = (
        int(readers.list.rpartition("/")[2]),
        {"from": str(first_day), "to": str(today)},
    )
    domain = readers.json(PAGE)
    rows = readers.json(f"{readers.list}?from={first_day}&to={today}")["rows"]
    [row] = [row for row in rows if row["domain"] == SHOP]
    news = readers.json(f"/news?since={first_day}")["domains"]
    overview = assistant.ask("get_domain", domain=SHOP)
    table = about_shop(assistant.ask("get_list", list_id=list_id, **period))
    shop_news = assistant.ask("get_news", since=str(first_day), domain=SHOP)

    running = count(domain["running_ads"], domain["is_running_ads_minimum"])
    assert re.search(rf"(?:,|runs?|ran) {running} Google ads", overview)
    is_minimum = domain["partial_reason"] not in {None, "interrupted"}
    all_ads = count(domain["ads"], is_minimum)
    assert f"{SHOP}: {all_ads} ads." in assistant.ask("list_ads", domain=SHOP, shown="all").lower()
    assert f"Domain {SHOP}: {all_ads} ads" in assistant.ask("search", query="oak")

    for payer in re.findall(r"(?m)^- «.*: (.* running ads?)\.$", overview):
        assert payer.startswith("at least") or not domain["is_running_ads_minimum"]

    counts = re.search(r"Running ads: (.*)", table)[1]
    start = "unknown"
    if row["running_ads_at_start"] is not None:
        start = count(row["running_ads_at_start"], row["is_start_minimum"])
    assert re.search(rf"(?:^|, ){start} on {written(first_day - DAY)}", counts)
    if row["running_ads_at_end"] is not None:
        end = count(row["running_ads_at_end"], row["is_end_minimum"])
        assert re.search(rf"(?:^|, ){end} on {written(row['known_until'] or today)}", counts)
    if row["known_until"] != str(today):
        assert re.search(rf"(?:unknown|{running}) on {written(today)}", counts)

    assert ("Changes: unknown" in table) == (row["changes"] is None)
    assert all(change in table for change in (row["changes"] or [])[:5])
    assert ("Main offers: unknown" in table) == (row["main_offers"] is None)
    assert (row["main_offers"] or "") in table
    known = "its news is unknown"
    if domain["known_until"]:
        known = f"known until {written(domain['known_until'])}"
    assert all(known in answer for answer in (overview, table, shop_news))
    sentences = [text for entry in news if entry["domain"] == SHOP for text in entry["sentences"]]
    if any("may be missing" in sentence for sentence in sentences):
        assert all("may be missing, because" in text for text in (overview, table, shop_news))
    events = [sentence for sentence in sentences if "may be missing" not in sentence]
    assert len(events) == shop_news.count("\n- ")


@pytest.mark.parametrize("seed", range(sample(1, soak=20)))
def test_the_tools_give_the_figures_and_minimums_of_the_api(start, seed):
    random, rival = Random(seed), Rival.start(start)
    monday = rival.today + DAY
    for fault in random.sample(list(FAULTS), len(FAULTS)):
        rival.price -= random.choice([0, 30])
        rival.launch(random.choice([0, 8]))
        rival.passes(random.choice([1, 2, 4]) * DAY)
        rival.check(fault)
        keep_client_checked(rival)

        assert_same_as_the_api(rival.readers, monday)


@pytest.mark.ci_cases("stopped_at_its_ceiling-3")
@pytest.mark.parametrize(
    ("produce", "ceiling"), [(stopped_at_its_ceiling, 3), (broke_off_twice, 1000), (held_up, 1000)]
)
def test_the_tools_say_that_a_partial_domain_has_at_least_so_many_ads(start, produce, ceiling):
    readers = Readers(start, produce, MOSTLY_RUNNING, ceiling=ceiling)

    assert readers.json(PAGE)["is_running_ads_minimum"]
    assert_same_as_the_api(readers, archive_day(readers.site.now) - 3 * DAY)


def test_the_days_before_a_first_check_are_not_called_quiet(start):
    readers = Rival.start(start).readers
    assistant, today = assistant_of(readers.site), archive_day(readers.site.now)
    list_id = int(readers.list.rpartition("/")[2])
    warning = "Earlier news may be missing"

    news = assistant.ask("get_news")
    table = assistant.ask("get_list", list_id=list_id, **{"from": str(today - 5 * DAY)})

    assert "they have no news" not in news
    assert warning in about_shop(news)
    assert warning in about_shop(table)
    assert warning in assistant.ask("get_domain", domain=SHOP)

    readers.checker.passes(2 * DAY)

    assert warning not in assistant.ask("get_news", since=str(today + DAY))


@pytest.mark.soak
def test_a_new_list_names_its_first_check_and_merged_new_ads_name_all_their_days(start):
    readers = Readers(start, lambda checker: checker.check(), SteadyShop(5, 1))
    assistant, today = assistant_of(readers.site), archive_day(readers.site.now)
    period = {"from": str(today - 14 * DAY), "to": str(today - 7 * DAY)}

    table = assistant.ask("get_list", list_id=int(readers.list.rpartition("/")[2]), **period)
    news = assistant.ask("get_news", since=period["from"], domain=SHOP)

    assert f"first complete check was on {written(today)}. Earlier news may be" in about_shop(table)
    assert re.search(rf"- {written(period['from'])} to .*: «\d+ new ads", news)


@pytest.fixture
def billed(start):
    """Return a site with a provider, whose rate limits count."""
    site = start(per_month=1_000, per_hour=1_000)
    for limiter in site.site.app.extensions["limiter"]:
        limiter.enabled = True
        limiter.reset()
    return site


def test_a_loop_starts_only_five_billed_checks_for_each_user(billed):
    assistants = [assistant_of(billed), Assistant.of(billed.site, billed.ada, may_request=True)]

    for size in range(1, 6):
        domain, assistant = f"ads-{size}.example", assistants[size % 2]
        started = assistant.ask("request_check", domain=domain)
        assert "one search for every 100 ads, at most 20" in started
        # Asking again, while the check runs and after it, uses up none of the five.
        assert "already requested" in assistant.ask("request_check", domain=domain)
        billed.worker.work()
        assert "up to date" in assistant.ask("request_check", domain=domain)
    refusal = assistants[0].refusal("request_check", domain="ads-6.example")

    assert "5 a day" in refusal
    assert "http://localhost/domains/ads-6.example" in refusal
    assert len(billed.states()) == 5
    billed.look_up("ads-6.example")
    assert billed.states()["ads-6.example"] == "done"
    bob = Person(billed.site, "bob", operator=False)
    assert "is requested" in assistant_of(billed, bob).ask("request_check", domain="ads-7.example")


@pytest.mark.soak
def test_a_request_beyond_the_running_checks_uses_up_none_of_the_five(billed):
    assistant, at_once = assistant_of(billed), billed.site.config.check_limits.at_once
    for size in range(at_once):
        billed.ada.post(f"/domains/ads-{size + 10}.example/refresh")

    for _attempt in range(6):
        assert "checks running" in assistant.refusal("request_check", domain="ads-1.example")
    billed.worker.work()

    assert "is requested" in assistant.ask("request_check", domain="ads-1.example")


def test_an_assistant_does_not_pay_again_for_a_check_that_its_user_has_stopped(billed):
    workers = stopping.look_up_until_page(billed, ads=1_500, page=8)
    billed.ada.post(f"/domains/{stopping.SHOP}/stop")
    stopping.pause(billed, workers, DAY / 1_440)

    answer = assistant_of(billed).ask("request_check", domain=stopping.SHOP)

    assert "Only the user can choose “Read all”" in answer
    assert [check.state for check in billed.checks(stopping.SHOP)] == ["cancelled"]


def test_an_assistant_neither_continues_nor_starts_a_large_check(start):
    readers = Readers(start, lambda _checker: None, SteadyShop(700, 0), ceiling=3)
    site, assistant = readers.site, assistant_of(readers.site)
    billed_before = site.billed

    assistant.ask("request_check", domain=SHOP)
    site.worker.work()
    stopped = assistant.ask("request_check", domain=SHOP)
    site.worker.work()

    assert "Only the user can choose “Read all”" in stopped
    assert re.search(r"about \d+ searches, at most \d+", stopped)
    assert site.billed - billed_before == 3

    readers.checker.retry()
    readers.checker.passes(2 * DAY)
    checks_before = site.checks(SHOP)
    refusal = assistant.refusal("request_check", domain=SHOP)

    assert re.search(r"costs about \d+ searches, at most \d+. The user can agree at", refusal)
    assert site.checks(SHOP) == checks_before
