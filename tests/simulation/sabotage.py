"""Take out one safeguard at a time on a copy of the project, and print what noticed.

The untouched copy has to pass the same seeds and tests first.
"""

import argparse
import compileall
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from py_compile import PycInvalidationMode
from queue import SimpleQueue

from tests.simulation.mutants import ALL, SEEDS, Mutant
from tests.support.source import ROOT

COUNT = 200
"""How many seeds have a chance to notice."""
YEARS = "0:30"
"""The same for the simulated year."""
MAX_RUN_SECONDS = 600
"""A run without end counts as noticed. Slow tests get three times what they took untouched."""
COPIED = (
    "ppcfetch", "web", "workers", "migrations", "fixtures", "tests", "docs", "deploy",
    "pyproject.toml",
)  # fmt: skip
NOTICED = re.compile(r"^(?:(seed \d+); replay|(?:FAILED|ERROR) (\S+))", re.MULTILINE)


def main() -> int:
    """Return 1 if nothing noticed a sabotage, or the untouched code did not pass."""
    arguments = argparse.ArgumentParser(description=__doc__)
    arguments.add_argument("--only", default="", help="part of a clause, file or test")
    arguments.add_argument("--jobs", type=int, default=os.cpu_count(), help="copies side by side")
    given = arguments.parse_args()
    chosen = [one for one in ALL if given.only in f"{one.clause} {one.file} {one.caught_by}"]
    by_catcher = defaultdict(list)
    for mutant in chosen:
        by_catcher[mutant.caught_by].append(mutant)
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(given.jobs) as threads:
        copies = SimpleQueue()
        for number in range(min(given.jobs, len(by_catcher))):
            copy_project(copy := Path(folder) / str(number))
            # By hash: a sabotage may keep the size of a file and the second of its last change.
            mode = PycInvalidationMode.CHECKED_HASH
            compileall.compile_dir(copy, quiet=1, invalidation_mode=mode)
            copies.put(copy)
        groups = sorted(by_catcher.values(), key=len, reverse=True)
        noticed = sum(threads.map(partial(_count_noticed, copies), groups))
    _print_line(f"\n{noticed} of {len(chosen)} were noticed")
    return int(noticed < len(chosen))


def copy_project(copy: Path, *, compiled: bool = False) -> None:
    """Copy the code and its tests, so that a sabotage is seen nowhere else."""
    copy.mkdir()
    # Other test processes write compiled files under a temporary name, which may vanish.
    ignore = shutil.ignore_patterns("*.pyc.*" if compiled else "__pycache__")
    for name in COPIED:
        source = ROOT / name
        if source.is_dir():
            shutil.copytree(source, copy / name, ignore=ignore)
        else:
            shutil.copy(source, copy / name)
    (copy / "README.md").touch()


def copy_sabotaged(copy: Path, mutant: Mutant) -> None:
    """Copy the project without one safeguard; only that file has to be compiled again."""
    copy_project(copy, compiled=True)
    sabotage(copy, mutant)


def sabotage(copy: Path, mutant: Mutant) -> str:
    """Take a safeguard out of a copy; return the file's text as it was."""
    file = copy / mutant.file
    whole = file.read_text(encoding="utf-8")
    assert whole.count(mutant.old) == 1, f"{mutant.clause} does not fit {mutant.file}"
    file.write_text(mutant.applied_to(whole), encoding="utf-8")
    return whole


def run(copy: Path, catcher: str, timeout: float | None) -> str:
    """Run seeds or tests over a copy; return what failed first, nothing if all passed."""
    module = ["pytest", "-x", "-q", "-p", "no:randomly", "-p", "no:cacheprovider"]
    words = [*module, *catcher.split()]
    if catcher == SEEDS:
        words = ["tests.simulation", "--seeds", str(COUNT), "--most-broken", "1"]
    command = [sys.executable, "-m", *words]
    try:
        done = subprocess.run(
            command,
            cwd=copy,
            env=os.environ | {"YEARS": YEARS, "PYTHONPATH": str(copy)},
            capture_output=True,
            text=True,
            timeout=timeout,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return "a run without end"
    if not done.returncode:
        return ""
    found = NOTICED.search(done.stdout + done.stderr)
    return (found[1] or found[2]) if found else "a crash"


def _count_noticed(copies: SimpleQueue[Path], mutants: list[Mutant]) -> int:
    """Try mutants with one catcher on a free copy. None counts if the catcher fails anyway."""
    copy, catcher = copies.get(), mutants[0].caught_by
    began = time.monotonic()
    try:
        if failure := run(copy, catcher, None):
            _print_line(f"without any sabotage {catcher} fails: {failure}")
            return 0
        timeout = max(MAX_RUN_SECONDS, 3 * (time.monotonic() - began))
        return sum(_try(copy, one, timeout) for one in mutants)
    finally:
        copies.put(copy)


def _try(copy: Path, mutant: Mutant, timeout: float) -> bool:
    began = time.monotonic()
    whole = sabotage(copy, mutant)
    try:
        noticed = run(copy, mutant.caught_by, timeout)
    finally:
        (copy / mutant.file).write_text(whole, encoding="utf-8")
    seconds = time.monotonic() - began
    _print_line(
        f"{mutant.clause:66s}  {noticed or f'NOT NOTICED by {mutant.caught_by}'}  ({seconds:.0f} s)"
    )
    return bool(noticed)


def _print_line(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(main())
