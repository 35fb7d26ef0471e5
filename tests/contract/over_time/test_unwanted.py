"""Nothing is bought for a list that was unwatched or deleted, in whatever order that happens."""

from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from tests.contract.at_once import at_once, blocked
from tests.contract.over_time.billed_rig import DAY
from tests.contract.over_time.stopping import call_api, create_list, delete_list_while_adding
from tests.contract.over_time.year.installation import Person
from tests.support.tiers import sample
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

SMALL = "ads-7.example"
RIVALS = [f"ads-{ads}.example" for ads in range(10, 14)]


def is_watched(person, address):
    return person.get(f"/api/v1{address}").json["is_watched"]


def active_checks(site):
    return site.postgres.run("SELECT domain FROM fetches WHERE state = 'active'")


def searches_in_ten_days(site):
    billed = site.billed
    site.passes(10 * DAY, step=10 * DAY)
    return site.billed - billed


@pytest.mark.quick_cases("True")
@pytest.mark.parametrize("is_from_earlier_release", [False, True])
def test_a_list_with_an_interval_is_watched_until_it_is_unwatched(start, is_from_earlier_release):
    site = start()
    address = create_list(site, site.ada, [SMALL])
    site.worker.work()
    site.ada.post(f"{address}/change", refresh="weekly")
    if is_from_earlier_release:
        site.postgres.run("DELETE FROM list_watches")

    assert is_watched(site.ada, address)
    assert searches_in_ten_days(site) == 1
    assert call_api(site.ada, "PATCH", address, watch=False).json["is_watched"] is False
    assert searches_in_ten_days(site) == 0


@pytest.mark.soak
def test_a_list_stays_watched_when_it_returns_to_the_usual_interval(start):
    site = start()
    address = create_list(site, site.ada, [SMALL])
    site.postgres.run("UPDATE lists SET refresh_every = interval '7 days'")
    assert "like all that I watch" in site.ada.get(f"{address}/edit").text

    site.ada.post(f"{address}/change", refresh="")

    assert is_watched(site.ada, address)


def test_a_reader_who_unwatches_a_shared_list_leaves_its_interval(start):
    site = start()
    ben, address = Person(site.site, "ben", operator=False), create_list(site, site.ada, [SMALL])
    site.ada.post(f"{address}/change", refresh="weekly", shared="yes")
    assert not is_watched(ben, address)

    call_api(ben, "PATCH", address, watch=False)
    ben.post(f"{address}/watch", watch="no")

    assert site.postgres.run("SELECT refresh_every FROM lists") == [(7 * DAY,)]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("watcher", "action", "form"),
    [
        ("ada", "watch", {"watch": "no"}),
        ("ben", "change", {"shared": "no"}),
        ("ben", "remove", {"domains": SMALL}),
        ("ben", "delete", {}),
    ],
)
def test_a_scheduled_check_that_waits_ends_with_its_watch(start, watcher, action, form):
    site = start()
    people = {"ada": site.ada, "ben": Person(site.site, "ben", operator=False)}
    address = create_list(site, site.ada, [SMALL])
    site.ada.post(f"{address}/change", shared="yes")
    people[watcher].post(f"{address}/watch")
    site.worker.work()
    site.worker.passes(2 * DAY)
    site.read_account()
    site.schedule()
    assert active_checks(site)

    site.ada.post(f"{address}/{action}", accept_losses="yes", **form)

    assert not active_checks(site)


def test_unwatching_leaves_the_checks_that_were_requested_for_the_list(start):
    site = start()
    address = create_list(site, site.ada, [SMALL])
    site.ada.post(f"{address}/watch")

    site.ada.post(f"{address}/watch", watch="no")

    assert active_checks(site) == [(SMALL,)]


def test_rivals_are_not_checked_if_their_list_is_deleted_before_they_are_queued(start):
    site = start()

    delete_list_while_adding(site, RIVALS)

    assert site.states() == {SMALL: "done"}


@pytest.mark.soak
def test_a_deletion_waits_for_the_checks_that_are_being_queued_and_cancels_them(start):
    site = start()
    address = create_list(site, site.ada, [SMALL])
    site.worker.work()

    with ThreadPoolExecutor() as threads, site.postgres.engine.connect() as connection:
        run_sql(connection, t"INSERT INTO domains (domain) VALUES ({RIVALS[0]})")
        adding = threads.submit(call_api, site.ada, "PATCH", address, add_rivals=RIVALS)
        wait_until(lambda: blocked(site.postgres), describe="the checks are being queued")
        deleting = threads.submit(call_api, site.ada, "DELETE", address)
        wait_until(
            lambda: deleting.done() or blocked(site.postgres) == 2, describe="the list is deleted"
        )
        connection.rollback()

    assert (adding.result().status_code < 500, deleting.result().status_code) == (True, 204)
    assert not active_checks(site)


def test_the_schedule_skips_a_domain_that_is_unwatched_after_it_was_chosen(start):
    site = start()
    site.watch([SMALL])
    site.worker.passes(DAY)
    imports = site.postgres.imports
    ask, asked = imports.request_checks, []

    def unwatch_and_ask(domains, options):
        asked.extend(domains)
        site.ada.post(f"/domains/{SMALL}/unwatch")
        return ask(domains, options)

    imports.request_checks = unwatch_and_ask
    site.schedule()

    assert (asked, site.states()) == ([DomainName(SMALL)], {})


@pytest.mark.soak
def test_simultaneous_edits_neither_fail_nor_leave_a_check(start):
    site = start()
    ben = Person(site.site, "ben", operator=False)
    with ThreadPoolExecutor(6) as threads:
        for _round in range(sample(8, soak=100)):
            address = create_list(site, site.ada, [SMALL])
            site.ada.post(f"{address}/change", refresh="daily", shared="yes")
            responses = at_once(
                threads,
                partial(call_api, site.ada, "PATCH", address, watch=True),
                partial(call_api, ben, "PATCH", address, watch=True),
                partial(call_api, site.ada, "PATCH", address, watch=False, name="Other"),
                partial(call_api, site.ada, "PATCH", address, watch=False),
                partial(call_api, site.ada, "PATCH", address, add_rivals=RIVALS),
                partial(call_api, site.ada, "DELETE", f"{address}?confirm=true"),
            )

            assert {response.status_code for response in responses} <= {200, 204, 404}
            assert not active_checks(site)
