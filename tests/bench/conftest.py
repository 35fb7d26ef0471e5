"""What several benchmarks share, because loading it takes minutes."""

import logging
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from functools import partial

import pytest
import structlog

from ppcfetch.infrastructure.database.engine import make_engine
from tests.bench.baseline import unpack_baseline
from tests.bench.huge import load
from tests.bench.kept import FOLDER, KeptDatabases
from tests.bench.used_site import load_site
from tests.support.servers.chosen import (
    ChosenPostgres,
)
from tests.support.servers.embedded import Databases


@pytest.fixture(autouse=True)
def _only_warnings():
    """Keep the log of each request from burying the results."""
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))


def _wanted(request):
    """Return the fixtures of large databases that the chosen benchmarks need."""
    used = {name for item in request.session.items for name in item.fixturenames}
    return used & {"address", "used_site", "tenth_of_site"}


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
    return unpack_baseline(tmp_path_factory.mktemp("guarded"))


@pytest.fixture(scope="session")
def kept(request, databases):
    """Load side by side the large databases that are needed and not yet kept."""
    kept = KeptDatabases(databases)
    missing = {name for name in _wanted(request) if not kept.has(name)}

    def fill(name, url, loader):
        if loaded := loader(url):
            print(f"\n{loaded}")
        kept.keep(name, url)

    loaders = {
        "address": (databases.migrated, load),
        "used_site": (databases.empty, load_site),
        "tenth_of_site": (databases.empty, partial(load_site, markets=1)),
    }
    with ThreadPoolExecutor(len(loaders)) as beside:
        loads = []
        for name in sorted(missing):
            create, loader = loaders[name]
            loads.append(beside.submit(fill, name, create(), loader))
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


@pytest.fixture(scope="module")
def used_site(kept, databases):
    """Yield the database of a site after a year of use."""
    url = kept.copy("used_site")
    yield url
    databases.drop(url)


@pytest.fixture(scope="module")
def tenth_of_site(kept, databases):
    """Yield a database with the first of the used site's ten markets."""
    url = kept.copy("tenth_of_site")
    yield url
    databases.drop(url)
