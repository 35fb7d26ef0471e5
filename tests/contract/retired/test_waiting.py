"""Names from when checks waited for consent still do their work."""

from importlib import import_module

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import FetchReason
from ppcfetch.fetching.refresh.request import Request
from tests.contract.database_rig import stop_at_ceiling

SHOP = DomainName("shop.example")


def test_join_free_continues_a_stopped_check(postgres):
    [(job, _)] = postgres.ask(SHOP.name).jobs
    postgres.write(postgres.lease(job))
    stop_at_ceiling(postgres.engine, SHOP)
    join_free = import_module("ppcfetch.fetching.refresh.postgres.agreement").join_free

    with postgres.engine.begin() as connection:
        join_free(connection, Request(SHOP, FetchReason.COMMAND), job)

    assert postgres.run("SELECT state, pages FROM fetches") == [("active", 1)]


def test_describe_waiting_still_takes_sentences():
    limits = import_module("ppcfetch.fetching.refresh.postgres.spending").LIMITS

    said = import_module("ppcfetch.tracking.watches.due").describe_waiting(0, limits)

    assert said.startswith("1 check waits for its share of the plan. 2 checks wait for an allow")
