"""One seed of the invented market, from its ads to the weekly e-mails and the client report."""

import pytest

from fixtures.emulator.market.play import play
from tests.bench.market.agency import open_agency
from tests.bench.market.score import score


@pytest.mark.proof
def test_a_markets_true_moves_are_told_and_its_noise_is_not(empty_database_url, redis_url):
    with open_agency(empty_database_url, redis_url) as agency:
        told = agency.follow(0)

    result = score(0, play(0), told)

    assert result.meets_goals, "\n".join([str(result), *result.faults])
