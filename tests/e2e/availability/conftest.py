"""Servers of a test's own, and the product on them."""

from contextlib import ExitStack

import pytest

from ppcfetch.infrastructure.database.migrate import upgrade
from tests.e2e.deployment import Deployment
from tests.support.servers.daemons import daemons


@pytest.fixture
def prepare():
    with daemons() as made:
        yield made


@pytest.fixture
def install(prepare, tmp_path, fork_server):
    """Return a function that creates the tables and starts the emulator."""
    with ExitStack() as stack:

        def on(database, redis, **settings):
            upgrade(database)
            (tmp_path / "var").mkdir()
            settings["PPCFETCH_DATABASE_URL"] = database
            deployment = Deployment(tmp_path, database, redis, settings, fork_server=fork_server)
            stack.callback(deployment.stop)
            deployment.start_archive()
            return deployment

        yield on
