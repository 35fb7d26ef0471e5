"""The sweeper and the rebuild after a loss: who does what, and in which order."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import timedelta

import pytest

from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.sweep import SWEEP_LOCK_ROUNDS, max_sweep_gap, rebuild_after_loss, sweep
from tests.support.stage import Stage


@dataclass
class SilentPublisher:
    """A publisher that cannot reach Redis."""

    asked: list[tuple[int, Pool]] = field(default_factory=list)

    def publish(self, jobs: Sequence[tuple[int, Pool]]) -> int:
        self.asked += jobs
        raise DatabaseUnavailable("away")


def test_one_process_sweeps_at_a_time() -> None:
    stage = Stage()
    first, second = stage.worker(), stage.worker()

    assert stage.sweep(first) is not None
    assert stage.sweep(second) is None


def test_a_sweeper_that_sleeps_hands_its_turn_on() -> None:
    """A lock of a session would be kept for ever by a paused process."""
    stage = Stage()
    sleeper, other = stage.worker(), stage.worker()
    stage.sweep(sleeper)
    stage.pass_time(timedelta(seconds=61))

    assert stage.sweep(other) is not None
    assert stage.sweep(sleeper) is None


def test_a_dead_sweeper_is_replaced_within_the_longest_gap() -> None:
    stage, every = Stage(), timedelta(seconds=15)
    dead, other = stage.worker(), stage.worker()
    stage.sweep(dead, turn=every * SWEEP_LOCK_ROUNDS)

    just_before = every * SWEEP_LOCK_ROUNDS - timedelta(milliseconds=1)
    stage.pass_time(just_before)
    early = stage.sweep(other)
    stage.pass_time(max_sweep_gap(every) - just_before)
    late = stage.sweep(other)

    assert early is None
    assert late is not None
    assert max_sweep_gap(every) == timedelta(seconds=46.5)


def test_without_redis_the_other_maintenance_tasks_run_and_the_errors_are_stored() -> None:
    stage = Stage()
    seat = stage.worker()
    stage.redis.down = True

    report = stage.sweep(seat, schedule=lambda: 3)
    stored = dict(stage.database.errors)
    stage.redis.down = False
    stage.sweep(seat)

    assert report is not None
    assert report.scheduled == 3
    assert set(stored) == {"rebuilt", "orphans", "forgotten"}
    assert stage.database.errors == {}


def test_an_unexpected_error_ends_only_its_maintenance_task() -> None:
    stage = Stage()
    seat = stage.worker()
    stage.request()
    stage.redis.flushall()

    report = sweep(
        seat.ports.holder,
        store=stage.database,
        publisher=stage.redis,
        maintenance=stage.redis,
        lock_ttl=timedelta(seconds=60),
        schedule=lambda: 1 // 0,
    )

    assert report is not None
    assert (report.rebuilt, stage.messages()) == (1, 1)
    assert "ZeroDivisionError" in stage.database.errors["scheduled"]


def test_redis_has_the_databases_epoch_after_a_rebuild() -> None:
    """No process invents a value."""
    stage = Stage()
    stage.request()
    stage.redis.flushall()

    rebuilt = rebuild_after_loss(
        store=stage.database, publisher=stage.redis, maintenance=stage.redis
    )

    assert rebuilt
    assert stage.redis.epoch() == stage.database.epoch()
    assert stage.messages() == 1


def test_redis_has_no_epoch_before_everything_is_published() -> None:
    """A process that dies in between leaves the rebuild to the next one."""
    stage = Stage()
    stage.request()
    stage.redis.flushall()
    publisher = SilentPublisher()

    with pytest.raises(DatabaseUnavailable):
        rebuild_after_loss(store=stage.database, publisher=publisher, maintenance=stage.redis)

    assert publisher.asked == [(1, Pool.INTERACTIVE)]
    assert stage.redis.epoch() is None
