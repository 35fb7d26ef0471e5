"""With a provider: what is spent, what waits, and what people and operators are told."""

from datetime import timedelta
from functools import partial

import pytest

from ppcfetch.archive.pace import RequestKind
from ppcfetch.archive.postgres.blocks import record_block
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import LeaseLost
from ppcfetch.operations.plan import diagnose_plan
from ppcfetch.pool import Pool
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.settings import Settings
from tests.contract.cli.commands_rig import Commands
from tests.contract.database_rig import ANNA
from tests.contract.over_time.billed_rig import DAY, HOUR, RENEWAL
from tests.contract.over_time.year.installation import Person
from tests.support.archives.emulated import LoneRun
from tests.support.archives.sources import (
    KEY,
    PROVIDERS,
    behave_as_provider,
    set_plan,
    settings_for,
)

pytestmark = pytest.mark.proof

MINUTE = timedelta(minutes=1)
LARGE = "ads-450.example"


def test_a_provider_closes_registration_and_asks_before_long_checks(monkeypatch):
    monkeypatch.setenv("PPCFETCH_SOURCE", "SerpApi")
    unset = Settings()
    monkeypatch.setenv("PPCFETCH_REGISTRATION", "open")
    monkeypatch.setenv("PPCFETCH_ASK_ABOVE_PAGES", "3")

    assert (unset.registration, unset.ask_above_pages) == ("closed", 20)
    assert (Settings().registration, Settings().ask_above_pages) == ("open", 3)


@pytest.mark.soak
@pytest.mark.parametrize("source", PROVIDERS)
def test_a_used_up_plan_holds_checks_in_their_order_until_it_renews(start, source):
    site = start(source, per_month=250, left=2, renews_on=RENEWAL)
    assert "about to run out" in site.alarms()["plan_low"]
    domains = [f"ads-{n}.example" for n in (1, 2, 5, 4, 3)]

    for domain in domains:
        site.look_up(domain)
    site.passes(2 * DAY, step=DAY)

    assert list(site.states().values()) == ["done"] * 2 + ["active"] * 3
    assert (site.billed, site.billing.state()["refused"]) == (2, 0)
    assert "plan are used up" in site.page(domains[-1])
    assert "when the plan renews on 1 Dec 2026" in site.page(domains[-1])
    assert list(site.alarms()) == ["plan_low"]
    assert "is used up" in site.doctor()

    site.passes(29 * DAY, step=29 * DAY)

    ended = site.postgres.run(
        "SELECT domain FROM fetches WHERE state = 'done' ORDER BY finished_at"
    )
    assert ([row.domain for row in ended], site.alarms()) == (domains, {})


@pytest.mark.ci_cases("hourly_limit-searches for this hour-hourly limit-searchapi")
@pytest.mark.parametrize("source", PROVIDERS)
@pytest.mark.parametrize(
    ("fault", "on_page", "in_doctor"),
    [
        ("plan_used_up", "plan are used up", "is used up"),
        ("hourly_limit", "searches for this hour", "hourly limit"),
        ("bad_key", "does not accept our key", "does not accept the key"),
    ],
)
def test_each_refusal_has_its_own_words_and_is_no_block(
    start, source, fault, *, on_page, in_doctor
):
    site = start(source)
    operator = Person(site.site, "olga", operator=True)
    behave_as_provider(site.emulator, fault=fault)
    before = len(site.emulator.requests)

    site.look_up("ads-7.example")
    site.look_up("ads-8.example")

    assert len(site.emulator.requests) == before + 1
    assert on_page in site.page("ads-8.example")
    assert in_doctor in site.doctor()
    assert diagnose_plan(site.quota).advice[1:] in operator.get("/ops").text
    assert "archive_away" not in site.alarms()
    assert site.postgres.run("SELECT * FROM blocks") == []
    assert site.postgres.run("SELECT attempts, needs_permit FROM jobs") == [(0, True)] * 2

    behave_as_provider(site.emulator)
    site.passes(15 * MINUTE)

    assert (set(site.states().values()), site.billed) == ({"done"}, 2)


def test_a_wrong_key_is_an_alarm_until_the_workers_start_with_the_right_one(start):
    site = start(key="another")
    site.look_up("ads-7.example")
    assert "PPCFETCH_SOURCE_KEY" in site.alarms()["provider_refuses"]

    site.start(source_key="another")
    site.worker.work()

    assert (site.states(), site.alarms()) == ({"ads-7.example": "done"}, {})


@pytest.mark.soak
def test_the_hourly_limit_is_kept_without_being_refused(start):
    site = start(per_month=250, per_hour=10)
    for number in range(1, 15):
        site.look_up(f"ads-{number}.example")
    assert site.billed == 10

    site.passes(3 * HOUR)

    assert (site.billed, site.billing.state()["refused"]) == (14, 0)


@pytest.mark.soak
def test_previews_count_against_nothing_and_go_on_when_the_plan_is_used_up(start):
    settings = {"previews": 20, "previews_per_second": 1000, "requests_per_day": 10}
    site = start("serpapi", settings, left=1)

    site.look_up("ads-12.example")
    site.passes(MINUTE)

    [(unread, read)] = site.postgres.run(
        "SELECT count(*) FILTER (WHERE state = 'waiting'), count(*) FROM ad_content"
    )
    assert (unread, read, site.quota.searches_left) == (0, 12, 0)
    assert site.postgres.run("SELECT requests FROM request_count") == [(1,)]
    assert site.worker.pace(RequestKind.PICTURES).continues_at is None


def test_a_first_check_stops_and_says_what_the_rest_costs(start):
    site = start("serpapi", {"ask_above_pages": 2}, per_month=250)
    site.look_up(LARGE)

    site.ada.post("/watch/checks", domains=LARGE)
    site.ada.post(f"/domains/{LARGE}/refresh", read_all="no")
    site.look_up(LARGE)
    site.passes(60 * DAY, step=30 * DAY)
    site.watch([LARGE])

    page = site.page(LARGE)
    assert site.billed == 2
    assert "stopped 2 months ago. The rest costs about 3 searches, or 5 if the check has to" in page
    assert "start again; at most 9. The plan has 250" in page
    assert "stopped at its ceiling" not in page
    assert "under way" not in page
    assert 'name="read_all" value="yes"' in page

    site.ada.post(f"/domains/{LARGE}/refresh", read_all="yes")
    site.worker.work()

    assert site.states() == {LARGE: "done"}


def make_list(site, *domains):
    return site.ada.post("/lists", name="Shops", domains=" ".join(domains)).headers["Location"]


def listed_and_asking(start):
    site = start("serpapi", {"ask_above_pages": 2})
    site.look_up(LARGE)
    make_list(site, LARGE)
    return site


def stop(person):
    return person.get(person.post(f"/domains/{LARGE}/stop").headers["Location"]).text


def test_stop_undoes_read_all_although_a_list_wants_the_check(start):
    site = listed_and_asking(start)
    site.ada.post(f"/domains/{LARGE}/refresh", read_all="yes")

    page = stop(site.ada)
    site.passes(DAY, step=DAY)

    assert site.billed == 2
    assert "goes on when somebody chooses “Read all”" in page
    assert "so it continued" not in page
    assert 'name="read_all" value="yes"' in page

    site.ada.post(f"/domains/{LARGE}/refresh", read_all="yes")
    site.worker.work()

    assert (site.states(), site.billed) == ({LARGE: "done"}, 5)


def test_stop_takes_the_rest_away_from_a_worker_that_is_reading_it(start):
    site = listed_and_asking(start)
    site.ada.post(f"/domains/{LARGE}/refresh", read_all="yes")
    [(job,)] = site.postgres.run("SELECT job_id FROM fetches")
    leases = site.worker.jobs.take_lease(
        [LeaseRequest(job, "first")], holder=ANNA, pool=Pool.INTERACTIVE
    )
    run = LoneRun(leases[job].job)
    run.lease = leases[job]

    stop(site.ada)

    with pytest.raises(LeaseLost):
        list(site.worker.handlers["walk"](run))
    site.passes(DAY, step=DAY)
    assert site.billed == 2
    assert site.postgres.run("SELECT pages, state, needs_consent FROM fetches") == [
        (2, "partial", True)
    ]


@pytest.mark.ci_cases("no-partial")
@pytest.mark.parametrize(("read_all", "state"), [("yes", "done"), ("no", "partial")])
def test_the_rest_is_read_while_somebody_else_has_chosen_it_too(start, read_all, state):
    site = listed_and_asking(start)
    site.ada.post(f"/domains/{LARGE}/refresh", read_all="yes")
    Person(site.site, "ben", operator=False).post(f"/domains/{LARGE}/refresh", read_all=read_all)

    page = stop(site.ada)
    site.worker.work()

    assert site.states() == {LARGE: state}
    assert ("so it continued" in page) is (state == "done")


def test_pages_promise_no_end_that_the_plan_cannot_pay_for(start):
    site = start("serpapi", {"ask_above_pages": 2}, per_month=250, left=12, per_hour=10)
    site.postgres.run("INSERT INTO workers VALUES ('interactive.1', 'p', 'infinity')")
    huge = "ads-3000.example"
    site.look_up(huge)
    address = make_list(site, huge)
    assert "That is not enough: if you go ahead" in site.page(huge)

    site.ada.post(f"/domains/{huge}/refresh", read_all="yes")
    site.worker.work()

    for page in (site.page(huge), site.ada.get(address).text):
        assert "Done in" not in page
        assert "not enough to finish" in page

    set_plan(site.emulator, per_month=1000, per_hour=10)
    site.read_account(force=True)

    for page in (site.page(huge), site.ada.get(address).text):
        assert "not enough to finish" not in page
        assert "the hour has room" in page


def test_a_preview_does_not_call_a_waiting_check_running(start):
    site = listed_and_asking(start)

    preview = site.ada.post("/lists/preview", domains=LARGE).text

    assert "1 waits until somebody chooses “Read all” on its page." in preview
    assert "right now" not in preview
    assert "This costs" not in preview


def test_work_that_comes_before_the_account_is_read_waits_for_it(start):
    site = start(per_month=1000, per_hour=200)
    site.postgres.run("DELETE FROM quota")
    site.worker.start(**settings_for("serpapi", "http://127.0.0.1:1"), previews=0)
    make_list(site, "ads-7.example", "ads-8.example")
    site.worker.work()
    assert site.billed == 0

    site.read_account(force=True)
    site.worker.passes(timedelta(seconds=10))
    site.worker.work()

    assert site.billed == 2


def test_a_program_that_repeats_its_request_does_not_buy_the_rest(start):
    site = start("serpapi", {"ask_above_pages": 2})
    key = site.site.services.keys.create(site.ada.id, "script", may_request=True)
    post = partial(site.site.visitor().post, headers={"Authorization": f"Bearer {key}"})

    for _ in range(3):
        asked = post(f"/api/v1/domains/{LARGE}/checks")
        site.worker.work()

    assert (asked.json["state"], asked.json["searches_needed"], site.billed) == ("asking", 3, 2)

    for _ in range(2):
        confirmed = post(f"{asked.headers['Location']}/read-all")
        site.worker.work()

    assert (confirmed.status_code, confirmed.json["state"], site.billed) == (200, "done", 5)


@pytest.mark.quick
def test_the_command_says_what_the_rest_costs_and_neither_buys_it_nor_waits(start, product):
    site = start("serpapi", {"ask_above_pages": 2})
    commands = Commands(site.postgres, product.redis_url, site.postgres.url)
    site.worker.stack.callback(commands.redis.close)
    site.look_up(LARGE)

    again = commands.run("fetch", LARGE)
    site.worker.work()

    assert site.billed == 2
    assert "The rest costs about 3 searches" in again.output
    assert f"ppcfetch fetch {LARGE} --read-all" in again.output
    assert commands.run("fetch", LARGE, "--wait").exit_code == 1

    commands.run("fetch", LARGE, "--read-all")
    site.worker.work()

    assert site.states() == {LARGE: "done"}


@pytest.mark.soak
def test_opening_an_outdated_large_domain_does_not_start_its_check(start):
    site = start("serpapi", {"ask_above_pages": 2})
    site.look_up("ads-7.example")
    site.look_up(LARGE)
    site.ada.post(f"/domains/{LARGE}/refresh", read_all="yes")
    site.passes(31 * DAY, step=31 * DAY)

    assert "data-refresh" in site.page("ads-7.example")
    assert "data-refresh" not in site.page(LARGE)
    assert "“Check now” costs about 6 searches, at most 8." in site.page(LARGE)


@pytest.mark.soak
def test_searches_that_the_provider_did_not_bill_return_to_the_automatic_share(start):
    site = start(per_month=250)
    behave_as_provider(site.emulator, fault="failed_search")
    site.watch(["ads-7.example"])
    site.passes(5 * HOUR, step=4 * HOUR)
    assert "archive_away" in site.alarms()
    site.postgres.checks.cancel(site.postgres.run("SELECT id FROM fetches")[0].id)
    site.worker.passes(10 * MINUTE)
    site.read_account()

    assert (site.billed, site.quota.searches_left, site.quota.automatic_left) == (0, 250, 200)


def test_billed_responses_without_a_result_are_not_repeated_all_day(start):
    site = start("searchapi", per_month=250)
    behave_as_provider(site.emulator, fault="still_processing")
    site.look_up("ads-7.example")

    site.passes(DAY, step=DAY)

    assert site.billed < 20
    behave_as_provider(site.emulator)
    site.passes(7 * HOUR, step=7 * HOUR)
    assert site.states() == {"ads-7.example": "done"}


def test_a_stopped_check_gives_way_to_a_new_one_once_it_is_outdated(start):
    site = start("serpapi", {"ask_above_pages": 2})
    site.look_up(LARGE)

    site.passes(2 * DAY, step=DAY)
    site.look_up(LARGE)

    assert site.postgres.run("SELECT pages, needs_consent FROM jobs ORDER BY id")[1:] == [(2, True)]


@pytest.mark.quick
def test_lists_and_alerts_say_their_cost_before_anything_is_spent(start):
    site = start("searchapi", per_month=300, left=2, renews=False)

    preview = site.ada.post("/lists/preview", domains="a.example b.example c.example").text
    form = site.ada.get("/brands/a.example").text

    assert "This costs at least 3 searches, at most 60." in preview
    assert "stops at 20 to ask." in preview
    assert "The plan has 2 searches left. That is not enough" in preview
    assert "Each day this costs at least 1 search for your domain" in form
    assert site.billed == 0


def test_automatic_checks_stop_at_four_fifths_and_a_confirmed_one_takes_the_rest(start):
    site = start("serpapi", {"ask_above_pages": 50}, per_month=10, per_hour=500)
    site.watch(["ads-950.example"])

    site.passes(DAY, step=8 * HOUR)

    assert site.billed == 8
    assert "Automatic checks have used their share" in site.page("ads-950.example")
    site.look_up("ads-950.example")
    assert (site.states(), site.billed) == ({"ads-950.example": "done"}, 10)


@pytest.mark.quick
def test_the_frequency_of_a_list_is_stretched_to_the_plan_too(start):
    site = start("serpapi", {"schedule_hours": 24}, per_month=250, renews_on=RENEWAL)
    lists, domains = site.site.services.lists, [DomainName(f"none-{n}.example") for n in range(22)]
    one = lists.create(site.ada.id, "Shops", domains)
    lists.change(one, site.ada.id, name="Shops", shared=False, refresh_every=DAY)

    site.schedule()

    assert "Checked only about every 3 days" in site.ada.get(f"/lists/{one}").text


def test_a_larger_plan_counts_within_minutes(start):
    site = start(per_month=250, renews=False)
    assert site.quota.automatic_per_day == pytest.approx(200 / 30, rel=0.01)

    set_plan(site.emulator, per_month=15_000, renews=False)
    site.passes(6 * MINUTE)

    assert site.quota.automatic_per_day == pytest.approx(400, rel=0.01)
    assert site.quota.per_hour == 3000


def test_a_block_of_google_does_not_hold_up_a_provider(start):
    site = start()
    site.worker.start(**settings_for("google", "http://127.0.0.1:1", KEY))
    with site.worker.engine.begin() as connection:
        rest = {"first_cooldown": 12 * HOUR, "retry_after": HOUR, "reason": "captcha"}
        record_block(connection, "direct", of_previews=False, **rest)
    assert site.worker.limiters[RequestKind.SEARCHES].acquire(Pool.INTERACTIVE) > HOUR

    site.start()
    site.look_up("ads-7.example")

    assert site.states() == {"ads-7.example": "done"}
