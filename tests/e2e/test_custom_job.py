"""The example of a custom kind of job works."""

import signal
import subprocess
import sys
from pathlib import Path

import psycopg
import pytest

from ppcfetch.checks.lifecycle.check import CheckReason
from tests.e2e.deployment import Deployment
from tests.support.servers.embedded import libpq
from tests.support.source import ROOT
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof


def test_the_program_runs_its_own_kind_of_job_and_checks(
    deployment: Deployment, tmp_path: Path
) -> None:
    file, output = ROOT / "docs" / "custom_job.py", tmp_path / "output"

    with (
        output.open("w") as written,
        subprocess.Popen(
            [sys.executable, str(file)], cwd=tmp_path, env=deployment.environment(), stdout=written
        ) as running,
    ):
        try:
            wait_until(lambda: "3 of 3: 12" in output.read_text(), describe="the sum")
            deployment.ask("ads-40.example", reason=CheckReason.IMPORT)
            deployment.wait_for_end("ads-40.example")
        finally:
            running.send_signal(signal.SIGTERM)

    with psycopg.connect(libpq(deployment.database)) as connection:
        row = connection.execute("SELECT state, checkpoint FROM jobs WHERE kind = 'sum'").fetchone()
    assert row == ("done", {"count": 3, "total": 12})
    assert running.returncode == 0
