"""The site that tests of this folder look at."""

from collections.abc import Iterator
from contextlib import ExitStack
from functools import cache

import pytest

from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.support.logins import as_login
from tests.support.servers.embedded import Databases, flush, heal
from tests.support.servers.plans import keeping_plans
from tests.support.site import Site, open_test_site

_MAX_GROWTH_BYTES = 8 * 1024 * 1024


@cache
def _granted_database(databases: Databases) -> str:
    url = databases.migrated()
    as_login(url, "site")
    return url


class _KeptSite:
    """Hands one site from file to file, because its templates and plans are costly to make again.

    Clearing a site leaves the planner's statistics and the dead rows behind. They would change the
    plans of later tests, so the site is replaced after a file that has analysed or grown it.
    """

    def __init__(self, databases: Databases, redis_url: str, stack: ExitStack) -> None:
        self._databases, self._redis_url, self._stack = databases, redis_url, stack
        self._open()

    def for_next_file(self) -> Site:
        statistics, size = self._measure()
        if statistics != self._statistics or size > self._size + _MAX_GROWTH_BYTES:
            self._stack.close()
            self._open()
        return self._site

    def _open(self) -> None:
        url = self._databases.copy(_granted_database(self._databases))
        self._stack.callback(self._databases.drop, url)
        self._stack.enter_context(keeping_plans(url))
        self._site = self._stack.enter_context(open_test_site(url, self._redis_url))
        self._statistics, self._size = self._measure()

    def _measure(self) -> tuple[int, int]:
        [(statistics, size)] = self._site.run(
            "SELECT count(*), pg_database_size(current_database()) FROM pg_statistic"
        )
        return statistics, size


@pytest.fixture(scope="package")
def kept_site(databases: Databases, valkey_server: EmbeddedValkey) -> Iterator[_KeptSite]:
    """Keep a site only while this folder's tests run, because other tests kill the servers."""
    with ExitStack() as stack:
        yield _KeptSite(databases, valkey_server.url, stack)


@pytest.fixture(scope="module")
def shared_site(kept_site: _KeptSite) -> Site:
    """The site for all tests of a file. It has earlier tests' rows until it is cleared."""
    return kept_site.for_next_file()


@pytest.fixture
def site(shared_site: Site, valkey_server: EmbeddedValkey) -> Site:
    """A site without data, on which three people have accounts."""
    heal(valkey_server)
    flush(valkey_server.url)
    shared_site.clear()
    return shared_site
