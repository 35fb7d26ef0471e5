"""Names from when checks waited for consent still do their work."""

from importlib import import_module

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import FetchReason
from ppcfetch.fetching.refresh.request import RefreshRequest
from tests.contract.database_rig import stop_at_ceiling

SHOP = DomainName("shop.example")


def test_join_free_continues_a_stopped_check(postgres):
    [(job, _)] = postgres.ask(SHOP.name).jobs
    postgres.write(postgres.lease(job))
    stop_at_ceiling(postgres.engine, SHOP)
    join_free = import_module("ppcfetch.fetching.refresh.postgres.agreement").join_free

    with postgres.engine.begin() as connection:
        join_free(connection, RefreshRequest(SHOP, FetchReason.COMMAND), job)

    assert postgres.run("SELECT state, pages FROM fetches") == [("active", 1)]


def test_stays_in_bulk_goes_by_the_person_s_limit(postgres):
    person = postgres.person(7)
    postgres.ask("other.example", who=person)
    fetch = postgres.ask(SHOP.name, FetchReason.IMPORT).fetch
    stays_in_bulk = import_module("ppcfetch.fetching.refresh.postgres.promotion").stays_in_bulk

    with postgres.engine.begin() as connection:
        assert stays_in_bulk(
            connection, RefreshRequest(SHOP, FetchReason.PERSON, person, limit=1), fetch
        )
        assert not stays_in_bulk(
            connection, RefreshRequest(SHOP, FetchReason.PERSON, person), fetch
        )


def test_describe_waiting_still_takes_sentences():
    limits = import_module("ppcfetch.fetching.refresh.postgres.spending").LIMITS

    said = import_module("ppcfetch.tracking.watches.due").describe_waiting(0, limits)

    assert said.startswith("1 check waits for its share of the plan. 2 checks wait for an allow")
