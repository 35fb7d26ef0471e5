"""What a sweeper asks the database: whose turn it is, and which jobs need a message."""

from datetime import datetime, timedelta

import pytest
from sqlalchemy import text

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from ppcfetch.queue.outcome import RetryLater
from ppcfetch.queue.postgres.admission import _LOCK_KEY as ADMISSION_LOCK
from ppcfetch.queue.postgres.sweep import PostgresSweepStore
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance
from ppcfetch.queue.redis.stream import RedisPublisher, live_messages
from ppcfetch.queue.sweep import sweep
from tests.contract.database_rig import ANNA, BERT, LEASE, MOMENT, RealRig, Rig
from tests.support.fakes.tables import LIMITS

TURN = timedelta(seconds=45)


def ask_many(database: Rig, count: int, reason: CheckReason) -> list[int]:
    """Return the IDs of new jobs."""
    return [
        database.ask(f"{reason}-{number}.example", reason).jobs[0][0] for number in range(count)
    ]


def test_a_sweeper_that_sleeps_loses_the_turn_by_the_database_clock(database: Rig) -> None:
    database.due.acquire_lock(ANNA, TURN)
    database.passes(TURN - MOMENT)
    early = database.due.acquire_lock(BERT, TURN)
    database.passes(MOMENT)

    late = database.due.acquire_lock(BERT, TURN)

    assert (early, late) == (False, True)
    assert not database.due.acquire_lock(ANNA, TURN)


@pytest.mark.proof
def test_due_jobs_come_in_batches_interactive_and_oldest_first(database: Rig) -> None:
    bulk = ask_many(database, 3, CheckReason.IMPORT)
    interactive = ask_many(database, 4, CheckReason.PERSON)

    batches = [
        database.due.list_due_jobs(None, 3),
        database.due.list_due_jobs((0, interactive[2]), 3),
        database.due.list_due_jobs((1, bulk[1]), 3),
        database.due.list_due_jobs((1, bulk[2]), 3),
    ]

    ids = [[job_id for job_id, _ in batch] for batch in batches]
    assert ids == [interactive[:3], [interactive[3], *bulk[:2]], [bulk[2]], []]


def test_a_job_needs_no_message_before_it_is_due(database: Rig) -> None:
    job_id = database.queued()
    database.jobs.settle([(database.lease(job_id), RetryLater(LEASE, "later"))])

    early = [*database.due.admit(), *database.due.list_due_jobs(None, 10)]
    database.passes(LEASE)
    database.due.admit()

    assert early == []
    assert database.due.list_due_jobs(None, 10) == [(job_id, Pool.INTERACTIVE)]


@pytest.mark.proof
@pytest.mark.parametrize(
    ("reason", "pool"),
    [(CheckReason.PERSON, Pool.INTERACTIVE), (CheckReason.IMPORT, Pool.BULK)],
)
def test_a_running_job_without_heartbeat_for_a_lease_is_published(
    database: Rig, reason: CheckReason, pool: Pool
) -> None:
    [job_id] = ask_many(database, 1, reason)
    database.lease(job_id, pool=pool)
    database.passes(LEASE - MOMENT)

    early = database.due.list_due_jobs(None, 10)
    database.passes(MOMENT)

    assert early == []
    assert database.due.list_due_jobs(None, 10) == [(job_id, pool)]


def test_an_error_is_stored_until_its_maintenance_task_succeeds(postgres: RealRig) -> None:
    def stored() -> list[tuple[str, str]]:
        rows = postgres.run("SELECT chore, error FROM failed_chores ORDER BY chore")
        return [(row.chore, row.error) for row in rows]

    def since() -> datetime:
        [(moment,)] = postgres.run("SELECT since FROM failed_chores WHERE chore = 'published'")
        assert isinstance(moment, datetime)
        return moment

    postgres.due.replace_errors({"published": "no answer", "pruned": "disk full"})
    first, began = stored(), since()
    postgres.due.replace_errors({"published": "connection refused"})
    second, still = stored(), since()
    postgres.due.replace_errors({})

    assert first == [("pruned", "disk full"), ("published", "no answer")]
    assert second == [("published", "connection refused")]
    assert still == began
    assert stored() == []


@pytest.mark.proof
def test_a_lapsed_job_is_published_although_admission_fails(
    postgres: RealRig, redis_url: str
) -> None:
    lapsed = postgres.queued("lapsed.example")
    postgres.lease(lapsed)
    postgres.passes(LEASE)
    impatient = make_engine(
        postgres.url, application="test", pool_size=1, lease=timedelta(seconds=2)
    )
    redis = connect(redis_url, block=MOMENT)

    with postgres.engine.begin() as somebody:
        somebody.execute(text("SELECT pg_advisory_xact_lock(:key)"), {"key": ADMISSION_LOCK})
        postgres.run("UPDATE jobs SET admitted = true")
        postgres.run(
            "INSERT INTO jobs (kind, pool, subject, admitted)"
            " SELECT kind, pool, subject, false FROM jobs"
        )
        report = sweep(
            ANNA,
            store=PostgresSweepStore(impatient, LIMITS),
            publisher=RedisPublisher(redis.general, Keys()),
            maintenance=RedisStreamMaintenance(redis.general, Keys()),
            lock_ttl=TURN,
        )
    failed = postgres.run("SELECT chore FROM failed_chores")
    messages = live_messages(redis.general, Keys(), Pool.INTERACTIVE)
    impatient.dispose()
    redis.close()

    assert report is not None
    assert [row.chore for row in failed] == ["admitted"]
    assert [one.job_id for one in messages] == [lapsed]
