"""Alarms on real servers: what sets them off, and that each is reported once."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from redis import Redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from structlog.testing import capture_logs

from ppcfetch.archive.egress import DIRECT
from ppcfetch.errors import StreamUnavailable, WaitReason
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.database.engine import NO_ROOM, make_engine
from ppcfetch.infrastructure.database.restored import (
    dismiss_restore_notice,
    go_live,
    record_restore,
)
from ppcfetch.infrastructure.redis.keys import CONSUMER_GROUP, Keys
from ppcfetch.operations.alarms import AlarmProblem, Alarms, Cause, build_alarm_causes
from ppcfetch.operations.alarms.lifecycle import POSTING_LOCK_TTL
from ppcfetch.operations.alarms.queue import MAX_DEAD_PER_HOUR, MAX_DELIVERIES, STANDSTILL_LEASES
from ppcfetch.operations.database_alarm import NAME, DatabaseAlarm
from ppcfetch.operations.idleness import skippable_alarms
from ppcfetch.operations.monitoring.alarm_senders import AlarmSender
from ppcfetch.operations.monitoring.background import evaluate_alarms_without_workers
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.outcome import Dead, Done, Postpone
from ppcfetch.queue.postgres.sweep import acquire_named_lock
from ppcfetch.queue.redis.stream import PAYLOAD_FIELD, encode
from tests.contract.cli.commands_rig import Commands
from tests.contract.database_rig import LEASE, MOMENT, RealRig
from tests.support.source import ROOT

STREAM = Keys().stream(Pool.INTERACTIVE)


def all_causes(commands: Commands) -> dict[str, Cause]:
    engine = commands.database.engine
    return build_alarm_causes(engine, commands.redis.general, lease=LEASE, egresses=[DIRECT])


def problems(commands: Commands) -> dict[str, str]:
    """Return what each cause finds wrong, after checking that a sweep would skip none of them."""
    found = {name: look() for name, look in all_causes(commands).items()}
    messages = {name: problem.message for name, problem in found.items() if problem is not None}
    assert skippable_alarms(commands.database.engine) <= found.keys() - messages.keys()
    return messages


def deliver(commands: Commands, job_id: int, *, idle: timedelta) -> None:
    """Let a consumer receive the message of a job and hold it without renewing it."""
    commands.publish(job_id)
    client = commands.redis.general
    received: Any = client.xreadgroup(CONSUMER_GROUP, "gone", {STREAM: ">"})
    message = received[0][1][0][0]
    milliseconds = round(idle / timedelta(milliseconds=1))
    client.xclaim(STREAM, CONSUMER_GROUP, "gone", 0, [message], idle=milliseconds, justid=True)


def test_every_alarm_is_explained_to_operators(commands: Commands) -> None:
    page = (ROOT / "docs" / "alarms.md").read_text("utf-8")
    first_cells = re.findall(r"^\| (`\w+_\w+`[^|]*) \|", page, re.MULTILINE)

    assert sorted(re.findall(r"`(\w+)`", " ".join(first_cells))) == sorted(
        [*all_causes(commands), NAME]
    )


@pytest.mark.proof
def test_a_queue_that_works_sets_off_nothing(commands: Commands) -> None:
    commands.start_worker()
    deliver(commands, commands.database.queued(), idle=LEASE)

    assert problems(commands) == {}


def test_a_delivery_that_nobody_renews_or_recovers(commands: Commands) -> None:
    deliver(commands, 1, idle=LEASE * 2)

    found = problems(commands)

    assert list(found) == ["pending_interactive"]
    assert "for 90 seconds: 1;" in found["pending_interactive"]


@pytest.mark.proof
def test_a_job_that_workers_take_from_each_other(commands: Commands) -> None:
    commands.start_worker()
    deliver(commands, 7, idle=MOMENT)
    client = commands.redis.general

    def claim(times: int) -> dict[str, str]:
        for _ in range(times):
            client.xautoclaim(STREAM, CONSUMER_GROUP, "another", 0)
        return problems(commands)

    few, more = claim(MAX_DELIVERIES - 1), claim(1)

    assert (few, list(more)) == ({}, ["pending_interactive"])
    assert "job 7 of the pool interactive was delivered 6 times" in more["pending_interactive"]


@pytest.mark.proof
def test_a_running_job_may_have_any_number_of_deliveries_and_no_message(
    commands: Commands,
) -> None:
    """As after a long outage of the database, or when Redis has lost its data."""
    rig = commands.database
    rig.due.acquire_lock(commands.start_worker(), LEASE)
    busy, alone = rig.queued("busy.example"), rig.queued("alone.example")
    deliver(commands, busy, idle=MOMENT)
    for _ in range(MAX_DELIVERIES):
        commands.redis.general.xautoclaim(STREAM, CONSUMER_GROUP, "another", 0)
    rig.lease(busy)
    rig.lease(alone)
    looking = all_causes(commands)
    looking["ledger_differs"]()

    assert {name: look() for name, look in looking.items() if look()} == {}


def test_jobs_that_something_publishes_again_and_again(commands: Commands) -> None:
    """One look is not enough: a message may be on its way."""
    commands.start_worker()
    job = commands.database.queued()
    commands.publish(job)
    for _ in range(3):
        commands.redis.general.xadd(STREAM, {PAYLOAD_FIELD: encode(job)})
    look = all_causes(commands)["ledger_differs"]

    first, second = look(), look()

    assert first is None
    assert second is not None
    assert "in 3 cases: the job has more than one message, such as job" in second.message


def test_a_missing_message_is_an_alarm_only_if_somebody_sweeps(commands: Commands) -> None:
    commands.database.queued()
    look = all_causes(commands)["ledger_differs"]
    look()

    unswept = look()
    commands.database.due.acquire_lock(commands.start_worker(), LEASE)
    swept = look()

    assert unswept is None
    assert swept is not None
    assert "the job has no message" in swept.message


@pytest.mark.proof
def test_a_pool_that_has_work_and_no_worker(commands: Commands) -> None:
    rig = commands.database
    rig.lease(rig.queued())
    renewed = problems(commands)
    rig.passes(LEASE + MOMENT)
    silent = problems(commands)
    rig.pauses.pause(Pool.INTERACTIVE, OperatorAction("ann", AuditAction.PAUSE))
    paused = problems(commands)

    assert renewed == {}
    assert list(silent) == list(paused) == ["stuck_interactive"]
    assert "ppcfetch worker --pool interactive" in silent["stuck_interactive"]
    assert "by ann; to resume it: ppcfetch resume interactive" in paused["stuck_interactive"]


@pytest.mark.proof
def test_a_pool_whose_jobs_wait_while_nothing_is_saved(commands: Commands) -> None:
    rig = commands.database
    commands.start_worker()
    busy, _ = rig.queued("busy.example"), rig.queued("waits.example")
    rig.passes(LEASE * STANDSTILL_LEASES + MOMENT)
    lease = rig.lease(busy)
    before = problems(commands)
    rig.write(lease)
    after = problems(commands)

    assert (list(before), after) == (["stuck_interactive"], {})
    assert "saved nothing for 90 seconds" in before["stuck_interactive"]


@pytest.mark.proof
def test_jobs_that_waited_through_a_drill_get_time_to_start(commands: Commands) -> None:
    rig = commands.database
    commands.start_worker()
    rig.queued()
    rig.passes(LEASE * 5)
    with rig.engine.begin() as connection:
        record = OperatorAction("ann", AuditAction.RESTORE_DRILL).record
        record_restore(connection, datetime.now(UTC), record, as_drill=True)
        go_live(connection, OperatorAction("ann", AuditAction.GO_LIVE).record)
        dismiss_restore_notice(
            connection, OperatorAction("ann", AuditAction.DISMISS_RESTORE).record
        )

    at_once = problems(commands)
    rig.passes(LEASE * STANDSTILL_LEASES + MOMENT)

    assert (at_once, list(problems(commands))) == ({}, ["stuck_interactive"])


@pytest.mark.proof
def test_a_restart_between_two_jobs_is_no_standstill(commands: Commands) -> None:
    """However long the others have been waiting."""
    rig = commands.database
    last = rig.queued("last.example")
    rig.queued("waits.example")
    rig.passes(LEASE * 5)
    rig.jobs.settle([(rig.lease(last), Done())])

    problem = all_causes(commands)["stuck_interactive"]()

    assert problem is not None
    assert problem.lasted < LEASE


def test_a_maintenance_task_that_fails(commands: Commands) -> None:
    commands.database.due.replace_errors({"pruned": "disk full"})

    found = problems(commands)

    assert list(found) == ["sweep_fails"]
    assert found["sweep_fails"].startswith("deleting old records has failed since")
    assert found["sweep_fails"].endswith("disk full")


@pytest.mark.proof
def test_more_than_a_few_jobs_that_died_within_an_hour(commands: Commands) -> None:
    rig = commands.database

    def die(count: int) -> dict[str, str]:
        for _ in range(count):
            rig.jobs.settle([(rig.lease(rig.queued()), Dead("wrong shape"))])
        return problems(commands)

    few, more = die(MAX_DEAD_PER_HOUR), die(1)
    rig.passes(timedelta(hours=1))
    later = problems(commands)

    assert (few, list(more), later) == ({}, ["jobs_die"], {})
    assert "6, most of them with: wrong shape" in more["jobs_die"]


@pytest.mark.proof
def test_a_redis_that_refuses_writes(commands: Commands) -> None:
    client = commands.redis.general
    client.config_set("maxmemory", 1)
    try:
        found = problems(commands)
    finally:
        client.config_set("maxmemory", 0)

    assert list(found) == ["redis_away"]
    assert "full" in found["redis_away"]
    assert problems(commands) == {}


@pytest.mark.proof
def test_a_redis_that_is_nearly_full(commands: Commands) -> None:
    commands.report_memory(0.89)
    below = problems(commands)
    commands.report_memory(0.95)
    above = problems(commands)

    assert (below, list(above)) == ({}, ["redis_away"])
    assert "95% of its memory" in above["redis_away"]


@pytest.mark.skipif(not Path("/proc/self").exists(), reason="this system has no /proc")
def test_a_disk_that_is_nearly_full(commands: Commands) -> None:
    without_room = Path("/proc")
    engine, redis = commands.database.engine, commands.redis.general

    look = build_alarm_causes(engine, redis, lease=LEASE, egresses=[DIRECT], folder=without_room)[
        "disk_full"
    ]

    found = look()
    assert found is not None
    assert "only 0 MiB of disk space are left in /proc" in found.message


def test_a_disk_that_is_full(commands: Commands) -> None:
    rig = commands.database
    rig.jobs.settle(
        [
            (
                rig.lease(rig.queued()),
                Postpone(MOMENT, f"{NO_ROOM}: no space left", reason=WaitReason.DISK_FULL),
            )
        ]
    )

    assert list(problems(commands)) == ["disk_full"]


def test_a_database_that_does_not_work_is_reported_by_one_worker(commands: Commands) -> None:
    told: list[tuple[int, str]] = []
    now = [0.0]

    def worker(number: int, client: Redis) -> DatabaseAlarm:
        def tell(news: Mapping[str, object]) -> bool:
            told.append((number, str(news["state"])))
            return True

        return DatabaseAlarm(client, Keys(), grace_period=LEASE, post=tell, now=lambda: now[0])

    def outage(workers: Sequence[DatabaseAlarm], *, length: timedelta) -> list[tuple[int, str]]:
        told.clear()
        for problem in (PROBLEM, PROBLEM, None, None):
            for one in workers:
                one.record(problem)
            now[0] += length.total_seconds()
        return list(told)

    both = [worker(number, commands.redis.general) for number in (1, 2)]
    assert outage(both, length=LEASE / 2) == []
    assert outage(both, length=LEASE) == [(1, "began"), (1, "ended")]
    with Redis(port=1, retry=Retry(NoBackoff(), 0)) as away:
        alone = [worker(number, away) for number in (1, 2)]
        states = outage(alone, length=LEASE)
    assert states == [(1, "began"), (2, "began"), (1, "ended"), (2, "ended")]


PROBLEM = "disk full"


@dataclass
class Watched:
    """Alarms with one cause, which the test controls."""

    postgres: RealRig
    problem: str | None = None
    lasted: timedelta = timedelta(0)
    news: list[str] = field(default_factory=list)

    def watch(self, problem: str | None, *, received: bool = True) -> list[str]:
        """Watch once, in a new process; return the events that were logged."""

        def post_news(news: Mapping[str, object]) -> bool:
            if received:
                self.news.append(str(news["text"]))
            return received

        self.problem = problem
        self.postgres.due.acquire_lock(LeaseHolder("bulk.1", "p1"), LEASE)
        with capture_logs() as logged:
            self.alarms(post_news).watch()
        levels = {(one["event"], one["log_level"]) for one in logged}
        assert levels <= {("alarm.began", "error"), ("alarm.ended", "info")}
        return [str(one["event"]) for one in logged]

    def alarms(self, post_news: AlarmSender | None = None) -> Alarms:
        return Alarms(
            self.postgres.engine, {"cause": self.look}, grace_period=LEASE, post=post_news
        )

    def look(self) -> AlarmProblem | None:
        if self.problem == "unknown":
            raise StreamUnavailable("no answer")
        return AlarmProblem(self.problem, self.lasted) if self.problem else None

    def current(self) -> list[str]:
        return [one.message for one in self.alarms().current()]


@pytest.fixture
def watched(postgres: RealRig) -> Watched:
    """No problem yet."""
    return Watched(postgres)


@pytest.mark.proof
def test_a_problem_that_lasts_is_reported_once_at_its_beginning_and_end(watched: Watched) -> None:
    events = [watched.watch(PROBLEM)]
    before = watched.current()
    watched.postgres.passes(LEASE)
    events += [watched.watch(PROBLEM), watched.watch(PROBLEM), watched.watch("unknown")]
    during = watched.current()
    events += [watched.watch(None), watched.watch(None)]

    assert events == [[], ["alarm.began"], [], [], ["alarm.ended"], []]
    assert (before, during, watched.current()) == ([], [PROBLEM], [])
    assert watched.news == [
        "ppcfetch alarm began: disk full",
        "ppcfetch alarm ended: disk full",
    ]


@pytest.mark.proof
def test_a_problem_that_passes_soon_is_no_alarm(watched: Watched) -> None:
    for problem in (PROBLEM, None, PROBLEM, None):
        assert watched.watch(problem) == []
        watched.postgres.passes(LEASE / 2)


def test_a_problem_that_has_lasted_when_it_is_first_seen_is_an_alarm_at_once(
    watched: Watched,
) -> None:
    watched.lasted = LEASE

    assert watched.watch(PROBLEM) == ["alarm.began"]


def test_news_that_was_not_received_is_sent_again(watched: Watched) -> None:
    watched.watch(PROBLEM)
    watched.postgres.passes(LEASE)
    for problem in (PROBLEM, None):
        for received in (False, True, True):
            watched.watch(problem, received=received)

    assert [news.split()[2] for news in watched.news] == ["began:", "ended:"]


def test_an_alarm_that_ended_before_it_was_received_is_not_sent(watched: Watched) -> None:
    watched.watch(PROBLEM)
    watched.postgres.passes(LEASE)
    watched.watch(PROBLEM, received=False)
    watched.watch(None)

    assert watched.news == []


@pytest.mark.parametrize("meanwhile", [PROBLEM, None])
def test_news_is_sent_once_though_another_process_watches_during_the_post(watched, meanwhile):
    def slow_receiver(news):
        watched.watch(meanwhile)
        watched.news.append(news["text"])
        return True

    watched.problem, watched.lasted = PROBLEM, LEASE

    watched.alarms(slow_receiver).watch()
    watched.watch(None)

    assert [news.split()[2] for news in watched.news] == ["began:", "ended:"]


def test_news_is_sent_though_a_process_has_died_while_posting(watched):
    watched.lasted = LEASE
    acquire_named_lock(
        watched.postgres.engine, "alarm news", LeaseHolder("alarms", "dead"), POSTING_LOCK_TTL
    )

    watched.watch(PROBLEM)
    early = list(watched.news)
    watched.postgres.passes(POSTING_LOCK_TTL)
    watched.watch(PROBLEM)

    assert (early, watched.news) == ([], ["ppcfetch alarm began: disk full"])


def test_without_a_sweeper_current_problems_are_alarms(watched: Watched) -> None:
    watched.problem = PROBLEM

    assert watched.current() == [PROBLEM]


def test_the_site_looks_for_alarms_only_while_no_worker_does_and_in_one_process(
    watched: Watched,
) -> None:
    rig = watched.postgres
    heard: list[str | None] = []

    def look(process: str) -> list[str]:
        watched.problem = PROBLEM
        evaluate_alarms_without_workers(
            rig.engine,
            watched.alarms(),
            heard.append,
            holder=LeaseHolder("site", process),
            turn=LEASE,
        )
        return [row.name for row in rig.run("DELETE FROM alarms RETURNING name")]

    rig.due.acquire_lock(LeaseHolder("bulk.1", "p1"), LEASE)
    beside_worker = look("s1")
    rig.passes(LEASE)
    alone = [look(process) for process in ("s1", "s2", "s1")]

    assert (beside_worker, alone) == ([], [["cause"], [], ["cause"]])
    assert heard == [None] * 4


def test_the_site_notes_a_database_that_does_not_answer() -> None:
    heard: list[str | None] = []
    engine = make_engine("postgresql://127.0.0.1:1/none", application="test", pool_size=1)

    site = LeaseHolder("site", "s1")
    evaluate_alarms_without_workers(
        engine, Alarms(engine, {}, grace_period=LEASE), heard.append, holder=site, turn=LEASE
    )

    assert "gave no answer" in str(heard)
