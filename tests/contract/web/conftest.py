"""The site that tests of this folder look at."""

from collections.abc import Iterator
from functools import cache

import pytest

from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.support.logins import as_login
from tests.support.servers.embedded import Databases, flush, heal
from tests.support.site import Site, open_test_site


@cache
def _granted_database(databases: Databases) -> str:
    url = databases.migrated()
    as_login(url, "site")
    return url


@pytest.fixture(scope="module")
def shared_site(databases: Databases, valkey_server: EmbeddedValkey) -> Iterator[Site]:
    """One site for a module: clearing it costs less than creating another."""
    url = databases.copy(_granted_database(databases))
    with open_test_site(url, valkey_server.url) as site:
        yield site
    databases.drop(url)


@pytest.fixture
def site(shared_site: Site, valkey_server: EmbeddedValkey) -> Site:
    """A site without data, on which three people have accounts."""
    heal(valkey_server)
    flush(valkey_server.url)
    shared_site.clear()
    return shared_site
