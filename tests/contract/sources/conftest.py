import pytest

from tests.support.archives.emulated import running_emulator


@pytest.fixture
def server():
    with running_emulator() as running:
        yield running
