import pytest

from tests.contract.ad_volume.rival import Rival


@pytest.fixture
def rival(postgres):
    return Rival(postgres.engine)
