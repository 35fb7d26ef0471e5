"""Take out one safeguard at a time on a copy of the project, and print what noticed.

`noticed.json` names the test or seed that noticed each sabotage last time. That one is tried first,
and all of the sabotage's tests or seeds only if it misses. A failure counts only if the untouched
copy has passed the same tests or seeds. Every run brings the file up to date.

Only tests and seeds that CI runs can notice a sabotage.
"""

import argparse
import compileall
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cache, partial
from itertools import batched
from pathlib import Path
from py_compile import PycInvalidationMode
from queue import SimpleQueue
from threading import Lock

from tests.simulation.mutants import ALL, CI_SEED_COUNT, SEEDS, Mutant
from tests.support.source import ROOT

BATCH_SIZE = 12
"""How many sabotages share one run of their recorded tests on the untouched copy."""
MAX_RUN_SECONDS = 600
"""A run without end counts as noticed. Slow tests get three times what they took untouched."""
COPIED = (
    "ppcfetch", "web", "workers", "migrations", "fixtures", "tests", "docs", "deploy",
    "pyproject.toml", "Dockerfile", "docker-compose.yml",
)  # fmt: skip
RECORD = Path(__file__).with_name("noticed.json")
NOTICED = re.compile(
    r"^(?:(seed \d+); replay|(?:FAILED|ERROR) ([^\s\[]+(?:\[.*?\])?)(?: - |$))", re.MULTILINE
)
ENDLESS = "a run without end"


class Record:
    """The test or seed that last noticed each sabotage, kept in a JSON file."""

    def __init__(self, file: Path, mutants: Sequence[Mutant]) -> None:
        self._file, self._lock = file, Lock()
        kept = json.loads(file.read_text("utf-8")) if file.exists() else {}
        self._catchers = {
            one.clause: kept[one.clause]
            for one in mutants
            if _may_notice(kept.get(one.clause, ""), one)
        }

    def catcher_of(self, mutant: Mutant) -> str:
        """Return the test or seed, or an empty text if none is known."""
        return self._catchers.get(mutant.clause, "")

    def note(self, mutant: Mutant, catcher: str) -> None:
        """Write the file at once, so that an interrupted run keeps what it has learnt."""
        with self._lock:
            self._catchers.pop(mutant.clause, None)
            if _may_notice(catcher, mutant):
                self._catchers[mutant.clause] = catcher
            text = json.dumps(self._catchers, indent=2, sort_keys=True, ensure_ascii=False)
            self._file.write_text(f"{text}\n", "utf-8")


def main() -> int:
    """Return 1 if nothing noticed a sabotage, or the untouched code did not pass."""
    arguments = argparse.ArgumentParser(description=__doc__)
    arguments.add_argument("--only", default="", help="part of a clause, file or test")
    arguments.add_argument("--changed", metavar="COMMIT", help="only if file or tests differ")
    arguments.add_argument("--jobs", type=int, default=os.cpu_count(), help="copies side by side")
    given = arguments.parse_args()
    chosen = [one for one in ALL if given.only in f"{one.clause} {one.file} {one.caught_by}"]
    if given.changed:
        changed = _files_changed_since(given.changed)
        chosen = [one for one in chosen if changed & {one.file, *_test_files(one)}]
    batches = _make_batches(chosen)
    record = Record(RECORD, ALL)
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(given.jobs) as threads:
        copies = SimpleQueue()
        for number in range(min(given.jobs, len(batches))):
            copy_project(copy := Path(folder) / str(number))
            # By hash: a sabotage may keep the size of a file and the second of its last change.
            mode = PycInvalidationMode.CHECKED_HASH
            compileall.compile_dir(copy, quiet=1, invalidation_mode=mode)
            copies.put(copy)
        noticed = sum(threads.map(partial(_on_a_free_copy, copies, record), batches))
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


def run(copy: Path, catchers: Sequence[str], timeout: float | None) -> str:
    """Run seeds or tests over a copy; return what failed first, nothing if all passed."""
    for words in _commands(catchers):
        try:
            done = subprocess.run(
                [sys.executable, "-m", *words],
                cwd=copy,
                env=os.environ | {"PYTHONPATH": str(copy)},
                capture_output=True,
                text=True,
                timeout=timeout,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return ENDLESS
        if done.returncode:
            found = NOTICED.search(done.stdout + done.stderr)
            return (found[1] or found[2]) if found else "a crash"
    return ""


def count_noticed(copy: Path, record: Record, mutants: Sequence[Mutant]) -> int:
    """Try a batch of mutants, and note what noticed each. All need tests, or all need seeds."""

    @cache
    def time_allowed(*catchers: str) -> float | None:
        """Run tests or seeds on the untouched copy; return None if they fail or are missing."""
        began = time.monotonic()
        if failure := run(copy, catchers, None):
            _print_line(f"without any sabotage {' '.join(catchers)} fails: {failure}")
            return None
        return max(MAX_RUN_SECONDS, 3 * (time.monotonic() - began))

    recorded = sorted({record.catcher_of(one) for one in mutants} - {""})
    count = 0
    for mutant in mutants:
        began, noticed = time.monotonic(), ""
        last, every = record.catcher_of(mutant), mutant.caught_by.split()
        if last and (timeout := time_allowed(*recorded) or time_allowed(last)):
            failure = _try(copy, mutant, [last], timeout)
            noticed = last if failure in {last, ENDLESS} else ""
        if not noticed and (timeout := time_allowed(*every)):
            noticed = _try(copy, mutant, every, timeout)
        record.note(mutant, noticed)
        count += bool(noticed)
        result = noticed or f"NOT NOTICED by {mutant.caught_by}"
        _print_line(f"{mutant.clause:66s}  {result}  ({time.monotonic() - began:.0f} s)")
    return count


def _on_a_free_copy(copies: SimpleQueue[Path], record: Record, mutants: Sequence[Mutant]) -> int:
    copy = copies.get()
    try:
        return count_noticed(copy, record, mutants)
    finally:
        copies.put(copy)


def _try(copy: Path, mutant: Mutant, catchers: Sequence[str], timeout: float) -> str:
    whole = sabotage(copy, mutant)
    try:
        return run(copy, catchers, timeout)
    finally:
        (copy / mutant.file).write_text(whole, encoding="utf-8")


def _commands(catchers: Sequence[str]) -> list[list[str]]:
    """Return the modules, with their arguments, that run all seeds, single seeds, or tests."""
    simulation = ["tests.simulation", "--most-broken", "1", "--seeds"]
    if catchers[0] == SEEDS:
        return [[*simulation, str(CI_SEED_COUNT)]]
    if catchers[0].startswith("seed "):
        return [[*simulation, "1", "--first", one.removeprefix("seed ")] for one in catchers]
    options = ["-x", "-q", "-m", "not soak", "-p", "no:randomly", "-p", "no:cacheprovider"]
    return [["pytest", *options, *catchers]]


def _may_notice(catcher: str, mutant: Mutant) -> bool:
    """Return whether a test or seed is among those that the mutant names."""
    if mutant.caught_by == SEEDS:
        return catcher in {f"seed {number}" for number in range(CI_SEED_COUNT)}
    return any(
        catcher == one or catcher.startswith((f"{one}::", f"{one}["))
        for one in mutant.caught_by.split()
    )


def _make_batches(mutants: Sequence[Mutant]) -> list[tuple[Mutant, ...]]:
    """Divide the mutants into batches with similar tests. The quick unit tests come last."""
    needing_seeds = [mutant for mutant in mutants if mutant.caught_by == SEEDS]
    needing_tests = [mutant for mutant in mutants if mutant.caught_by != SEEDS]
    needing_tests.sort(key=lambda mutant: mutant.caught_by)
    return [
        *batched(needing_seeds, BATCH_SIZE, strict=False),
        *batched(needing_tests, BATCH_SIZE, strict=False),
    ]


def _test_files(mutant: Mutant) -> list[str]:
    return [one.partition("::")[0] for one in mutant.caught_by.split()]


def _files_changed_since(commit: str) -> set[str]:
    command = ["git", "diff", "--name-only", commit, "--"]
    return set(subprocess.check_output(command, cwd=ROOT, text=True).splitlines())


def _print_line(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(main())
