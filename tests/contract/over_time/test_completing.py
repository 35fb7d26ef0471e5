"""A part stays a part until a check has read the whole, and a user can ask for that check."""

import pytest

from ppcfetch.days import archive_day
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import MORNING, SHOP, SteadyShop, shop_ad
from tests.contract.over_time.year.installation import Person

pytestmark = pytest.mark.proof

TODAY = MORNING.date()
MOSTLY_OLD, MOSTLY_RUNNING = SteadyShop(20, 2), SteadyShop(450, 1)
EMPTY, NO_CURSOR = {"fault": "empty_object"}, {"fault": "list_without_cursor"}
NO_RESULTS = {"fault": "list_without_results"}
API = f"/api/v1/domains/{SHOP}"
BUTTON = "Check for missing ads"


def record(checker):
    return checker.site.ada.get(API).json


def post_check(checker, **body):
    ada = checker.site.ada
    return ada.browser.post(f"{API}/checks", headers={"Authorization": f"Bearer {ada.key}"}, **body)


def break_off_twice(checker):
    checker.check(**NO_RESULTS)
    checker.retry(**NO_RESULTS)
    assert (record(checker)["partial_reason"], record(checker)["ads"]) == ("short_list", 200)


def kinds(checker):
    return [event.kind for event in checker.invented]


def ads_of_days(count):
    """Return ads of which one starts each day and runs for twenty, up to today."""
    return tuple(
        shop_ad(500 + age, TODAY - (age + 1) * DAY, TODAY - (age - 18) * DAY)
        for age in range(count)
    )


def test_a_retry_that_finds_nothing_leaves_a_part_a_part(checker_of):
    checker = checker_of(MOSTLY_OLD, "emulator")
    checker.check(**EMPTY, after_calls=3)
    before = record(checker)

    assert [checker.retry(**EMPTY).state for _retry in range(2)] == ["partial", "partial"]
    assert record(checker) == before
    assert (before["partial_reason"], before["archive_total_min"]) == ("unfinished", 700)
    assert "300 of 700–800 ads were found" in checker.site.page(SHOP)
    assert "only if a check a day later agrees" in checker.site.page(SHOP)

    assert checker.retry().state == "done"
    assert (record(checker)["is_partial"], checker.invented) == (False, [])


@pytest.mark.soak
@pytest.mark.parametrize(("left", "lost"), [(0, 200), (150, 0)])
def test_a_loss_completes_a_partial_domain_when_it_has_lasted_a_day(checker_of, left, lost):
    checker = checker_of(MOSTLY_RUNNING)
    checker.check(**NO_RESULTS)
    checker.shop = SteadyShop(left, 0)

    states = []
    for hours in (1, 23, 1):
        checker.passes(hours * HOUR)
        check = checker.retry()
        states.append(check.state)

    assert states == ["partial", "partial", "done"]
    assert (check.lost, record(checker)["is_partial"]) == (lost, False)


@pytest.mark.soak
def test_a_watch_waits_its_interval_for_a_loss_to_be_confirmed(checker_of):
    checker = checker_of(MOSTLY_OLD, "emulator", schedule_hours=24)
    checker.check(**NO_RESULTS)
    checker.show([])
    checker.site.watch([SHOP])

    for _step in range(12):
        checker.site.worker.passes(4 * HOUR)
        checker.site.schedule()
        checker.site.worker.finish()

    assert [state for _kind, state in checker.site.checks(SHOP)] == ["partial", "partial", "done"]
    assert kinds(checker)[0] == "taken_down"


def test_a_user_gets_all_ads_of_a_short_list_at_once(checker_of):
    checker = checker_of(MOSTLY_OLD)
    break_off_twice(checker)
    page = checker.site.page(SHOP)
    assert f"“{BUTTON}” costs about 8 searches, at most 1,000." in page
    assert "data-refresh" not in page

    check = checker.retry()

    assert (check.kind, record(checker)["is_partial"]) == ("full", False)
    assert BUTTON not in checker.site.page(SHOP)
    checker.site.ada.post(f"/domains/{SHOP}/refresh", complete="yes")
    assert len(checker.site.checks(SHOP)) == 3


@pytest.mark.soak
def test_a_short_check_completes_a_domain_whose_check_was_held_up(checker_of):
    checker = checker_of(MOSTLY_RUNNING)
    checker.check(pause=(1, DAY))
    assert record(checker)["partial_reason"] == "delayed"

    check = checker.retry()

    assert (check.kind, record(checker)["is_partial"]) == ("refresh", False)


@pytest.mark.soak
def test_opening_the_page_starts_only_the_usual_check(checker_of):
    checker = checker_of(MOSTLY_OLD)
    break_off_twice(checker)
    visit = {"visit": "yes", "complete": "yes"}

    checker.site.ada.post(f"/domains/{SHOP}/refresh", **visit)
    assert len(checker.site.checks(SHOP)) == 2

    checker.passes(2 * DAY)
    assert "data-refresh" in checker.site.page(SHOP)
    checker.site.ada.post(f"/domains/{SHOP}/refresh", **visit)
    assert checker.site.checks(SHOP)[2:] == [("refresh", "active")]


@pytest.mark.soak
@pytest.mark.parametrize("is_operator", [False, True])
def test_pressing_twice_confirms_no_takedown(checker_of, is_operator):
    checker = checker_of(MOSTLY_OLD)
    break_off_twice(checker)
    checker.site.ada = Person(checker.site.site, "bea", operator=is_operator)

    assert [checker.retry(**EMPTY).lost for _press in range(3)] == [0, 0, 0]
    assert len(checker.site.checks(SHOP)) == 5
    after = record(checker)
    assert (after["partial_reason"], after["archive_total_min"]) == ("short_list", 700)
    assert checker.invented == []

    checker.passes(DAY)
    assert checker.retry(**EMPTY).lost == 200


@pytest.mark.soak
def test_completing_keeps_to_the_ceiling(checker_of):
    checker = checker_of(MOSTLY_OLD, ask_above_pages=6)
    break_off_twice(checker)

    checker.site.ada.post(f"/domains/{SHOP}/refresh", complete="yes")  # It accepts no price.
    checker.site.worker.finish()

    assert checker.site.postgres.run("SELECT pages FROM fetches WHERE needs_consent") == [(6,)]


@pytest.mark.soak
def test_completing_keeps_to_the_allowance(checker_of):
    checker = checker_of(MOSTLY_OLD, "emulator", pages_per_day=1)
    break_off_twice(checker)

    assert BUTTON not in checker.site.page(SHOP)
    assert post_check(checker, json={"complete": True}).status_code == 409
    assert len(checker.site.checks(SHOP)) == 2


def test_the_api_completes_a_domain_only_if_it_is_told_to(checker_of):
    checker = checker_of(MOSTLY_OLD)
    break_off_twice(checker)
    assert record(checker)["completion"] == {"searches_needed": 8, "searches_at_most": 1000}

    for body in ({}, {"data": "force=1"}, {"json": {"force": True}}, {"json": {"complete": False}}):
        assert post_check(checker, **body).status_code == 200
    assert "complete" in post_check(checker, json={"complete": "perhaps"}).json["detail"]
    assert post_check(checker, json={"complete": True}).status_code == 202
    checker.site.worker.finish()

    assert (record(checker)["is_partial"], record(checker)["completion"]) == (False, None)
    assert post_check(checker, json={"complete": True}).status_code == 200


def test_a_first_listing_that_may_be_cut_claims_nothing_before_its_last_ad(checker_of):
    checker = checker_of(SteadyShop(0, 0, ads_of_days(298)))

    assert (checker.check(**NO_CURSOR).state, checker.searches) == ("done", 3)
    checker.retry(**NO_CURSOR)
    checker.passes(2 * DAY)
    assert checker.check().kind == "refresh"

    [(oldest,)] = checker.site.postgres.run("SELECT min(last_shown) FROM ads")
    assert checker.activity.running_on(archive_day(oldest)) is None
    assert checker.activity.running_on(archive_day(oldest) + 4 * DAY) == 23
    assert (record(checker)["partial_reason"], checker.invented) == ("may_be_cut", [])
    assert "held up" not in checker.site.page(SHOP)

    checker.retry()
    assert (record(checker)["ads"], record(checker)["is_partial"]) == (298, False)


@pytest.mark.soak
def test_exactly_300_running_ads_are_whole_a_day_later_and_get_their_news(checker_of):
    checker = checker_of(SteadyShop(300, 0, partner_ads=0))
    assert (checker.check().state, checker.searches) == ("done", 4)
    assert record(checker)["partial_reason"] == "may_be_cut"

    checker.passes(DAY)
    checker.check()
    assert (checker.count.running_ads, checker.count.is_minimum) == (300, False)

    checker.shop = SteadyShop(0, 0, tuple(shop_ad(n, last_day=TODAY + DAY) for n in range(300)))
    checker.passes(30 * DAY)
    checker.check()
    assert "ads_stopped" in kinds(checker)


@pytest.mark.soak
def test_the_first_check_of_exactly_300_ads_reports_that_they_have_stopped(checker_of):
    stopped = tuple(shop_ad(number, last_day=TODAY - 20 * DAY) for number in range(300))
    checker = checker_of(SteadyShop(0, 0, stopped))

    checker.check()

    news = checker.site.postgres.run("SELECT kind FROM events WHERE is_news AND act IS NOT NULL")
    assert news == [("ads_stopped",)]
