import pytest

from tests.contract.events.events_rig import Shop


@pytest.fixture
def shop(postgres):
    return Shop(postgres.engine)
