"""How long commands take to start, against a Python that only imports click."""

import subprocess
import sys
from pathlib import Path
from statistics import median
from time import perf_counter

import pytest

ROUNDS = 21


@pytest.mark.parametrize("command", ["--help", "worker --pool bulk --check"])
def test_the_start_of_a_command(command, tmp_path):
    (tmp_path / ".env").write_text("PPCFETCH_DATA_DIR=.\n")
    (tmp_path / "worker-bulk.alive").touch()

    def seconds(*arguments):
        began = perf_counter()
        done = subprocess.run(arguments, cwd=tmp_path, capture_output=True, check=False)
        assert done.returncode == 0, done.stderr
        return perf_counter() - began

    ours = [Path(sys.executable).with_name("ppcfetch"), *command.split()]
    ratios = [seconds(*ours) / seconds(sys.executable, "-c", "import click") for _ in range(ROUNDS)]
    print(f"\nppcfetch {command}: {median(ratios):.2f} times `import click`")
