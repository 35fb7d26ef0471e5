"""The product as processes, for each test."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.deployment import Deployment
from tests.e2e.fork_server import ForkServer


@pytest.fixture
def deployment(
    database_url: str, redis_url: str, tmp_path: Path, fork_server: ForkServer
) -> Iterator[Deployment]:
    """Start the emulator; tests start workers and the site themselves."""
    made = Deployment(tmp_path, database_url, redis_url, fork_server=fork_server)
    try:
        made.start_archive()
        yield made
    finally:
        made.stop()
