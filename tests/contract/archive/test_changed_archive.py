"""Answers change their shape just after good ones."""

from datetime import timedelta

import pytest

from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.calls import SEARCHES
from ppcfetch.wiring.connections import make_alarms
from tests.contract.archive.paced_rig import PacedWorker

pytestmark = pytest.mark.proof

SLOWEST_SWEEP = timedelta(seconds=20)


@pytest.mark.ci_cases("1")
@pytest.mark.parametrize("domains", [6, 1])
def test_jobs_rest_and_the_alarm_names_the_change_within_two_minutes(postgres, redis_url, domains):
    worker = PacedWorker(postgres, redis_url)
    with worker.stack:
        calls = worker.start(previews=0).emulator.calls
        alarms = make_alarms(worker.engine, worker.redis, worker.settings)
        postgres.ask("ads-0.example")  # which leaves a good control query in memory
        worker.finish()
        calls.directors[SEARCHES].put(Behaviour(fault="wrong_shape"))
        for number in range(domains):
            postgres.ask(f"ads-{number + 1}.example")

        worker.work()
        alarms.watch()
        seen = postgres.run("SELECT name FROM alarms WHERE name = 'archive_away'")
        for _ in range(4):
            worker.passes(SLOWEST_SWEEP)
            worker.work()
            alarms.watch()
        ringing = {alarm.name: alarm.message for alarm in alarms.stored()}
        waiting = postgres.run("SELECT state, attempts FROM jobs WHERE state <> 'done'")
        calls.behave_well()
        worker.finish()

    assert waiting == [("queued", 0)] * domains
    assert seen
    assert "changed for all domains" in ringing["archive_away"]
    assert postgres.run("SELECT DISTINCT state FROM jobs") == [("done",)]
