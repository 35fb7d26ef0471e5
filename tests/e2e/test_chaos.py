"""After random faults on real servers and four workers, nothing is lost or doubled.

CI plays the faults that docs/protocol.md names, and `make soak-tests` every kind of fault.
`make soak` plays more schedules, and also judges how soon work continues.
"""

from functools import cache

import pytest

from tests.e2e.chaos.books import Figures
from tests.e2e.chaos.faults import FAULTS, schedule
from tests.e2e.chaos.lanes import at_once
from tests.e2e.chaos.many import Outcome, is_late, play_many
from tests.support.moved_clock import COMPILER, needs_the_real_clock
from tests.support.servers.embedded import require

CANDIDATES = range(1000)
"""The more seeds there are to choose from, the fewer are needed."""
FAULTS_IN_THE_MANUAL = frozenset(
    {
        "worker killed",
        "worker suspended",
        "redis link one-way",
        "redis clock set back",
        "redis emptied",
        "redis full",
        "redis rewound to an older copy",
        "database rewound by its last commits",
    }
)


@cache
def covering_seeds(faults: frozenset[str] = frozenset(FAULTS)) -> list[int]:
    """Return few seeds whose schedules together have all these kinds of fault."""
    kinds = {seed: {event.kind for event in schedule(seed)} for seed in CANDIDATES}
    missing, seeds = set(faults), []
    while missing:
        seeds.append(max(kinds, key=lambda seed: len(kinds[seed] & missing)))
        missing -= kinds.pop(seeds[-1])
    return seeds


@pytest.mark.proof
@pytest.mark.ci_cases("in the manual")
@pytest.mark.parametrize(
    "faults", [FAULTS_IN_THE_MANUAL, frozenset(FAULTS)], ids=["in the manual", "all"]
)
@pytest.mark.timeout(1800)
@needs_the_real_clock("this test sets the clock of Redis from the real one")
def test_random_faults_on_real_servers_lose_and_double_nothing(faults: frozenset[str]) -> None:
    """Some workers must also have tried to write too late, or the run would prove nothing."""
    require("a C compiler for Linux", found=COMPILER)
    seeds = covering_seeds(faults)
    # Other tests run meanwhile. With a lane for every core, the short leases can starve for good.
    lanes = at_once(timed=True)

    outcome = play_many(seeds, at_once=lanes, print_line=lambda _line: None, timed=False)
    # On a busy machine no write may have come too late. Further schedules add to the same books.
    while not outcome.together.stale_writes_refused and len(seeds) < 3 * len(covering_seeds()):
        seeds = [*seeds, len(CANDIDATES) + len(seeds)]
        further = play_many(seeds[-1:], at_once=1, print_line=lambda _line: None, timed=False)
        outcome.together.add(further.together)
        outcome.failed.update(further.failed)

    assert not outcome.faults(), "\n".join(outcome.faults())
    assert outcome.together.schedules == len(seeds)


def test_a_run_without_late_writers_proves_nothing() -> None:
    few, enough = (
        Outcome(Figures(schedules=30, stale_writes_refused=refused)) for refused in (4, 5)
    )

    assert few.faults() == ["only 4 stale writes came up, not 5: this proved nothing"]
    assert enough.faults() == []


def test_work_that_continues_too_late_is_noticed() -> None:
    assert [is_late(Figures(standstills=[leases])) for leases in (2.9, 3.1)] == [False, True]
    assert [is_late(Figures(recoveries=[leases])) for leases in (5.9, 6.1)] == [False, True]
    assert not is_late(Figures())


def test_the_schedules_of_every_run_draw_every_kind_of_fault() -> None:
    drawn = {event.kind for seed in covering_seeds() for event in schedule(seed)}

    assert drawn == {"", "database link of the busiest worker stalls", *FAULTS}


def test_a_seed_gives_the_same_schedule_again() -> None:
    """This way a failure can be replayed."""
    first, again, other = ([(e.at, e.kind) for e in schedule(seed)] for seed in (3, 3, 4))

    assert first == again
    assert first != other
