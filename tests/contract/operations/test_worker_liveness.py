"""`status`, `explain` and `doctor` agree with recovery on whether a worker is alive."""

import pytest

from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.queue.liveness import find_dead
from ppcfetch.queue.postgres.sweep import register_worker
from ppcfetch.queue.redis.consumers import this_process
from ppcfetch.queue.redis.signs_of_life import RedisSignsOfLife
from tests.contract.database_rig import BERT, LEASE, MOMENT
from tests.contract.queue.postgres.test_presence import Process


@pytest.fixture
def worker(commands):
    process = Process(commands.database, commands.start_worker(this_process("alder")))
    register_worker(process.engine, process.holder, LEASE, threads=1, lease=LEASE)
    commands.redis.general.expire(Keys().consumer(process.holder.consumer), 10 * LEASE)
    yield process
    process.engine.pool.dispose()


@pytest.fixture
def signs(commands):
    return RedisSignsOfLife(commands.redis.general, Keys())


def state(commands):
    first = commands.json("status", "--workers")["workers"][0]
    return first["state"], first["cut_off"], commands.json("status")[0]["workers"]


@pytest.mark.proof
def test_a_killed_worker_is_dead_everywhere(commands, worker):
    worker.lease(commands.database.queued())
    worker.die()

    explained = commands.run("explain", "1").stdout

    assert state(commands) == ("gone", False, 0)
    assert "the worker interactive.1 is dead" in explained
    assert "start one: ppcfetch worker --pool interactive" in explained
    assert "no worker is alive" in commands.findings()["pool interactive"]["found"]


def test_it_stays_dead_when_another_has_taken_its_job(commands, worker):
    job = commands.database.queued()
    commands.database.write(worker.lease(job))
    worker.die()
    commands.database.run("UPDATE jobs SET beat_at = beat_at - :age", age=LEASE + MOMENT)

    commands.database.lease(job, holder=BERT)

    assert state(commands) == ("gone", False, 0)


@pytest.mark.proof
def test_a_worker_with_a_sign_of_life_is_only_cut_off(commands, worker, signs):
    worker.lease(commands.database.queued())
    worker.die()

    signs.mark_alive(worker.holder.key, 10 * LEASE)

    assert state(commands) == ("busy", True, 1)
    for command in (["status"], ["explain", "1"], ["doctor"]):
        assert "cut off from the database" in commands.run(*command).stdout


@pytest.mark.proof
def test_a_worker_that_is_cut_off_for_longer_than_its_leases_lives_by_its_heartbeat(
    commands, worker
):
    """The worker has given up its job, and so leaves no sign of life."""
    worker.lease(commands.database.queued())
    worker.die()
    commands.database.run("UPDATE workers SET expires_at = seen_at, lease = interval '1 ms'")
    before = state(commands)

    commands.redis.general.delete(Keys().consumer(worker.holder.consumer))

    assert (before, state(commands)) == (("busy", True, 1), ("gone", False, 0))


@pytest.mark.proof
def test_an_idle_worker_without_sessions_is_dead_once_it_has_missed_its_poll(commands, worker):
    worker.die()
    before = state(commands)

    commands.redis.general.expire(Keys().consumer(worker.holder.consumer), LEASE / 2)

    assert (before, state(commands)) == (("idle", False, 1), ("gone", False, 0))


def test_a_full_redis_calls_nobody_dead(commands, signs):
    signs.mark_alive(1, LEASE)
    with_room = find_dead([1, 2], signs)
    commands.redis.general.config_set("maxmemory", 1)
    try:
        assert (with_room, find_dead([1, 2], signs)) == ({2}, set())
    finally:
        commands.redis.general.config_set("maxmemory", 0)
