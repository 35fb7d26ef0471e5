"""What several benchmarks share, because loading it takes minutes."""

import logging
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from functools import partial

import pytest
import structlog

from ppcfetch.infrastructure.database.engine import make_engine
from tests.bench.baseline import GUARDED_RELEASE, run_release, unpack_baseline
from tests.bench.huge import load
from tests.bench.kept import FOLDER, KeptDatabases
from tests.bench.used_site import load_old_site, load_site, upgrade_site
from tests.support.servers.chosen import (
    ChosenPostgres,
)
from tests.support.servers.embedded import Databases

UPGRADE = "import sys; from tests.bench.used_site import upgrade_site; upgrade_site(sys.argv[1])"


@pytest.fixture(autouse=True)
def _only_warnings():
    """Keep the log of each request from burying the results."""
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))


def _wanted(request):
    """Return the fixtures of large databases that the chosen benchmarks need."""
    used = {name for item in request.session.items for name in item.fixturenames}
    return used & {"address", "used_site", "guarded_site", "tenth_of_site"}


@pytest.fixture(scope="session")
def postgres_server(request, server_folder):
    """Start the PostgreSQL that keeps the large databases, or a new one if none is needed."""
    folder = FOLDER if _wanted(request) else server_folder
    with ChosenPostgres(folder / "postgres", durable=False) as server:
        kept = KeptDatabases(Databases(server))
        kept.drop_others()
        yield server
        kept.drop_others()
    if folder != FOLDER:
        server.destroy()


@pytest.fixture(scope="session")
def guarded_source(tmp_path_factory):
    """Return the files of `GUARDED_RELEASE`."""
    return unpack_baseline(tmp_path_factory.mktemp("guarded"), GUARDED_RELEASE)


@pytest.fixture(scope="session")
def kept(request, databases):
    """Load side by side the large databases that are needed and not yet kept."""
    kept = KeptDatabases(databases)
    missing = {name for name in _wanted(request) if not kept.has(name)}

    def fill(name, url, loader):
        if loaded := loader(url):
            print(f"\n{loaded}")
        kept.keep(name, url)

    loaders = {"used_site": upgrade_site}
    if "guarded_site" in missing:
        source = request.getfixturevalue("guarded_source")
        loaders["guarded_site"] = partial(run_release, source, "-c", UPGRADE)
    with ThreadPoolExecutor(3) as beside:
        loads = []
        if "address" in missing:
            loads.append(beside.submit(fill, "address", databases.migrated(), load))
        if sites := missing & loaders.keys():
            load_old_site(old := databases.empty())
            loads += [beside.submit(fill, one, databases.copy(old), loaders[one]) for one in sites]
        if "tenth_of_site" in missing:
            tenth = partial(load_site, markets=1)
            loads.append(beside.submit(fill, "tenth_of_site", databases.empty(), tenth))
    for each in loads:
        each.result()
    return kept


@pytest.fixture(scope="session")
def address(kept):
    """Return a database with a domain of two million ads and one of three hundred."""
    return kept.copy("address")


@pytest.fixture
def huge(databases, address):
    """Return an engine on a copy of the database with two million ads."""
    url = databases.copy(address)
    engine = make_engine(url, application="bench", pool_size=1, lease=timedelta(seconds=60))
    yield engine
    engine.dispose()
    databases.drop(url)


@pytest.fixture(scope="session")
def used_site(kept):
    """Return the database of a site after a year of use."""
    return kept.copy("used_site")


@pytest.fixture(scope="session")
def tenth_of_site(kept):
    """Return a database with the first of the used site's ten markets."""
    return kept.copy("tenth_of_site")


@pytest.fixture(scope="session")
def guarded_site(kept, guarded_source):
    """Return the files of `GUARDED_RELEASE`, and the used site as that release upgrades it."""
    return guarded_source, kept.copy("guarded_site")
