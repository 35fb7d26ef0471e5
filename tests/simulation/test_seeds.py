"""Many orders of events and faults, each compared with the promises of the protocol."""

import pytest

from tests.simulation.faults import KINDS
from tests.simulation.mutants import CI_SEED_COUNT
from tests.simulation.run import Summary, explain, run_seeds
from tests.simulation.world import World

FEW = range(20)
FURTHER = range(FEW.stop, CI_SEED_COUNT)
MANY = range(FEW.stop, 320)
MIN_HITS = 5

pytestmark = pytest.mark.timeout(1800)


@pytest.fixture(scope="module")
def summary() -> Summary:
    """What happened in many seeds."""
    return run_seeds(MANY)


def test_a_few_orders_of_events_break_no_promise() -> None:
    few = run_seeds(FEW)

    assert not few.broken, explain(few)
    assert few.pages > 5 * few.seeds


@pytest.mark.proof
def test_further_orders_of_events_break_no_promise() -> None:
    further = run_seeds(FURTHER)

    assert not further.broken, explain(further)
    assert further.pages > 5 * further.seeds


@pytest.mark.soak
def test_no_order_of_events_breaks_a_promise(summary: Summary) -> None:
    assert not summary.broken, explain(summary)


@pytest.mark.soak
def test_every_kind_of_fault_met_work_in_flight(summary: Summary) -> None:
    kinds = [*KINDS, "clog", "poison", "crash after progress", "egress broken"]
    rare = {kind: hits for kind in kinds if (hits := summary.hits[kind]) < MIN_HITS}

    assert rare == {}


@pytest.mark.soak
def test_late_workers_tried_to_write(summary: Summary) -> None:
    """Otherwise this proves nothing about the fence."""
    assert summary.refused_writes >= MIN_HITS


@pytest.mark.soak
def test_leases_were_ended_early_on_true_and_on_false_evidence(summary: Summary) -> None:
    kinds = ("dead holder", "living holder", "dropped")

    assert [kind for kind in kinds if summary.expired[kind] < MIN_HITS] == []


@pytest.mark.soak
def test_walks_had_laps_and_were_refreshed_and_compared_with_the_archive(summary: Summary) -> None:
    """Otherwise this proves nothing about them."""
    kinds = ("laps", "refreshes", "out_of_order", "complete")

    assert {kind: summary.walks[kind] for kind in kinds if summary.walks[kind] < MIN_HITS} == {}


@pytest.mark.soak
def test_most_of_what_was_asked_for_was_read_to_its_end(summary: Summary) -> None:
    assert summary.acknowledged > 2 * summary.seeds
    assert summary.pages > 5 * summary.seeds


@pytest.mark.parametrize("seed", [7, 191, 1024])
def test_a_seed_always_gives_the_same_story(seed: int) -> None:
    first, second = World(seed), World(seed)

    first.run()
    second.run()

    assert first.story
    assert second.story == first.story
    assert second.scheduler.steps == first.scheduler.steps
