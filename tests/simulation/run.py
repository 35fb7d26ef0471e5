"""Run seeds one after the other and add up what happened in them."""

import logging
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

import structlog

from ppcfetch.checks.lifecycle.check import CheckKind
from tests.simulation.ledger import Ledger
from tests.simulation.world import World


@dataclass
class Summary:
    """What happened in a number of seeds."""

    seeds: int = 0
    faults: Counter[str] = field(default_factory=Counter)
    hits: Counter[str] = field(default_factory=Counter)
    acknowledged: int = 0
    unclear: int = 0
    pages: int = 0
    starts: int = 0
    refused_writes: int = 0
    expired: Counter[str] = field(default_factory=Counter)
    steps: int = 0
    slowest: float = 0.0
    """In leases."""
    walks: Counter[str] = field(default_factory=Counter)
    broken: dict[int, list[str]] = field(default_factory=dict)

    def add(self, world: World, ledger: Ledger) -> None:
        """Count one more seed."""
        self.seeds += 1
        self.faults += ledger.faults
        self.hits += ledger.hits
        self.acknowledged += len(ledger.acknowledged)
        self.unclear += ledger.unclear
        self.pages += sum(ledger.commits.values())
        self.starts += sum(ledger.starts.values())
        self.refused_writes += ledger.refused_writes
        self.expired += ledger.expired
        self.steps += world.scheduler.steps
        self.walks += walks_of(world, ledger)
        self.slowest = max(self.slowest, ledger.slowest)
        if ledger.violations:
            self.broken[world.seed] = [*ledger.violations, *world.story]

    def figures(self) -> dict[str, Any]:
        """Return the figures that are published."""
        broken = [line for lines in self.broken.values() for line in lines]
        return {
            "seeds": self.seeds,
            "faults": dict(sorted(self.faults.items())),
            "faults_in_flight": dict(sorted(self.hits.items())),
            "kills": sum(
                self.faults[kind]
                for kind in ("kill", "stop and kill", "poison", "power cut", "crash after progress")
            ),
            "leases_ended_by_death": self.expired["dead holder"],
            "leases_ended_by_false_evidence": self.expired["living holder"],
            "leases_ended_by_their_holder": self.expired["dropped"],
            "pauses": self.faults["pause"],
            "stale_writes_refused": self.refused_writes,
            "acknowledged": self.acknowledged,
            "unclear": self.unclear,
            "pages": self.pages,
            "starts": self.starts,
            "steps": self.steps,
            "walks": dict(sorted(self.walks.items())),
            "lost": sum(line.startswith(("I1:", "I4")) for line in broken),
            "doubled": sum(line.startswith(("I2", "I3")) for line in broken),
            "slowest_recovery_in_leases": self.slowest,
            "broken": self.broken,
        }


def walks_of(world: World, ledger: Ledger) -> Counter[str]:
    """Count the kinds of checks in a run, and the ends that were compared with the archive."""
    database = world.database
    checks, rows = database.checks.values(), database.jobs.values()
    return Counter(
        laps=sum("lap" in row.job.checkpoint for row in rows),
        refreshes=sum(one.kind is CheckKind.SHORT for one in checks),
        out_of_order=sum(not one.in_order for one in checks),
        complete=ledger.complete,
    )


def run_seeds(seeds: Iterable[int], *, most_broken: int = 3) -> Summary:
    """Run seeds, at most until `most_broken` of them have broken a promise."""
    summary = Summary()
    with quiet_logs():
        for seed in seeds:
            world = World(seed)
            summary.add(world, world.run())
            if len(summary.broken) >= most_broken:
                break
    return summary


def explain(summary: Summary) -> str:
    """Return which seeds broke what, their stories, and how to replay them."""
    return "\n".join(
        line
        for seed, lines in summary.broken.items()
        for line in ("", f"seed {seed}; replay it: make simulate SEED={seed}", *lines)
    )


@contextmanager
def quiet_logs() -> Iterator[None]:
    """Make the product's logs cost next to nothing meanwhile."""
    before = structlog.get_config()
    structlog.configure(
        wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL),
        cache_logger_on_first_use=False,
    )
    try:
        yield
    finally:
        structlog.configure(**before)
