"""Fixtures: data of a PostgreSQL that has run before."""

import subprocess
from functools import cache

import pytest

from tests.support.servers.chosen import (
    ChosenPostgres,
)


@pytest.fixture(scope="session")
def copy_cluster(server_folder):
    """Return a function that fills a new folder, much faster than initdb would."""

    @cache
    def original():
        with ChosenPostgres(server_folder / "original", durable=False) as server:
            return server.folder

    def copy(folder):
        subprocess.run(["cp", "-a", original(), folder], check=True)  # keeps the owners
        (folder / "socket").unlink()

    return copy
