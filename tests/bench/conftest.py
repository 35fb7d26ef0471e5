"""What several benchmarks share, because loading it takes minutes."""

import logging
from datetime import timedelta

import pytest
import structlog

from ppcfetch.infrastructure.database.engine import make_engine
from tests.bench.huge import load
from tests.bench.used_site import load_old_site, upgrade_site


@pytest.fixture(autouse=True)
def _only_warnings():
    """Keep the log of each request from burying the results."""
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))


@pytest.fixture(scope="session")
def address(databases):
    """Return a database with a domain of two million ads and one of three hundred."""
    url = databases.migrated()
    print(f"\n{load(url)}")
    yield url
    databases.drop(url)


@pytest.fixture
def huge(databases, address):
    """Return an engine on a copy of the database with two million ads."""
    url = databases.copy(address)
    engine = make_engine(url, application="bench", pool_size=1, lease=timedelta(seconds=60))
    yield engine
    engine.dispose()
    databases.drop(url)


@pytest.fixture(scope="session")
def used_sites(databases):
    """Return the site after a year of use twice: as release 0.4.0 has it, and upgraded."""
    old = databases.empty()
    load_old_site(old)
    new = databases.copy(old)
    upgrade_site(new)
    yield old, new
    databases.drop(old)
    databases.drop(new)
