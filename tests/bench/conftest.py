"""What several benchmarks share, because loading it takes minutes."""

import logging
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
import structlog

from ppcfetch.infrastructure.database.engine import make_engine
from tests.bench.baseline import GUARDED_RELEASE, run_release, unpack_baseline
from tests.bench.huge import load
from tests.bench.used_site import load_old_site, upgrade_site

UPGRADE = "import sys; from tests.bench.used_site import upgrade_site; upgrade_site(sys.argv[1])"


@pytest.fixture(autouse=True)
def _only_warnings():
    """Keep the log of each request from burying the results."""
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))


@pytest.fixture(scope="session")
def large_databases(request, databases, tmp_path_factory):
    """Load side by side what the chosen benchmarks need; return it by the name of its fixture."""
    wanted = {name for item in request.session.items for name in item.fixturenames}
    loaded, loads = {}, []
    with ThreadPoolExecutor(2) as beside:
        if "address" in wanted:
            loaded["address"] = databases.migrated()
            loads.append(beside.submit(lambda: print(f"\n{load(loaded['address'])}")))
        if "used_site" in wanted:
            loaded["used_site"] = url = databases.empty()
            load_old_site(url)
            if "guarded_site" in wanted:
                source = unpack_baseline(tmp_path_factory.mktemp("guarded"), GUARDED_RELEASE)
                loaded["guarded_site"] = source, (copy := databases.copy(url))
                loads.append(beside.submit(run_release, source, "-c", UPGRADE, copy))
            upgrade_site(url)
    for each in loads:
        each.result()
    return loaded


@pytest.fixture(scope="session")
def address(large_databases):
    """Return a database with a domain of two million ads and one of three hundred."""
    return large_databases["address"]


@pytest.fixture
def huge(databases, address):
    """Return an engine on a copy of the database with two million ads."""
    url = databases.copy(address)
    engine = make_engine(url, application="bench", pool_size=1, lease=timedelta(seconds=60))
    yield engine
    engine.dispose()
    databases.drop(url)


@pytest.fixture(scope="session")
def used_site(large_databases):
    """Return the database of a site after a year of use."""
    return large_databases["used_site"]


@pytest.fixture(scope="session")
def guarded_site(large_databases, used_site):
    """Return the files of `GUARDED_RELEASE`, and the used site as that release upgrades it."""
    return large_databases["guarded_site"]
