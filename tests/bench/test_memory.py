"""The peak memory of a worker does not grow with the domain that it reads."""

import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.deployment import Deployment, Process

FEW, MANY = 5_000, 200_000
MAX_MIB = 150
MINUTES = 20


@pytest.fixture
def deployment(database_url: str, redis_url: str, tmp_path: Path) -> Iterator[Deployment]:
    """Start the emulator."""
    made = Deployment(tmp_path, database_url, redis_url)
    try:
        made.start_archive()
        yield made
    finally:
        made.stop()


def test_the_peak_over_many_ads_against_the_peak_over_few(deployment: Deployment) -> None:
    few, many = (peak_of_fetching(deployment, ads) for ads in (FEW, MANY))

    print(
        f"\nmemory: {many / few:.2f} times over {MANY:,} ads what it is over {FEW:,}"
        f" ({many:.1f} against {few:.1f} MiB; at most {MAX_MIB} MiB)"
    )
    assert deployment.one("SELECT count(*) FROM ads") == FEW + MANY
    assert many / few < 1.1
    assert many <= MAX_MIB


def peak_of_fetching(deployment: Deployment, ads: int) -> float:
    """Let a new worker read a domain with this many ads; return its peak memory in MiB."""
    domain = f"ads-{ads}.example"
    worker = deployment.start_worker()
    fetching = deployment.command("fetch", domain, "--wait")
    assert fetching.wait(MINUTES * 60) == 0, fetching.log.read_text()
    peak = high_water(worker)
    worker.signal(signal.SIGTERM)
    worker.wait()
    return peak


def high_water(worker: Process) -> float:
    """Return the peak memory of a process in MiB."""
    lines = Path(f"/proc/{worker.popen.pid}/status").read_text(encoding="ascii").splitlines()
    (line,) = (line for line in lines if line.startswith("VmHWM:"))
    return int(line.split()[1]) / 1024
