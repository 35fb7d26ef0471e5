"""The crash matrix and the chaos runs fail if a safeguard is missing."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.simulation.mutants import Mutant
from tests.simulation.sabotage import copy_sabotaged
from tests.support.servers.embedded import short_folder

pytestmark = pytest.mark.soak

CHAOS = "tests.e2e.chaos --first 3 --schedules 1 --untimed"
MATRIX = "pytest -q -p no:cacheprovider tests/e2e/test_crash_matrix.py -k no_crash_at_any_step"
KINDS = "ppcfetch/queue/postgres/kinds.py"
CHECKPOINT = "SET checkpoint = %(checkpoint)s,\n    pages"
CHECKS = "ppcfetch/checks/lifecycle/postgres/checks.py"
COMMITTED = "self._engine.begin() as connection:\n            row, joined"
NOT_COMMITTED = "self._engine.connect() as connection:\n            row, joined"
RECEIVER = "workers/receiver.py"
RECOVER = "self._recover(limit) or self._recover_at_startup(limit)"

SABOTAGES = (
    (MATRIX, Mutant("", KINDS, CHECKPOINT, "SET pages", "after/pages.write_page:plain:2:kill")),
    (MATRIX, Mutant("", RECEIVER, RECOVER, "()", "after/jobs.take_lease:plain:1:kill")),
    (CHAOS, Mutant("", KINDS, CHECKPOINT, "SET pages", r"^\d+ lost, [1-9]\d* doubled$")),
    (CHAOS, Mutant("", CHECKS, COMMITTED, NOT_COMMITTED, r"^[1-9]\d* lost, 0 doubled$")),
)
"""Each with what its proof prints: for the matrix, the name of the only case that is run."""


@pytest.mark.parametrize(("proof", "sabotage"), SABOTAGES)
def test_a_proof_fails_without(proof: str, sabotage: Mutant, tmp_path: Path) -> None:
    copy = tmp_path / "copy"
    copy_sabotaged(copy, sabotage)
    environment = {n: value for n, value in os.environ.items() if not n.startswith("PYTEST")}
    environment |= {"CRASH_CASE": f"^{sabotage.caught_by}$", "SOAK": "1", "PYTHONPATH": str(copy)}

    with short_folder() as folder:  # for what a failed run leaves behind
        done = subprocess.run(
            [sys.executable, "-B", "-m", *proof.split()],
            env=environment | {"TMPDIR": str(folder)},
            cwd=copy, capture_output=True, text=True, check=False,
        )  # fmt: skip

    assert done.returncode == 1, done.stdout + done.stderr
    assert re.search(sabotage.caught_by, done.stdout, re.MULTILINE), done.stdout
