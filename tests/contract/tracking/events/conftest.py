import pytest

from tests.contract.tracking.events.events_rig import Shop


@pytest.fixture
def shop(engine):
    return Shop(engine)
