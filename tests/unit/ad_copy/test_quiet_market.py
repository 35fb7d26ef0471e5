"""The rules for phrases invent no change among shops, and find the true ones.

`tests/bench/test_market.py` plays the same markets through the site. `SEEDS=3:5` chooses seeds 3
and 4, and pytest's `-s` shows the figures of a run that passes.
"""

import os

import pytest

from fixtures.emulator.market.shop_script import Shops
from tests.bench.market.score import Score
from tests.bench.market.serverless import score_without_servers

pytestmark = pytest.mark.proof

SEEDS = range(*map(int, os.environ.get("SEEDS", "0:8").split(":")))


def total_of(shops, seeds=SEEDS):
    total = Score()
    for seed in seeds:
        total += score_without_servers(seed, shops)
    print("", *total.faults, f"{len(seeds)} seeds, {shops}: {total}", sep="\n")  # noqa: T201
    return total


@pytest.mark.ci_cases("0", "5")
@pytest.mark.parametrize("seed", SEEDS)
def test_no_direction_is_claimed_where_no_price_moves(seed):
    total = total_of(Shops.QUIET, [seed])

    assert total.is_honest, str(total)


@pytest.mark.soak
def test_true_moves_are_found_and_none_is_invented():
    total = total_of(Shops.MOVING)

    assert total.meets_goals, str(total)
