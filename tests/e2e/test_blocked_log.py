"""A worker whose log goes to a pipe that nobody reads does not keep its jobs for ever."""

import os
import subprocess
import sys
from contextlib import suppress

import pytest

from tests.e2e.deployment import SHORT_LEASES, Deployment, assert_truth
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAIN = "ads-250.example"


def _fill(pipe: int) -> None:
    os.set_blocking(pipe, False)
    with suppress(BlockingIOError):
        while True:
            os.write(pipe, b" ")
    os.set_blocking(pipe, True)


def test_another_worker_gets_the_job_of_a_worker_that_cannot_log(deployment: Deployment) -> None:
    deployment.settings |= SHORT_LEASES
    reading_end, writing_end = os.pipe()
    with (
        os.fdopen(reading_end, "rb") as log,
        subprocess.Popen(
            [sys.executable, "-m", "ppcfetch", "worker", "--pool", "interactive"],
            env=deployment.environment() | {"PPCFETCH_STALL_SECONDS": "2.5"},
            cwd=deployment.folder,
            stderr=writing_end,
        ) as blocked,
    ):
        try:
            alive_file = deployment.folder / "var/worker-interactive.alive"
            wait_until(alive_file.exists, describe="the worker has started")
            _fill(writing_end)
            deployment.ask(DOMAIN)
            wait_until(lambda: deployment.one("SELECT max(fence) FROM jobs"), describe="a lease")

            successor = deployment.start_worker()
            deployment.wait_for_end(DOMAIN)

            assert blocked.poll() is None
            wait_until(lambda: blocked.terminate() or blocked.poll(), describe="signals end it")
        finally:
            blocked.kill()
            os.close(writing_end)
        assert b"lease.taken" not in log.read()

    assert successor.events("job.recovered")
    assert_truth(deployment, DOMAIN)
