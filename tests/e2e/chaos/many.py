"""Play many schedules, several at once, and add up their figures."""

import shutil
import traceback
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from queue import SimpleQueue
from tempfile import mkdtemp
from typing import Any

from tests.e2e.chaos.books import Figures
from tests.e2e.chaos.lanes import Lane, lanes
from tests.e2e.chaos.run import Failed, play

MIN_REFUSED = 5
"""With fewer stale writes a run has proven nothing."""
MIN_SCHEDULES = 10
"""Runs of fewer schedules need one stale write."""

MAX_STANDSTILL = 3.0
"""For how many leases a pool with due jobs may store no page."""
MAX_RECOVERY = 6.0
"""After how many leases each due job must have continued; others may have their turn first."""

type PrintLine = Callable[[str], None]


@dataclass
class Outcome:
    """The results of the schedules so far, by seed."""

    together: Figures = field(default_factory=Figures)
    failed: dict[int, str] = field(default_factory=dict)
    """What went wrong."""

    def faults(self) -> list[str]:
        """Return what is wrong with the run as a whole."""
        figures, wrong = self.together, list(self.failed.values())
        if (figures.lost, figures.doubled) != (0, 0):
            wrong.append(f"{figures.lost} lost and {figures.doubled} doubled")
        fewest = MIN_REFUSED if figures.schedules >= MIN_SCHEDULES else 1
        if figures.stale_writes_refused < fewest:
            refused = figures.stale_writes_refused
            wrong.append(f"only {refused} stale writes came up, not {fewest}: this proved nothing")
        return wrong

    def shown(self) -> dict[str, Any]:
        """Return all figures."""
        return {**self.together.shown(), "failed_seeds": list(self.failed)}


def play_many(
    seeds: Iterable[int],
    *,
    at_once: int,
    print_line: PrintLine,
    keep: Callable[[Outcome], None] = lambda _outcome: None,
    timed: bool = True,
) -> Outcome:
    """Play the schedule of each seed; one that fails or is late keeps its folder.

    If it is `timed` and work continued too late, the schedule is played again at the end, alone:
    the machine may have been busy. Nothing else gets a second try.
    """
    outcome, late = Outcome(), list[int]()
    with lanes(at_once, timed=timed) as free, ThreadPoolExecutor(at_once) as pool:
        for seed, figures, why in pool.map(lambda seed: _play(seed, free), seeds):
            if figures is None:
                outcome.failed[seed] = why
            else:
                outcome.together.add(figures)
                late += [seed] if why else []
            print_line(f"schedule {seed}: {why or figures}")
            keep(outcome)
        for seed in late:
            _, figures, why = _play(seed, free)
            if why:
                outcome.failed[seed] = f"schedule {seed}: {why}"
            print_line(f"schedule {seed} again, alone: {why or figures}")
            keep(outcome)
    return outcome


def is_late(figures: Figures) -> bool:
    """Return whether a pool stood still for too long, or a job continued too late."""
    still, slowest = (max(all_, default=0.0) for all_ in (figures.standstills, figures.recoveries))
    return still > MAX_STANDSTILL or slowest > MAX_RECOVERY


def _play(seed: int, free: SimpleQueue[Lane]) -> tuple[int, Figures | None, str]:
    folder = Path(mkdtemp(prefix=f"chaos-{seed}-"))
    lane = free.get()
    try:
        figures = play(seed, folder=folder, lane=lane)
    except Failed as wrong:
        return seed, None, f"{wrong}\n  its logs: {folder}"
    except Exception:  # noqa: BLE001 - the other schedules continue, and all are reported
        return seed, None, f"{traceback.format_exc(limit=-5)}\n  its logs: {folder}"
    finally:
        free.put(lane)
    if lane.timed and is_late(figures):
        return seed, figures, f"work continued too late: {figures}\n  its logs: {folder}"
    shutil.rmtree(folder, ignore_errors=True)
    return seed, figures, ""
