"""No input breaks what reads it: each ends in a value or in an error of ours."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.programs import require
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

ROOT = Path(__file__).parents[2]
RUNS = {
    "names": 50_000,
    "lists": 20_000,
    "answers": 20_000,
    "providers": 10_000,
    "previews": 20_000,
    "messages": 100_000,
}
FROM_A_SMALL_PARENT = ("sh", "-c", '"$@"; exit $?', "sh")
"""Linux counts the memory of the process that starts a program into that program's peak."""


@pytest.mark.ci_cases("lists")
@pytest.mark.skipif(sys.version_info >= (3, 15), reason="atheris has no wheels for this Python")
@pytest.mark.parametrize("reader", RUNS)
def test_a_search_for_bad_input_finds_none(reader: str, tmp_path: Path) -> None:
    require("atheris, which `make proof` installs,", found=(ROOT / ".venv/fuzz/atheris").is_dir())
    runs = sample(RUNS[reader] // 4, soak=RUNS[reader])
    limits = [
        "-seed=1",
        f"-runs={runs}",
        # Otherwise libFuzzer runs its examples again on a timer, even past the number of runs.
        "-reload=0",
        "-max_len=20000",
        "-timeout=60",
        "-rss_limit_mb=1024",
    ]

    ran = subprocess.run(
        [
            *FROM_A_SMALL_PARENT,
            sys.executable,
            "-m",
            "tests.support.fuzz",
            reader,
            *limits,
            f"-artifact_prefix={tmp_path}/",
        ],
        cwd=ROOT,
        env={**os.environ, "PYTHONPATH": str(ROOT / ".venv/fuzz")},
        capture_output=True,
        text=True,
        check=False,
    )

    assert ran.returncode == 0, ran.stderr[-3000:]
    assert f"Done {runs} runs" in ran.stderr
