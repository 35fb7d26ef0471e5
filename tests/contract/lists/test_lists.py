"""Lists that people keep: who sees and changes them, and which checks belong to them."""

from collections.abc import Callable
from datetime import timedelta

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound, PpcFetchError
from ppcfetch.lists.cancelling import list_requester
from ppcfetch.lists.lists import MAX_DOMAINS, Lists
from ppcfetch.queue.outcome import Done
from tests.contract.database_rig import RealRig

DAY = timedelta(days=1)
SHOP, CAFE, ZOO = (DomainName(f"{name}.example") for name in ("shop", "cafe", "zoo"))

ACTIONS: dict[str, Callable[[Lists, int, int], object]] = {
    "get": lambda lists, one, user: lists.get(one, user),
    "watch": lambda lists, one, user: lists.watch(one, user),
    "change": lambda lists, one, user: lists.change(
        one, user, name="Mine", shared=True, refresh_every=None
    ),
    "add": lambda lists, one, user: lists.add(one, user, [ZOO]),
    "remove": lambda lists, one, user: lists.remove(one, user, [SHOP]),
    "cancel": lambda lists, one, user: lists.cancel(one, user),
    "delete": lambda lists, one, user: lists.delete(one, user),
}
"""What a person can do with a list."""
READING = {"get", "watch"}


def answer(action: str, lists: Lists, one: int, user: int) -> type[PpcFetchError] | None:
    """Return the error that an action raises."""
    try:
        ACTIONS[action](lists, one, user)
    except PpcFetchError as error:
        return type(error)
    return None


@pytest.mark.proof
def test_only_the_owner_changes_a_list_and_others_see_it_only_if_it_is_shared(
    postgres: RealRig,
) -> None:
    ann, ben, lists = postgres.person(7), postgres.person(8), postgres.lists
    private, shared = lists.create(ann, "Private", [SHOP]), lists.create(ann, "Shared", [SHOP])
    lists.change(shared, ann, name="Shared", shared=True, refresh_every=None)

    assert [one.name for one in lists.visible_to(ben)] == ["Shared"]
    assert {answer(action, lists, private, ben) for action in ACTIONS} == {NotFound}
    assert {answer(action, lists, 999, ben) for action in ACTIONS} == {NotFound}
    answers = {action: answer(action, lists, shared, ben) for action in ACTIONS}
    assert answers == {one: None if one in READING else NotAllowedNow for one in ACTIONS}
    assert [answer(action, lists, private, ann) for action in ACTIONS] == [None] * len(ACTIONS)


def test_a_list_counts_its_domains_and_keeps_each_once(postgres: RealRig) -> None:
    ann, lists = postgres.person(7), postgres.lists
    one = lists.create(ann, "  Outdoor \n shops ", [SHOP, CAFE, SHOP])
    asked = postgres.ask(SHOP.name)
    postgres.jobs.settle([(postgres.lease(asked.jobs[0][0]), Done())])
    postgres.ask(CAFE.name)

    changes = (
        lists.add(one, ann, [CAFE, ZOO]),
        lists.remove(one, ann, [ZOO, DomainName("x.example")]),
    )
    kept = lists.get(one, ann)

    assert changes == (1, 1)
    assert (kept.name, kept.domains, kept.running) == ("Outdoor shops", 2, 1)
    stored = postgres.run("SELECT domain FROM list_domains ORDER BY domain")
    assert stored == [(CAFE.name,), (SHOP.name,)]


@pytest.mark.proof
@pytest.mark.parametrize(
    ("name", "domains", "reason"),
    [
        ("Taken", 1, "already have a list named “Taken”"),
        (" \n", 1, "Give the list a name"),
        ("x" * 101, 1, "at most 100 characters"),
        ("Long", MAX_DOMAINS + 1, "at most 10,000 domains"),
    ],
)
def test_a_list_that_cannot_be_created_says_why(
    postgres: RealRig, name: str, domains: int, reason: str
) -> None:
    ann, lists = postgres.person(7), postgres.lists
    other = lists.create(ann, "Other")
    lists.create(ann, "Taken")
    many = [DomainName(f"shop-{number}.example") for number in range(domains)]

    with pytest.raises(NotAllowedNow, match=reason):
        lists.create(ann, name, many)

    if domains == 1:
        with pytest.raises(NotAllowedNow, match=reason):
            lists.change(other, ann, name=name, shared=False, refresh_every=None)
    assert [one.name for one in lists.visible_to(ann)] == ["Taken", "Other"]


@pytest.mark.proof
def test_cancelling_a_list_ends_only_what_nobody_else_wants(postgres: RealRig) -> None:
    """Ben opened the first domain, and his own list has the second one."""
    ann, ben, lists = postgres.person(7), postgres.person(8), postgres.lists
    domains = [DomainName(f"shop-{number}.example") for number in range(600)]
    one = lists.create(ann, "Shops", domains)
    for user, wanted in ((ann, domains[:500]), (ann, domains[500:]), (ben, domains[1:2])):
        wish = BulkRequest(CheckReason.IMPORT, DAY, list_requester(user))
        postgres.imports.request_checks(wanted, wish)
        postgres.imports.request_checks(wanted, wish)
    postgres.ask(domains[0].name, who=ben)

    cancelled = lists.cancel(one, ann)

    assert (cancelled, lists.cancel(one, ann)) == (598, 0)
    running = postgres.run("SELECT domain FROM fetches WHERE state = 'active' ORDER BY id")
    assert [row.domain for row in running] == [domain.name for domain in domains[:2]]


def test_who_watches_a_list_watches_its_domains_as_long_as_they_see_it(postgres: RealRig) -> None:
    ann, ben, lists = postgres.person(7), postgres.person(8), postgres.lists
    one = lists.create(ann, "Shops", [SHOP])
    watched: list[list[DomainName]] = []
    for shared in (True, False, True):
        lists.change(one, ann, name="Shops", shared=shared, refresh_every=None)
        if not watched:
            lists.watch(one, ben)
        watched.append(list(postgres.watches.due(DAY, 10)))
    lists.unwatch(one, ben)

    assert watched == [[SHOP], [], [SHOP]]
    assert list(postgres.watches.due(DAY, 10)) == []


@pytest.mark.proof
def test_a_list_is_refreshed_at_its_own_pace(postgres: RealRig) -> None:
    """Also where watched domains are not scheduled at all."""
    ann, lists = postgres.person(7), postgres.lists
    for every, domain in ((None, SHOP), (DAY, CAFE), (7 * DAY, ZOO)):
        one = lists.create(ann, domain.name, [domain])
        lists.change(one, ann, name=domain.name, shared=False, refresh_every=every)
        asked = postgres.ask(domain.name)
        postgres.jobs.settle([(postgres.lease(asked.jobs[0][0]), Done())])

    due = []
    for passed in (DAY / 2, DAY, 8 * DAY):
        postgres.passes(passed)
        due.append(sorted(map(str, postgres.watches.due(None, 10))))

    assert due == [[], ["cafe.example"], ["cafe.example", "zoo.example"]]
