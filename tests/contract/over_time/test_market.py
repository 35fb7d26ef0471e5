"""One seed of each invented market, from its ads to the weekly e-mails and the client report."""

import pytest

from fixtures.emulator.market.shop_script import Shops
from tests.bench.market.agency import open_agency
from tests.bench.market.shop_score import score_told

pytestmark = pytest.mark.soak


@pytest.fixture
def follow(empty_database_url, redis_url):
    with open_agency(empty_database_url, redis_url) as agency:
        yield lambda seed, shops=None: score_told(seed, shops, agency.follow(seed, shops))


def described(result):
    return "\n".join([str(result), *result.faults])


def test_a_markets_true_moves_are_told_and_its_noise_is_not(follow):
    result = follow(0)

    assert result.meets_goals, described(result)


def test_no_direction_is_claimed_about_quiet_shops(follow):
    result = follow(2, Shops.QUIET)

    assert result.is_honest, described(result)


def test_the_changes_of_moving_shops_are_told_and_none_is_invented(follow):
    result = follow(0, Shops.MOVING)

    assert result.meets_goals, described(result)
