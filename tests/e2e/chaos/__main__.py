"""`python -m tests.e2e.chaos --schedules 100 --json FILE`: play schedules and write the figures.

A schedule that fails keeps its folder with all logs, and its seed is printed. `--first 17
--schedules 1` repeats the faults of seed 17. The timing of the processes varies, so a rare failure
may take several attempts to reproduce.
"""

import argparse
import json
import logging
import sys
from pathlib import Path

import structlog

from tests.e2e.chaos.lanes import at_once
from tests.e2e.chaos.many import Outcome, play_many


def main() -> int:
    """Play the chosen schedules; return 1 when one failed."""
    parser = argparse.ArgumentParser(prog="python -m tests.e2e.chaos", description=__doc__)
    parser.add_argument("--first", type=int, default=0)
    parser.add_argument("--schedules", type=int, default=100)
    parser.add_argument("--at-once", type=int, help="by default, as many as there are cores for")
    parser.add_argument("--json", type=Path)
    parser.add_argument("--untimed", action="store_true", help="as make proof: judge no speed")
    chosen = parser.parse_args()
    level = structlog.make_filtering_bound_logger(logging.ERROR)
    structlog.configure(wrapper_class=level)

    def keep(outcome: Outcome) -> None:
        if chosen.json is not None:
            text = json.dumps(outcome.shown(), indent=2, sort_keys=True)
            chosen.json.write_text(f"{text}\n", encoding="utf-8")

    seeds = range(chosen.first, chosen.first + chosen.schedules)
    timed = not chosen.untimed
    lanes = chosen.at_once or at_once(timed=timed)
    outcome = play_many(seeds, at_once=lanes, print_line=_print_line, keep=keep, timed=timed)
    faults = outcome.faults()
    for fault in faults:
        _print_line(fault)
    return int(bool(faults))


def _print_line(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(main())
