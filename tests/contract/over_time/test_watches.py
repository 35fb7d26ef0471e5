"""A watch keeps up with its domain, or its watchers are told why not."""

import re
from datetime import timedelta

import pytest
from lxml import html

from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from ppcfetch.pool import Pool
from tests.contract.database_rig import stop_at_ceiling
from tests.contract.over_time.billed_rig import DAY, HOUR, RENEWAL
from tests.contract.over_time.retailer import watch_a_retailer
from tests.contract.over_time.shops import Account
from tests.contract.over_time.year.installation import Person
from tests.support.archives.sources import set_plan

pytestmark = pytest.mark.proof

SHOP, SMALL = "shop.example", "ads-7.example"
ASKS_AT_3 = {"ask_above_pages": 3}
ROUND = 31 * HOUR
"""A daily watch is due by then, and not yet late."""


def watched(start, *accounts, source="serpapi", settings=(), plan=1000):
    """Return a site where Ada has read the shop whole, watches it and gets notifications."""
    site = start(source, ASKS_AT_3 | dict(settings), per_month=1000, per_hour=3000)
    site.shops[SHOP] = list(accounts)
    site.look_up(SHOP)
    if site.states()[SHOP] != "done":
        site.press(SHOP)
        site.worker.work()
    assert site.states() == {SHOP: "done"}
    change_plan(site, plan)
    site.ada.post(f"/domains/{SHOP}/watch")
    site.subscribe()
    site.schedule()
    site.worker.passes(HOUR / 4)
    assert site.notifications()
    return site


def change_plan(site, per_month):
    set_plan(site.emulator, per_month=per_month, per_hour=3000, renews_on=RENEWAL)
    site.read_account(force=True)


def live(site, rounds=1):
    """Let the schedule work; return the text of all notifications."""
    told = []
    for _ in range(rounds):
        site.passes(ROUND - HOUR, step=ROUND)
        site.passes(HOUR, step=HOUR / 2)
        told += [text for _, text in site.notifications()]
    return " ".join(told)


def grow(site, ads):
    site.shops[SHOP].append(Account(ads, ads, site.now.date()))


@pytest.mark.ci_cases("serpapi")
@pytest.mark.parametrize("source", ["serpapi", "emulator"])
def test_a_watched_first_check_goes_on_from_where_it_stopped(start, source):
    site = start(source, ASKS_AT_3)
    site.look_up("ads-650.example")
    assert site.states() == {"ads-650.example": "partial"}

    site.ada.post("/domains/ads-650.example/watch")
    site.agree()
    site.passes(7 * HOUR, step=7 * HOUR)

    pages = 7 + (source == "emulator")  # Where searches are free, the top is read again.
    assert site.postgres.run("SELECT state, pages, found FROM fetches") == [("done", pages, 650)]


@pytest.mark.soak
def test_a_check_whose_cursor_has_expired_begins_again_within_the_price_that_was_shown(start):
    site = start("serpapi", ASKS_AT_3)
    site.shops[SHOP] = [Account(650, 50)]
    site.look_up(SHOP)
    site.postgres.run("""UPDATE jobs SET checkpoint = checkpoint || '{"cursor": "expired"}'""")
    site.passes(DAY, step=DAY)

    shown = site.press(SHOP)
    site.passes(HOUR)

    assert site.postgres.run("SELECT state, found FROM fetches") == [("done", 650)]
    assert 3 + 7 <= site.billed <= 3 + shown


@pytest.mark.soak
def test_a_watch_keeps_up_with_growth_and_says_once_that_it_costs_more(start):
    site = watched(start, Account(150, 120))
    grow(site, 500)

    told, later = live(site), live(site, 2)

    assert {state for _, state in site.checks(SHOP)} == {"done"}
    assert "has run 500 ads" in told
    assert re.search(f"Watching has become dearer: {SHOP} now takes about [78] searches", told)
    assert "dearer" in site.ada.get("/").text
    assert later.startswith("Here is what the latest checks"), "a program also gets the launch"
    assert ("dearer" in later, site.late()) == (False, "")


def test_a_colleague_who_opens_the_page_stops_nobody_s_watch(start):
    site = watched(start, Account(800, 150))
    ben = Person(site.site, "ben", operator=False)
    grow(site, 400)
    site.passes(HOUR)
    site.worker.passes(ROUND - HOUR)
    assert site.press(SHOP, ben) is None
    site.worker.work()
    assert site.states() == {SHOP: "partial"}

    site.passes(HOUR)

    assert [state for _, state in site.checks(SHOP)] == ["done"] * 2
    spent = "SELECT sum(searches) FROM spending WHERE user_id = :user"
    assert site.postgres.run(spent, user=ben.id) == [(3,)]


@pytest.mark.soak
@pytest.mark.parametrize("wait", [HOUR / 4, 3 * HOUR], ids=["at once", "with an old cursor"])
def test_a_busy_day_stops_no_watch_although_the_whole_domain_does_not_fit(start, wait):
    site = watched(start, Account(1500, 150))
    site.start(**ASKS_AT_3, previews=0, pages_per_day=8)
    ben = Person(site.site, "ben", operator=False)
    site.shops[SHOP] = [Account(1500, 350)]
    site.worker.passes(ROUND)
    site.press(SHOP, ben)
    site.worker.work()
    assert site.states() == {SHOP: "partial"}

    site.passes(wait, step=wait)

    assert (site.states(), len(site.checks(SHOP))) == ({SHOP: "done"}, 2)


def test_a_full_check_that_waits_for_a_colleague_s_allowance_gives_way_to_a_short_one(start):
    site = watched(start, Account(4000, 50), settings={"full_walk_days": 1}, plan=40)
    ben = Person(site.site, "ben", operator=False)
    site.worker.passes(ROUND)
    site.press(SHOP, ben)
    site.worker.work()
    assert "Waiting for an allowance." in site.page(SHOP)

    live(site)

    assert site.checks(SHOP)[1:] == [("full", "partial"), ("refresh", "done")]


@pytest.mark.soak
@pytest.mark.parametrize("per_day", [None, 8], ids=["stopped", "waiting for an allowance"])
def test_an_old_cursor_that_gives_nothing_completes_nothing(start, per_day):
    settings = {"pages_per_day": per_day} if per_day else ASKS_AT_3
    site = start("serpapi", settings, per_month=1000, per_hour=3000)
    site.shops[SHOP] = [Account(850, 50)]
    site.look_up(SHOP)
    site.worker.passes(ROUND)
    site.start(**settings | {"pages_per_day": None}, previews=0)
    answer, site.shops[SHOP] = site.emulator.answer, []

    def empty_until_the_first_page(request):
        if "engine=" in request.url and "next_page_token=" not in request.url:
            site.shops[SHOP] = [Account(850, 50)]
        return answer(request)

    site.emulator.answer = empty_until_the_first_page
    if not per_day:
        site.press(SHOP)
    site.passes(HOUR)

    assert site.postgres.run("SELECT state, found FROM fetches") == [("done", 850)]


def test_a_full_check_beyond_a_day_s_allowance_is_postponed(start):
    site = watched(start, Account(900, 50))
    site.start(**ASKS_AT_3, full_walk_days=1, pages_per_day=6, previews=0)

    assert "postponed" not in live(site, 2)
    assert "The full check of 1 domain is postponed" in site.page(SHOP)
    assert site.checks(SHOP)[1:] == [("refresh", "done")] * 2


def test_a_colleague_s_empty_allowance_stops_nobody_s_watch(start):
    site = start("serpapi", ASKS_AT_3, per_month=30, per_hour=3000)
    ben = Person(site.site, "ben", operator=False)
    site.shops[SHOP] = [Account(850, 50)]
    for _ in range(2):
        site.press(SHOP, ben)
        site.worker.work()
    assert "Waiting for an allowance." in site.page(SHOP)

    site.agree(address=f"/domains/{SHOP}")
    site.passes(7 * HOUR, step=7 * HOUR)

    assert site.checks(SHOP) == [("full", "done")]


def test_a_large_domain_comes_back_after_a_takedown_and_keeps_its_agreed_size(start):
    site = watched(start, Account(800, 500))
    accounts, site.shops[SHOP] = site.shops[SHOP], []
    assert "800 ads" in live(site, 2)
    assert site.postgres.run("SELECT walked_ads, agreed_ads FROM domains") == [(0, 800)]

    site.shops[SHOP] = accounts
    key = {"Authorization": f"Bearer {site.ada.key}"}
    site.worker.passes(ROUND)
    site.ada.browser.post(f"/api/v1/domains/{SHOP}/checks", headers=key)
    site.worker.work()

    assert site.checks(SHOP)[-1] == ("full", "done")
    assert "are back" in site.notifications()[0][1]


def test_growth_by_more_than_a_third_postpones_no_full_check_that_fits(start):
    site = watched(start, Account(790, 50), settings={"full_walk_days": 2})
    site.shops[SHOP].append(Account(1300, 0))

    live(site, 2)

    assert site.postgres.run("SELECT walked_ads FROM domains") == [(2090,)]
    assert site.checks(SHOP) == [("full", "done"), ("refresh", "done"), ("full", "done")]


def test_one_wrong_empty_response_spends_no_share(start):
    site = watched(start, Account(2500, 50), plan=30)
    site.ada.post(f"/domains/{SMALL}/watch")
    accounts, site.shops[SHOP] = site.shops[SHOP], []
    while len(site.checks(SHOP)) < 2:
        live(site)
    site.shops[SHOP] = accounts

    told = live(site, 6)

    assert site.checks(SHOP)[2] == ("refresh", "done")
    assert site.postgres.run("SELECT doubted_from FROM domains") == [(None,)] * 2
    assert site.postgres.run("SELECT max(searches) FROM jobs WHERE id > 2") == [(3,)]
    assert len(site.checks(SMALL)) >= 3
    assert "postponed" not in told


@pytest.mark.soak
def test_a_takedown_is_confirmed_although_a_full_check_did_not_fit_before_it(start):
    site = watched(start, Account(2500, 50), Account(150, 0), plan=30)

    del site.shops[SHOP][0]

    assert "no longer lists 2,500 ads" in live(site, 5)


@pytest.mark.soak
@pytest.mark.parametrize(
    ("verdict", "is_colleague", "ends"),
    [("own", True, True), ("partner", True, False), ("own", False, False)],
)
def test_a_takedown_ends_when_the_owner_starts_ads_in_another_account(
    start, verdict, is_colleague, ends
):
    site = watched(start, Account(30, 30))
    site.postgres.run("UPDATE users SET colleague = :is_colleague", is_colleague=is_colleague)
    site.shops[SHOP] = []
    live(site, 2)
    grow(site, 5)
    assert "are back" not in live(site)

    [(new,)] = site.postgres.run("SELECT advertiser_id FROM domain_advertisers WHERE ads = 5")
    site.ada.post(f"/domains/{SHOP}/verdicts", advertiser=new, verdict=verdict)

    assert ("5 ads in another account" in live(site)) is ends
    assert site.postgres.run("SELECT FROM removals")
    assert bool(site.postgres.run("SELECT FROM takedowns")) is not ends


@pytest.mark.soak
def test_a_rest_that_does_not_fit_is_told_once_and_costs_one_search_a_check_until_it_fits(
    start,
):
    site = watched(start, Account(150, 120), plan=30)
    grow(site, 2500)

    told = live(site, 8)

    assert site.billed == 4 + len(site.checks(SHOP)[2:]) <= 4 + 7
    assert told.count("Its check has stopped at a ceiling") == 1
    assert re.match(f"Not checked since 1 Nov 2026: {SHOP}. Its check has stopped", site.late())
    assert "ppcfetch_watches_stopped 1.0" in site.site.services.read_metrics().decode()
    assert not site.postgres.run("SELECT FROM events WHERE kind = 'taken_down'")

    week = timedelta(days=7)
    Pruner(site.worker.engine, RetentionPolicy(week, week, week)).prune(HOUR)
    change_plan(site, 15_000)
    site.passes(HOUR)

    assert site.states() == {SHOP: "done"}
    assert (site.late(), site.alarms(["watches_stopped"])) == ("", {})


@pytest.mark.soak
def test_a_domain_that_stays_stopped_slows_no_other_watch(start):
    site = watched(start, Account(150, 120), plan=100)
    site.ada.post(f"/domains/{SMALL}/watch")
    grow(site, 9000)

    live(site, 4)

    assert f"2026: {SHOP}. Its check has stopped" in site.late()
    assert (len(site.checks(SMALL)), SMALL in site.late()) == (4, False)
    assert not site.next_check().is_stretched
    assert "ppcfetch_watches_stopped 1.0" in site.site.services.read_metrics().decode()


def test_the_schedule_continues_a_domain_at_most_once_in_an_interval(start):
    site = watched(start, Account(150, 120))
    goes_on = []

    for wait in (ROUND, HOUR, HOUR, 22 * HOUR, 2 * HOUR):
        site.worker.passes(wait)
        site.schedule()
        goes_on.append(site.states()[SHOP] == "active")
        if goes_on[-1]:
            stop_at_ceiling(site.worker.engine, SHOP)

    assert goes_on == [True, True, False, False, True]
    assert len(site.checks(SHOP)) == 2


def pause(site):
    site.postgres.pauses.pause(Pool.BULK, OperatorAction("olga", AuditAction.PAUSE))


def lose_workers(site):
    site.postgres.run("DELETE FROM workers")


@pytest.mark.soak
@pytest.mark.parametrize(
    ("cause", "reason"),
    [
        (lambda _site: None, "The reason is unknown."),
        (lose_workers, "No worker is running."),
        (pause, "Automatic checks are paused."),
    ],
)
def test_any_stoppage_is_told_once_and_the_next_one_again(start, cause, reason):
    site = watched(start, Account(5, 5))
    cause(site)
    site.worker.passes(47 * HOUR)
    assert (site.notifications(), site.late()) == ([], "")

    site.worker.passes(2 * HOUR)

    [(_, told)] = site.notifications()
    for text in (told, site.late()):
        assert f"{SHOP}. {reason} The operator of this site can fix that." in text
    site.worker.passes(9 * DAY)
    assert site.notifications() == []

    site.look_up(SHOP)
    assert site.late() == ""
    site.worker.passes(3 * DAY)
    assert [reason in text for _, text in site.notifications()] == [True]


def test_a_weekly_notification_without_news_names_ten_late_watches_and_counts_the_rest(start):
    site = start()
    site.subscribe(frequency=Frequency.WEEKLY)
    site.watch([f"ads-{number}.example" for number in range(11, 23)])

    site.worker.passes(8 * DAY)

    [(_, told)] = site.notifications()
    assert "ads-20.example and 2 more. The reason is unknown." in told
    assert "ads-20.example and 2 more." in site.late()
    assert "ppcfetch_watches_stopped 12.0" in site.site.services.read_metrics().decode()


@pytest.mark.soak
def test_a_new_watch_of_a_long_unchecked_domain_is_not_late(start):
    site = start()
    site.look_up(SMALL)
    site.worker.passes(20 * DAY)

    site.ada.post(f"/domains/{SMALL}/watch")

    assert site.late() == ""


@pytest.mark.soak
def test_a_slower_frequency_is_told_once_and_is_no_alarm(start):
    site = watched(start, Account(250, 250), plan=30)

    told = live(site, 10)

    assert len(site.checks(SHOP)) >= 3
    assert told.count("share of automatic checks allows no more") == 1
    assert site.alarms(["watches_stopped"]) == {}


def test_a_team_is_told_when_its_list_stops_with_the_owner_s_account(start):
    site = start()
    ben = Person(site.site, "ben", operator=False)
    site.postgres.run("UPDATE users SET colleague = true")
    address = ben.post("/lists", name="Shops", domains=SMALL, team="yes").headers["Location"]
    ben.post(f"{address.partition('?')[0]}/watch")
    site.subscribe()
    live(site, 2)
    assert site.late() == ""

    site.postgres.run("UPDATE users SET disabled_at = now() WHERE id = :ben", ben=ben.id)

    assert live(site, 3).count("The account that its list is checked for is disabled.") == 1


@pytest.mark.soak
@pytest.mark.parametrize(
    ("plan", "effect"),
    [
        (15_000, "now 12,000 a month. Your other watches keep their rhythm."),
        (125, "now 100 a month. So checks would come only about every"),
    ],
)
def test_watch_shows_the_cost_the_limit_and_the_effect_on_other_watches(start, plan, effect):
    site = watched(start, Account(800, 500), plan=plan)
    site.ada.post(f"/domains/{SHOP}/unwatch", accept_losses="yes")
    site.look_up(SMALL)
    assert "watch-cost" not in site.page(SMALL)
    site.ada.post(f"/domains/{SMALL}/watch")

    said = html.fromstring(site.page(SHOP)).get_element_by_id("watch-cost").text

    assert re.match(r"Watching costs about 1[3-6]\d searches a month today", said)
    assert f"The limit is your share of the plan, {effect}" in said
    listed = site.ada.post("/lists", name="Shops", domains=SHOP).headers["Location"]
    assert said in site.ada.get(listed).text
    site.ada.post("/watch", domains=SHOP)
    assert said in site.ada.get("/").text


def test_a_last_page_that_leads_to_nothing_is_asked_for_by_one_loop(start):
    site = start("serpapi", per_month=1000)
    site.shops[SHOP] = [Account(250, 250)]
    answer = site.emulator.answer

    def without_a_third_page(request):
        reply = answer(request)
        if "next_page_token=" in request.url:
            site.shops[SHOP] = []
        return reply

    site.emulator.answer = without_a_third_page
    site.look_up(SHOP)
    site.passes(HOUR)

    assert (site.states(), site.billed) == ({SHOP: "partial"}, 2 + 3)


def test_find_out_says_that_it_failed_and_sends_no_search_for_an_hour(start):
    site = start()
    site.look_up("ads-1.example")
    [(advertiser, creative)] = site.postgres.run("SELECT advertiser_id, creative_id FROM ads")
    site.emulator.calls.archive.remove("ads-1.example")
    address, details = f"/ads/{advertiser}/{creative}", "kind = 'details'"

    for _ in range(7):
        site.ada.post(f"{address}/details")
        site.worker.work()

    assert site.postgres.run(f"SELECT state, searches FROM jobs WHERE {details}") == [("done", 1)]  # noqa: S608
    page = site.ada.get(address).text
    assert "That did not work: SerpApi gave no details for this ad." in page
    assert "Find out</button>" not in page
    site.worker.passes(2 * HOUR)
    assert "Find out</button>" in site.ada.get(address).text


@pytest.mark.soak
def test_a_retailer_at_a_tenth_of_its_size_needs_nobody_for_a_month(start):
    """`make bench ONLY=retailer` runs the whole one."""
    site = start("serpapi", {"ask_above_pages": 2}, per_month=1500, per_hour=3000)

    month = watch_a_retailer(site, 800)

    assert month.searches <= 0.8 * 1500
