"""A year of lists, checks and messages for each seed.

`YEARS=7:8 make test T=tests/contract/over_time/test_year.py` replays seed 7, and
`YEARS=0:1000` runs a thousand. A failure prints its steps.
"""

import os

import hypothesis
import pytest
from hypothesis.stateful import run_state_machine_as_test

from tests.contract.over_time.year.machine import Year
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

LONG = 30
"""Seeds of `make soak`. Later ones take fewer steps, so that a thousand are affordable."""
SEEDS = range(*map(int, os.environ.get("YEARS", sample("0:9", soak="0:30")).split(":")))
ONE_RUN = hypothesis.settings(
    max_examples=1,
    phases=[hypothesis.Phase.generate],
    deadline=None,
    database=None,
    suppress_health_check=list(hypothesis.HealthCheck),
)


@pytest.mark.ci_cases("0", "1", "3", "5", "7", "8")  # Each notices a mutant.
@pytest.mark.parametrize("seed", SEEDS)
def test_the_product_agrees_with_the_model_for_a_year(product, seed):
    settings = hypothesis.settings(ONE_RUN, stateful_step_count=25 if seed < LONG else 8)
    run_state_machine_as_test(hypothesis.seed(seed)(lambda: Year(product, seed)), settings=settings)
