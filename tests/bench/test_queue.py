"""How many jobs per second the whole lease protocol allows.

The figures are medians: of three rounds of 2,000 jobs against a bare loop, and of many short turns
against the earlier release. A start waits for the lease to reach the disk, so the ratios vary
between machines.
"""

from collections.abc import Iterator
from contextlib import closing
from statistics import median, quantiles
from time import monotonic_ns

import pytest

from tests.bench.baseline import GUARDED_RELEASE
from tests.bench.queue_rig import Empty, Queues, Raw, empty_workers, raw_loops
from tests.support.servers.chosen import (
    ChosenPostgres,
    ChosenValkey,
)
from tests.support.servers.embedded import Databases, short_folder
from tests.support.waiting import wait_until

SLOTS = 16
JOBS = 2_000
ROUNDS = 3
TURNS, JOBS_PER_TURN = 30, 500
MESSAGES = 150
MIN_SPEED = 0.9
"""The part of the earlier release's jobs a second that the queue must reach."""
MIN_RATIO = 0.25
MAX_START = 4
"""In multiples of a bare delivery and one committed row."""


@pytest.fixture(scope="module")
def servers():
    """Start servers that write every commit to disk."""
    with (
        short_folder() as folder,
        ChosenPostgres(folder / "postgres", durable=True) as postgres,
        ChosenValkey(folder / "valkey") as valkey,
    ):
        yield Databases(postgres), valkey.url, folder


@pytest.fixture(scope="module")
def queues(servers) -> Iterator[Queues]:
    databases, redis_url, folder = servers
    with closing(Queues(databases.migrated(), redis_url, folder)) as made:
        yield made


def test_jobs_a_second_against_an_earlier_release(servers, guarded_source):
    databases, redis_url, folder = servers
    earlier_redis, our_redis = (redis_url.replace("db=0", f"db={number}") for number in (1, 2))
    ratios = []
    with (
        closing(Queues(databases.migrated(), earlier_redis, folder, guarded_source)) as earlier,
        closing(Queues(databases.migrated(), our_redis, folder)) as ours,
        empty_workers(earlier, 1, threads=SLOTS),
        empty_workers(ours, 1, threads=SLOTS),
    ):
        order = [earlier, ours]
        for _ in range(1 + TURNS):
            rates = {queues.source: queues.drain(queues.add(JOBS_PER_TURN)) for queues in order}
            ratios.append(rates[ours.source] / rates[earlier.source])
            order.reverse()

    ratio = median(ratios[1:])
    print(f"\nqueue: {ratio:.2f} times the jobs a second of {GUARDED_RELEASE}")
    assert ratio >= MIN_SPEED


@pytest.mark.parametrize("processes", [1, 2])
def test_jobs_a_second_against_a_bare_loop(queues: Queues, processes: int) -> None:
    rates = []
    with (
        empty_workers(queues, processes, threads=SLOTS),
        raw_loops(queues, processes) as loops,
    ):
        queues.drain(queues.add(JOBS // 4))
        queues.drain_raw(loops, JOBS // 4)
        for _ in range(ROUNDS):
            ids = queues.add(JOBS)
            rates.append((queues.drain_raw(loops, JOBS), queues.drain(ids)))
            assert queues.done(ids) == JOBS

    ratio = median(ours / raw for raw, ours in rates)
    # A lower ratio, even on a busy machine, means that jobs are no longer handled in batches.
    assert ratio > MIN_RATIO
    raw, ours = (median(side) for side in zip(*rates, strict=True))
    print(
        f"\nqueue, {processes} process(es) of {SLOTS} slots: {ratio:.2f} times the bare loop"
        f" ({ours:,.0f} against {raw:,.0f} jobs a second)"
    )


def test_start_on_an_idle_queue_against_a_bare_loop(queues: Queues) -> None:
    worker, loop = (
        Empty(queues, threads=SLOTS, prints=True),
        Raw(queues.redis, "one", prints=True),
    )
    ours, raw, kept = [], [], []
    try:
        for job_id in queues.add(MESSAGES):
            ours.append(_latency(queues, worker, job_id))
            raw.append(_raw_latency(queues, loop))
            kept.append(queues.keep(job_id))
    finally:
        worker.stop()
        loop.stop()

    for name, share in (("p50", 50), ("p99", 99)):
        mine, bare, row = (quantiles(times, n=100)[share - 1] for times in (ours, raw, kept))
        print(
            f"\nstart, {name}: {mine / bare:.2f} times the bare loop ({mine:.2f}, {bare:.2f} ms),"
            f" {mine / (bare + row):.2f} times it with one row kept ({row:.2f} ms more)"
        )
    assert median(ours) / (median(raw) + median(kept)) < MAX_START


def _latency(queues: Queues, worker: Empty, job_id: int) -> float:
    """Return the milliseconds from publishing to the start of the handler on an idle queue."""
    wait_until(lambda: queues.client.xlen(queues.stream) == 0, describe="the queue is idle")
    published = monotonic_ns()
    queues.publish([job_id])
    ((started, at),) = worker.starts(1)
    assert started == job_id
    return (at - published) / 1e6


def _raw_latency(queues: Queues, loop: Raw) -> float:
    loop.begin(1)
    published = monotonic_ns()
    queues.client.xadd("raw", {"d": "{}"})
    return (loop.answer()[0] - published) / 1e6
