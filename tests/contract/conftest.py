"""Fixtures: ports on fakes and on real servers."""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import timedelta
from functools import cache
from pathlib import Path

import pytest
from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.contract import database_rig
from tests.contract.cli.commands_rig import Commands
from tests.contract.queue.redis.stream_rig import FakeRig, RealRig, Rig
from tests.support.servers.embedded import Databases, flush, heal
from tests.support.servers.matrix import CHOSEN, REAL, program_of


@pytest.fixture(scope="session")
def emptied_redis(
    valkey_server: EmbeddedValkey, server_folder: Path
) -> Iterator[Callable[[str], str]]:
    """Return a function that empties a server of the matrix and returns its address."""
    with ExitStack() as stack:

        @cache
        def start(name: str) -> EmbeddedValkey:
            if name == CHOSEN:
                return valkey_server
            server = EmbeddedValkey(server_folder / name, binary=program_of(name))
            stack.callback(server.destroy)
            return stack.enter_context(server)

        def empty(name: str) -> str:
            server = start(name)
            heal(server)
            flush(server.url)
            return server.url

        yield empty


@pytest.fixture(params=REAL)
def real_redis_url(request: pytest.FixtureRequest, emptied_redis) -> str:
    """Return the address of each real server in turn."""
    return emptied_redis(request.param)


@pytest.fixture
def real(real_redis_url: str) -> Iterator[RealRig]:
    """Open the stream's ports on each real server."""
    rig = RealRig(real_redis_url)
    yield rig
    rig.close()


@pytest.fixture(params=["fake", *REAL])
def rig(request: pytest.FixtureRequest, emptied_redis) -> Iterator[Rig]:
    """Open the stream's ports on the Redis in memory and on each real server."""
    if request.param == "fake":
        yield FakeRig()
        return
    real = RealRig(emptied_redis(request.param))
    yield real
    real.close()


@pytest.fixture(scope="module")
def postgres_rig(databases: Databases) -> Iterator[database_rig.RealRig]:
    """Create one database per module, because emptying it is faster than creating another."""
    url = databases.migrated()
    real = database_rig.RealRig(url)
    yield real
    real.close()
    databases.drop(url)


@pytest.fixture
def postgres(postgres_rig: database_rig.RealRig) -> database_rig.RealRig:
    """Return the ports on an empty PostgreSQL database."""
    postgres_rig.empty()
    return postgres_rig


@pytest.fixture
def engine(database_url: str) -> Iterator[Engine]:
    """Open connections like those of a worker to a new database."""
    made = make_engine(database_url, application="test", pool_size=8, lease=timedelta(seconds=30))
    yield made
    made.dispose()


@pytest.fixture
def threads() -> Iterator[ThreadPoolExecutor]:
    """Start threads for calls that meet in the database."""
    with ThreadPoolExecutor(8) as pool:
        yield pool


@pytest.fixture(params=["fake", "postgres"])
def database(request: pytest.FixtureRequest) -> database_rig.Rig:
    """Return the ports on the database in memory and on PostgreSQL."""
    if request.param == "fake":
        return database_rig.FakeRig()
    real = request.getfixturevalue("postgres")
    assert isinstance(real, database_rig.RealRig)
    return real


@pytest.fixture
def commands(postgres: database_rig.RealRig, redis_url: str) -> Iterator[Commands]:
    """The command line on real servers."""
    made = Commands(postgres, redis_url, postgres.url)
    yield made
    made.redis.close()
