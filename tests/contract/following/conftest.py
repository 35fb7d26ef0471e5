"""The product on a database whose clock the tests set."""

import pytest

from tests.contract.following.year.installation import installed
from tests.support.servers.embedded import heal


@pytest.fixture(scope="module")
def product(databases, valkey_server):
    heal(valkey_server)
    url = databases.empty()
    with installed(url, valkey_server.url) as made:
        yield made
    databases.drop(url)
