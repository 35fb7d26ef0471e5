"""Everybody's own list of watched domains, and when these are due."""

from datetime import timedelta

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.queue.outcome import Done
from ppcfetch.watches.watches import has_watch
from tests.contract.database_rig import MOMENT, RealRig

DAY = timedelta(days=1)
SHOP, CAFE = DomainName("shop.example"), DomainName("cafe.example")
MANY = [DomainName(f"shop-{number}.example") for number in range(40)]


def read(database: RealRig, domain: DomainName) -> None:
    """Read a domain to its end."""
    asked = database.ask(domain.name)
    database.jobs.settle([(database.lease(asked.jobs[0][0]), Done())])


@pytest.mark.proof
def test_everybody_has_a_list_of_their_own_sorted_by_name(postgres: RealRig) -> None:
    ann, ben = postgres.person(7), postgres.person(8)
    for domain in (SHOP, CAFE, SHOP):
        postgres.watches.add(ann, domain)

    mine, other = postgres.watches.of(ann, 10), postgres.watches.of(ben, 10)

    assert ([one.domain for one in mine], list(other)) == ([CAFE, SHOP], [])
    assert [one.domain for one in postgres.watches.of(ann, 1)] == [CAFE]
    with postgres.engine.connect() as connection:
        assert (has_watch(connection, ann, SHOP), has_watch(connection, ben, SHOP)) == (True, False)


def test_the_list_says_when_each_domain_was_read(postgres: RealRig) -> None:
    ann = postgres.person(7)
    for domain in (SHOP, CAFE):
        postgres.watches.add(ann, domain)
    read(postgres, SHOP)
    postgres.ask(CAFE.name)

    cafe, shop = postgres.watches.of(ann, 10)

    assert (shop.checked_at is None, shop.is_active) == (False, False)
    assert (cafe.checked_at, cafe.is_active) == (None, True)


def test_a_domain_can_be_removed_from_the_list(postgres: RealRig) -> None:
    ann = postgres.person(7)
    postgres.watches.add(ann, SHOP)

    for domain in (SHOP, CAFE):
        postgres.watches.remove(ann, domain)

    with postgres.engine.connect() as connection:
        assert not has_watch(connection, ann, SHOP)
    assert list(postgres.watches.of(ann, 10)) == []


@pytest.mark.proof
def test_a_domain_is_due_at_the_latest_a_quarter_of_the_interval_late(
    postgres: RealRig,
) -> None:
    postgres.watches.add(postgres.person(7), SHOP)
    read(postgres, SHOP)

    postgres.passes(DAY - MOMENT)
    before = postgres.watches.due(DAY, 10)
    postgres.passes(DAY / 4 + 2 * MOMENT)
    after = postgres.watches.due(DAY, 10)

    assert (list(before), list(after)) == ([], [SHOP])


@pytest.mark.proof
def test_domains_watched_together_become_due_one_after_the_other(postgres: RealRig) -> None:
    ann = postgres.person(7)
    for domain in MANY:
        postgres.watches.add(ann, domain)

    seen = [len(postgres.watches.due(DAY, 100))]
    for _ in range(4):
        postgres.passes(DAY / 16 + MOMENT)
        seen.append(len(postgres.watches.due(DAY, 100)))

    assert seen == sorted(seen)
    assert seen[0] < len(MANY) / 4
    assert len(MANY) / 4 < seen[2] < len(MANY)
    assert seen[-1] == len(MANY)


def test_a_domain_that_two_people_watch_is_due_once(postgres: RealRig) -> None:
    for number in (7, 8):
        postgres.watches.add(postgres.person(number), SHOP)
    postgres.passes(DAY)

    assert list(postgres.watches.due(DAY, 10)) == [SHOP]


def test_a_domain_that_is_being_read_is_not_due(postgres: RealRig) -> None:
    postgres.watches.add(postgres.person(7), SHOP)
    postgres.passes(DAY)

    postgres.imports.request_checks(
        [SHOP], BulkRequest(CheckReason.SCHEDULE, DAY, "schedule:7", asked_by=7)
    )

    assert list(postgres.watches.due(DAY, 10)) == []
