"""A site at the real archive's pace, on a clock that the tests set."""

from contextlib import ExitStack

import pytest

from tests.contract.checks.permits.paced_site import PacedSite, stopped_database
from tests.support.servers.embedded import heal


@pytest.fixture(scope="module")
def stopped(databases):
    url = databases.empty()
    with stopped_database(url) as postgres:
        yield postgres
    databases.drop(url)


@pytest.fixture
def open_site(stopped, valkey_server):
    """Return a function that replaces the last site by a new one."""
    heal(valkey_server)
    with ExitStack() as stack:

        def open_one(mix, **options):
            stack.close()
            site = PacedSite(stopped, valkey_server.url, mix, **options)
            stack.enter_context(site.stack)
            return site

        yield open_one
