import pytest

from tests.contract.ad_volume.rival import Rival


@pytest.fixture
def rival(engine):
    return Rival(engine)
