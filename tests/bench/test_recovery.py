"""How long SIGKILL stops a check, with the default lease, heartbeat and sweep.

The baseline is a worker whose login may not see locks, so that the lease alone decides.
"""

import time
from statistics import median

import pytest

from tests.e2e.deployment import Deployment
from tests.e2e.successors import (
    REASONS,
    SUPERVISORS,
    age_recoveries,
    begin_long_check,
    hide_locks,
    supervised,
    wait_for_takeover,
)
from workers.dead_workers import GRACE_SECONDS

ROUNDS = 5
MAX_SECONDS = 3
MAX_SUCCESSOR_SECONDS = MAX_SECONDS + GRACE_SECONDS
"""A new worker has to start, and then to look twice."""
MAX_RATIO = 0.1
SAVED_AFTER = """
SELECT extract(epoch FROM min(written_at))::float FROM page_log WHERE written_at > to_timestamp(%s)
"""


@pytest.fixture
def deployment(database_url, redis_url, tmp_path):
    """Start each worker in a new Python, as a supervisor does."""
    settings = {"PPCFETCH_SWEEP_SECONDS": "", "PPCFETCH_BULK_SECONDS": "3600"}
    made = Deployment(tmp_path, database_url, redis_url, settings)
    try:
        made.start_archive()
        yield made
    finally:
        made.stop()


def time_kill(deployment, holder):
    """Return the seconds until the next lease and until the next saved page."""
    age_recoveries(deployment)
    killed = time.time()
    holder.kill()
    leased = wait_for_takeover(deployment, killed)
    return leased - killed, deployment.one(SAVED_AFTER, leased) - killed


@pytest.mark.parametrize("pool", REASONS)
def test_a_kill_beside_a_free_worker_against_the_lease_alone(deployment, pool):
    holder, times = deployment.start_worker(pool, threads=4), []
    begin_long_check(deployment, pool)
    for number in range(ROUNDS + 1):
        if number == ROUNDS:
            hide_locks(deployment)
        other = deployment.start_worker(pool, threads=4)
        time.sleep(1 + number / ROUNDS)  # spreads the kills over the second between two looks
        times.append(time_kill(deployment, holder))
        holder = other

    _, alone = times.pop()
    leased, saved = zip(*times, strict=True)
    ratio = median(saved) / alone
    print(
        f"\nrecovery, {pool}: leased after {median(leased):.1f} s (at most {max(leased):.1f});"
        f" next page after {median(saved):.1f} s, {ratio:.3f} times the lease alone ({alone:.1f} s)"
    )
    assert ratio <= MAX_RATIO
    assert max(leased) <= MAX_SECONDS


@pytest.mark.parametrize("supervisor", SUPERVISORS)
def test_the_successor_of_the_only_worker(deployment, supervisor):
    leased = []
    with supervised(deployment, supervisor, "interactive") as replace_worker:
        for _ in range(ROUNDS):
            age_recoveries(deployment)
            started = replace_worker()
            leased.append(wait_for_takeover(deployment, started) - started)

    print(
        f"\nrecovery, {supervisor}: leased {median(leased):.1f} s after the successor's start"
        f" (at most {max(leased):.1f})"
    )
    assert median(leased) <= MAX_SUCCESSOR_SECONDS
