"""The product on a database whose clock the tests set."""

from contextlib import ExitStack, nullcontext

import pytest

from tests.contract.over_time.billed_rig import BilledSite
from tests.contract.over_time.steady_shop import MORNING, Checker
from tests.contract.over_time.year.installation import installed, prepare_for_installing
from tests.support.servers.embedded import heal
from tests.support.servers.plans import keeping_plans


@pytest.fixture(scope="module")
def product(request, databases, valkey_server):
    heal(valkey_server)
    url = databases.prepared(prepare_for_installing)
    is_timed = request.path.parent.name == "bench"
    with (
        nullcontext() if is_timed else keeping_plans(url),
        installed(url, valkey_server.url) as made,
    ):
        yield made
    databases.drop(url)


@pytest.fixture
def start(product):
    """Start the product with an emulated provider."""
    with ExitStack() as stack:

        def started(*arguments, **plan):
            site = BilledSite(product, *arguments, **plan)
            stack.enter_context(site.worker.stack)
            return site

        yield started


@pytest.fixture
def checker_of(start):
    """Start the product with a large plan, to check one steady shop."""

    def started(shop, source="serpapi", *, by_advertiser=False, **settings):
        plan = {"per_month": 30_000, "per_hour": 6_000}
        site = start(source, {"ask_above_pages": 1000, **settings}, start=MORNING, **plan)
        return Checker(site, shop, by_advertiser=by_advertiser)

    return started
