"""What PostgreSQL takes for evidence that a worker has died, and what it does not."""

import os
import signal
from contextlib import ExitStack, suppress
from dataclasses import replace
from datetime import timedelta

import psycopg
import pytest
from sqlalchemy import text

from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.jobs import PostgresJobs
from ppcfetch.queue.postgres.presence import PostgresPresence, hold_presence_lock, process_lock_key
from ppcfetch.wiring.kinds import KINDS
from tests.contract.database_rig import ANNA, BERT, LEASE, LIMITS, RealRig
from tests.support.servers.chosen import (
    ChosenPostgres,
)
from tests.support.servers.daemons import daemons
from tests.support.servers.embedded import Databases, libpq, short_folder
from tests.support.servers.postgres_setups import pgbouncer
from tests.support.waiting import wait_until

SESSIONS = """
SELECT pid FROM pg_locks
WHERE locktype = 'advisory' AND CAST(classid AS bigint) << 32 | CAST(objid AS bigint) = :key
"""


class Process:
    """The connections of a worker."""

    def __init__(self, rig, holder, url=None):
        self.rig, self.holder = rig, holder
        self.engine = make_engine(url or rig.url, application="worker", pool_size=2, lease=LEASE)
        hold_presence_lock(self.engine, holder.process, LEASE)
        self.jobs = PostgresJobs(self.engine, LIMITS, KINDS, runnable_kinds={CHECK_JOB})

    def lease(self, job_id):
        asked = [LeaseRequest(job_id, f"{self.holder.process} {self.rig.row(job_id).fence}")]
        answers = self.jobs.take_lease(
            asked, holder=self.holder, pool=Pool.INTERACTIVE, accepts_suspects=True
        )
        return answers[job_id]

    def sessions(self):
        return [
            row.pid for row in self.rig.run(SESSIONS, key=process_lock_key(self.holder.process))
        ]

    def die(self):
        self.engine.pool.dispose()
        wait_until(lambda: not self.sessions(), describe="its sessions have ended")


@pytest.fixture
def start(postgres):
    with ExitStack() as stack:

        def process(holder=ANNA, rig=postgres, url=None):
            made = Process(rig, holder, url)
            stack.callback(lambda: made.engine.pool.dispose())  # noqa: PLW0108 - the pool by then
            return made

        yield process


def absences(rig, *job_ids):
    return PostgresPresence(rig.engine, LIMITS).sessionless_leases(job_ids)


def expire(rig, found):
    PostgresPresence(rig.engine, LIMITS).expire(found)


@pytest.mark.proof
def test_a_lease_is_absent_once_the_last_session_of_its_process_has_ended(postgres, start):
    anna, bert = start(ANNA), start(BERT)
    job, other = postgres.queued("a.example"), postgres.queued("b.example")
    lease = anna.lease(job)
    bert.lease(other)
    with anna.engine.connect(), anna.engine.connect():
        first, _ = anna.sessions()
    postgres.run("SELECT pg_terminate_backend(:pid, 5000)", pid=first)
    with_one_left = absences(postgres, job, other)

    anna.die()
    (absence,) = absences(postgres, job, other)
    expire(postgres, [absence])

    assert with_one_left == []
    assert (absence.job_id, absence.consumer, absence.is_expired) == (job, ANNA.consumer, False)
    assert [found.is_expired for found in absences(postgres, job)] == [True]
    assert postgres.jobs.actively_held([job, other]) == {other}
    assert bert.lease(job).recovered_from == ANNA.consumer
    assert postgres.jobs.renew_leases([lease]) == frozenset()


def test_a_page_since_the_absence_was_seen_keeps_the_lease(postgres, start):
    anna, job = start(), postgres.queued()
    lease = anna.lease(job)
    anna.die()
    seen = absences(postgres, job)
    postgres.write(lease)

    expire(postgres, seen)

    assert (len(seen), postgres.jobs.actively_held([job])) == (1, {job})


def test_a_process_that_never_held_a_lock_is_not_absent(postgres):
    job = postgres.queued()
    postgres.lease(job)

    assert absences(postgres, job) == []


@pytest.mark.proof
def test_a_process_behind_a_pooler_takes_no_lock_and_survives_its_restart(postgres, start):
    with daemons() as prepare:
        bouncer, url = pgbouncer(prepare, postgres.url)
        anna, job = start(url=url), postgres.queued()
        anna.lease(job)
        locks = anna.sessions()
        bouncer.kill()

    assert (locks, absences(postgres, job)) == ([], [])


def test_a_lease_of_an_earlier_release_is_not_judged_by_its_predecessor(postgres, start):
    anna, job = start(), postgres.queued()
    postgres.write(anna.lease(job))
    anna.die()
    before = absences(postgres, job)

    postgres.run("UPDATE jobs SET fence = fence + 1, request = 'old', holder = 'interactive.3'")

    assert (len(before), absences(postgres, job)) == (1, [])


@pytest.mark.proof
@pytest.mark.parametrize("had_progress", [False, True])
def test_a_second_crash_is_evidence_only_after_progress_and_an_hour(postgres, start, had_progress):
    anna, bert, job = start(ANNA), start(BERT), postgres.queued()
    first = anna.lease(job)
    if had_progress:
        postgres.write(first)
    anna.die()
    expire(postgres, absences(postgres, job))
    second = bert.lease(job)
    bert.die()

    postgres.run("UPDATE recoveries SET recovered_at = now() - interval '61 minutes'")
    without_progress = absences(postgres, job)
    postgres.write(second)
    with_both = absences(postgres, job)
    postgres.run("UPDATE recoveries SET recovered_at = now() - interval '50 minutes'")

    assert (without_progress, len(with_both), absences(postgres, job)) == ([], 1, [])


def test_the_lease_of_a_job_that_sends_something_never_ends_early(postgres, start):
    anna, job = start(), postgres.queued()
    anna.lease(job)
    anna.die()
    presence = PostgresPresence(postgres.engine, LIMITS, sending_kinds={CHECK_JOB})

    presence.expire_dropped(ANNA, [])

    assert (presence.sessionless_leases([job]), postgres.jobs.actively_held([job])) == ([], {job})


@pytest.mark.proof
def test_a_process_ends_only_the_leases_that_it_took_and_does_not_hold(postgres, start):
    anna, namesake = start(ANNA), start(LeaseHolder(ANNA.consumer, "namesake"))
    jobs = kept, dropped, superseded, others = [postgres.queued(f"{n}.example") for n in "abcd"]
    held = [anna.lease(kept), replace(anna.lease(superseded), lease_id="lost in a failover")]
    anna.lease(dropped)
    namesake.lease(others)

    PostgresPresence(anna.engine, LIMITS).expire_dropped(ANNA, held)

    assert postgres.jobs.actively_held(jobs) == {kept, others}


@pytest.mark.proof
@pytest.mark.parametrize(("limit", "in_force"), [("0", "0"), ("2s", "lease"), ("1h", "1h")])
def test_the_server_ends_no_idle_session_within_a_lease(postgres, start, limit, in_force):
    worker = start(url=f"{postgres.url}&options=-cidle_session_timeout%3D{limit}")
    wanted = {"0": timedelta(0), "lease": LEASE, "1h": timedelta(hours=1)}[in_force]

    with worker.engine.connect() as connection:
        shown = text("SELECT CAST(current_setting('idle_session_timeout') AS interval)")
        assert connection.scalar(shown) == wanted


def test_a_process_that_dies_during_a_long_statement_is_absent_before_it_ends(postgres, start):
    anna, job = start(), postgres.queued()
    anna.lease(job)
    raw = anna.engine.raw_connection().driver_connection
    raw.execute("SET statement_timeout = 0")
    raw.pgconn.send_query(b"SELECT pg_sleep(3600)")
    raw.pgconn.flush()
    raw.pgconn.finish()

    wait_until(lambda: absences(postgres, job), describe="the server has noticed")


@pytest.mark.proof
@pytest.mark.parametrize("fault", ["restart", "crash of a session"])
def test_a_restart_is_no_evidence_until_the_worker_has_been_back(start, fault):
    with short_folder() as folder, ChosenPostgres(folder / "postgres", durable=True) as server:
        rig = RealRig(Databases(server).migrated())
        anna, job = start(rig=rig), rig.queued()
        lease = anna.lease(job)
        if fault == "restart":
            server.stop()
            server.start()
        else:
            os.kill(*anna.sessions(), signal.SIGKILL)

        def is_back():
            with suppress(psycopg.Error, DatabaseUnavailable):
                psycopg.connect(libpq(rig.url)).close()
                return rig.jobs.actively_held([job]) and not anna.sessions()

        wait_until(is_back, describe="the server answers again")
        after_restart = absences(rig, job)
        anna.jobs.renew_leases([lease])
        anna.die()

        assert (after_restart, len(absences(rig, job))) == ([], 1)
        rig.close()
