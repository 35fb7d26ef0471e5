"""What several benchmarks share, because loading it takes minutes."""

import pytest

from tests.bench.huge import load


@pytest.fixture(scope="session")
def address(databases):
    """Return a database with a domain of two million ads and one of three hundred."""
    url = databases.migrated()
    print(f"\n{load(url)}")
    yield url
    databases.drop(url)
