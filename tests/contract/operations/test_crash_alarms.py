"""What operators are told when workers die: the true cause, for as long as it lasts."""

from contextlib import closing
from datetime import timedelta
from functools import partial
from io import BytesIO
from itertools import count

import pytest

from ppcfetch.archive.egress import DIRECT
from ppcfetch.infrastructure.database.backup import restore
from ppcfetch.infrastructure.redis.keys import CONSUMER_GROUP, Keys
from ppcfetch.operations.alarms import Alarms
from ppcfetch.operations.crashes import describe_crash_loop
from ppcfetch.operations.monitoring.metrics import Metrics
from ppcfetch.operations.running_releases import read_running_releases
from ppcfetch.operations.servers.postgres import database_facts
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.outcome import Done, HandBack
from ppcfetch.queue.postgres.sweep import register_worker
from ppcfetch.queue.postgres.worker_runs import begin_run, forget_run, mark_dead_workers
from tests.contract.database_rig import LEASE, MOMENT, RealRig
from tests.contract.operations.test_alarms import STREAM, problems
from tests.contract.operations.test_restore import backup_of
from tests.contract.queue.postgres.test_crash_loops import crash

pytestmark = pytest.mark.proof

PIDS = count(100)
MINUTE = timedelta(minutes=1)


def start(rig, name="interactive.1", *, threads=4, silent_after=timedelta(days=9)):
    """Store what a worker stores at its start. Taking a name shows that its last owner is gone."""
    holder = LeaseHolder(name, f"alder pid {next(PIDS)} uuid")
    mark_dead_workers(rig.engine, name)
    register_worker(rig.engine, holder, silent_after, threads=threads)
    begin_run(rig.engine, holder.process, Keys.pool_of(name))
    return holder


def crash_loop(commands):
    return problems(commands).get("crash_loop")


def queue(rig, number):
    return [rig.queued(f"shop-{index}.example") for index in range(number)]


def test_a_job_is_named_only_once_it_has_lost_more_workers_than_any_other(commands):
    rig = commands.database
    harmless, faulty = queue(rig, 2)
    for _ in range(3):
        start(rig)
    crash(rig, harmless, faulty, times=2)
    crash(rig, harmless)  # The next worker has taken over the harmless job first.
    unclear = [crash_loop(commands)]
    crash(rig, faulty)
    crash(rig, harmless, faulty)
    unclear.append(crash_loop(commands))
    crash(rig, faulty)
    named = crash_loop(commands)
    commands.run("cancel", str(faulty))
    unclear.append(crash_loop(commands))
    rig.passes(20 * LEASE)

    assert [message for message in unclear if "shop-" in message or "cancel" in message] == []
    assert "job 2 (check shop-1.example) has lost its worker 4 times" in named
    assert ("shop-0" in named, named.endswith("ppcfetch cancel 2")) == (False, True)
    assert crash_loop(commands) is None


def test_a_job_that_outlives_three_workers_begins_the_alarm(commands):
    """No worker has started again here, so only the recoveries show the loop."""
    rig = commands.database
    start(rig)
    jobs = queue(rig, 3)
    crash(rig, *jobs, times=3)
    twice = crash_loop(commands)
    crash(rig, jobs[-1])
    message = crash_loop(commands)

    assert twice is None
    assert message.startswith("jobs keep losing their workers")
    assert (message.count("shop-"), "job 3 " in message) == (1, True)


def test_one_crash_and_a_restore_are_no_loop(commands, empty_database_url):
    start(commands.database)
    start(commands.database)
    restore(empty_database_url, BytesIO(backup_of(commands.database_url)))

    with closing(RealRig(empty_database_url)) as restored:
        start(restored)
        with restored.engine.connect() as connection:
            assert describe_crash_loop(connection, LEASE) is None
        assert restored.run("SELECT count(died_at) FROM worker_runs") == [(1,)]


def test_the_workers_in_a_backup_do_not_count_as_running(commands, empty_database_url):
    old_worker = LeaseHolder("bulk.1", "alder pid 7 release 0.16.3 schema 0083 uuid")
    register_worker(commands.database.engine, old_worker, timedelta(days=9), threads=1)
    with commands.database.engine.connect() as connection:
        assert len(read_running_releases(connection).processes) == 1

    restore(empty_database_url, BytesIO(backup_of(commands.database_url)))

    with closing(RealRig(empty_database_url)) as restored, restored.engine.connect() as connection:
        assert read_running_releases(connection).processes == []


@pytest.mark.ci_cases("life1-calm1")
@pytest.mark.parametrize(("life", "calm"), [(MOMENT, 20 * LEASE), (40 * MINUTE, 60 * MINUTE)])
def test_a_worker_that_keeps_dying_under_small_checks_is_told_until_it_stops(commands, life, calm):
    rig = commands.database
    worker, told = start(rig), []
    for job in queue(rig, 4):
        rig.jobs.settle([(rig.lease(job, worker), Done())])
        rig.passes(life)
        told.append(bool(crash_loop(commands)))
        dead, worker = worker, start(rig)
    rig.passes(calm - MINUTE)
    message, finding = crash_loop(commands), commands.findings()["recovery"]
    rig.passes(MINUTE)

    assert told == [False, False, True, True]
    assert message.startswith("workers of the pool interactive keep dying")
    assert f"({dead.process.removesuffix(' uuid')})" in message
    assert "cancel" not in message
    assert finding["found"].startswith("workers keep dying")
    assert crash_loop(commands) is None


def test_the_alarm_lasts_while_kubernetes_waits_five_minutes_before_each_start(commands):
    rig, told = commands.database, []
    for _ in range(4):
        start(rig, silent_after=2 * MINUTE)
        rig.passes(7 * MINUTE)
        told.append(bool(crash_loop(commands)))

    assert told == [False, False, True, True]


def test_doctor_suggests_more_workers_only_if_the_present_ones_run_jobs(commands):
    rig, worker = commands.database, commands.start_worker()
    first, _second = queue(rig, 2)
    rig.passes(10 * LEASE)
    idle = commands.findings()["pool interactive"]["advice"]
    rig.lease(first, worker)

    assert idle.endswith("ppcfetch worker --pool interactive --check beside each worker")
    assert commands.findings()["pool interactive"]["advice"].endswith("start more workers")


def test_a_crash_of_a_machine_or_a_deploy_that_kills_is_no_loop(commands):
    for _ in ("old", "new"):
        for name in ("interactive.1", "bulk.1", "bulk.2", "bulk.3"):
            start(commands.database, name)
            commands.database.passes(MINUTE)

    assert len(commands.database.run("SELECT 1 FROM worker_runs WHERE died_at < now()")) == 4
    assert crash_loop(commands) is None


def test_clean_stops_and_crashes_more_than_an_hour_apart_are_no_loop(commands):
    rig = commands.database
    for life in (timedelta(0), timedelta(days=1), 61 * MINUTE):
        start(rig)
        rig.passes(life)
    for _ in range(3):
        forget_run(rig.engine, start(rig).process)

    assert crash_loop(commands) is None
    assert len(rig.run("SELECT 1 FROM worker_runs")) == 2  # The first death is over a day old.


@pytest.mark.quick
def test_a_worker_that_was_only_silent_has_not_died(commands):
    rig = commands.database
    start(rig)
    silent = start(rig, silent_after=MOMENT)
    rig.passes(LEASE)
    start(rig, "interactive.2")
    while_silent = crash_loop(commands)
    rig.due.acquire_lock(silent, LEASE)

    assert (bool(while_silent), crash_loop(commands)) == (True, None)


def hold(commands, consumer, job, idle):
    """Let a consumer hold the message of a job, without having renewed it for so long."""
    commands.publish(job)
    client = commands.redis.general
    client.xreadgroup(CONSUMER_GROUP, consumer, {STREAM: ">"})
    message = RedisInspector(client, Keys()).where(job).message_id
    client.xclaim(
        STREAM, CONSUMER_GROUP, consumer, 0, [message], idle=idle.seconds * 1000, justid=True
    )


@pytest.fixture
def suspects(commands):
    """Return a worker with eight suspects. Job 1 has had its turn, and job 2 has just got one."""
    rig, worker = commands.database, commands.start_worker()
    jobs = queue(rig, 8)
    crash(rig, *jobs, times=2)
    rig.passes(2 * LEASE)
    rig.jobs.settle([(rig.lease(1, worker), HandBack())])
    rig.write(rig.lease(2, worker))
    for job in jobs:
        hold(commands, worker.consumer, job, 2 * LEASE)
    return worker


def metrics(commands):
    engine = commands.database.engine
    alarms, facts = Alarms(engine, {}, grace_period=LEASE), partial(database_facts, engine)
    return Metrics(engine, commands.redis.general, Keys(), LEASE, (DIRECT,), alarms, facts).text()


def test_suspects_that_take_turns_are_not_stranded(commands, suspects):
    assert problems(commands) == {}
    assert b'messages_overdue{pool="interactive"} 0.0' in metrics(commands)
    for job in ("1", "8"):
        explained = commands.run("explain", job).stdout
        assert f"waits as a suspect job at {suspects.consumer}" in explained
        assert "takes over" not in explained


def test_a_suspect_that_is_passed_over_and_other_deliveries_are_stranded(commands, suspects):
    hold(commands, suspects.consumer, 8, 13 * LEASE)
    hold(commands, "interactive.9", 7, 2 * LEASE)
    hold(commands, suspects.consumer, commands.database.queued(), 2 * LEASE)

    assert "for 90 seconds: 3;" in problems(commands)["pending_interactive"]
    assert "a free worker takes over" in commands.run("explain", "7").stdout


@pytest.mark.parametrize("is_alive", [True, False])
def test_suspects_are_stranded_once_their_worker_gives_no_more_turns(commands, suspects, is_alive):
    if is_alive:
        commands.database.passes(2 * LEASE)
    else:
        commands.redis.general.delete(Keys().consumer(suspects.consumer))

    assert "for 90 seconds: 8;" in problems(commands)["pending_interactive"]
