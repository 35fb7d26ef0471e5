"""A pause with a length raises no alarm, and ends by itself."""

from datetime import timedelta

import pytest

from ppcfetch.operations.clock_change import correct_future_times
from ppcfetch.operations.idleness import idle_tasks
from ppcfetch.operations.public_status import read_status
from ppcfetch.pool import Pool
from tests.contract.database_rig import LEASE
from tests.contract.operations.test_alarms import deliver, problems

HOUR = timedelta(hours=1)


@pytest.mark.proof
def test_waiting_work_is_no_alarm_until_workers_have_had_time_after_the_pause(commands):
    rig = commands.database
    commands.start_worker()
    deliver(commands, rig.queued(), idle=HOUR)
    commands.run("pause", "interactive", "--for", "1h")

    rig.passes(HOUR / 2)
    assert rig.pauses.pause_of(Pool.INTERACTIVE)
    assert problems(commands) == {}
    rig.passes(HOUR / 2)
    assert rig.pauses.pause_of(Pool.INTERACTIVE) is None
    assert problems(commands) == {}
    rig.pauses.end_expired()
    assert problems(commands) == {}
    rig.run("UPDATE audit SET at = at - :length", length=2 * LEASE)
    assert list(problems(commands)) == ["pending_interactive", "stuck_interactive"]


@pytest.mark.proof
def test_even_an_idle_sweep_deletes_only_the_expired_pause_and_records_it(commands):
    rig = commands.database
    commands.run("pause", "bulk", "--for", "59m60s")
    commands.run("pause", "interactive", "--for", "7d")
    rig.passes(HOUR)
    correct_future_times(rig.engine)

    assert "scheduled" not in idle_tasks(rig.engine)
    rig.pauses.end_expired()

    assert rig.run("SELECT pool FROM pauses") == [("interactive",)]
    assert rig.audit.about("pool bulk")[0].action.reason == "the timed pause ended by itself"


@pytest.mark.proof
def test_pausing_again_replaces_the_end(commands):
    endless = commands.json("pause", "bulk", "--reason", "new disk")["paused"]
    timed = commands.json("pause", "bulk", "--for", "1H 30m")["paused"]

    assert timed["until"] == commands.json("status")[1]["paused_until"] > timed["since"]
    assert timed | {"until": None} == endless == commands.json("pause", "bulk")["paused"]


def test_a_wrong_length_pauses_nothing(commands):
    for advice, lengths in {
        "like 90s": ("30", "-1h", "1.5h", "2 months", "9" * 30 + "d"),
        "to 7 days": ("", "0m", "7d1s"),
    }.items():
        for length in lengths:
            result = commands.run("pause", "bulk", "--for", length)
            assert (result.exit_code, advice in result.stderr) == (2, True), length
    assert commands.database.pauses.pause_of(Pool.BULK) is None


@pytest.mark.proof
def test_visitors_read_of_no_pause_that_is_over_although_no_sweep_has_deleted_it(commands):
    commands.run("pause", "interactive", "--for", "1h", "--reason", "new disks")
    commands.run("pause", "bulk", "--for", "2h", "--reason", "a large import")
    commands.database.passes(HOUR)

    with commands.database.engine.connect() as connection:
        status = read_status(connection)

    assert (status.pauses, status.is_only_bulk_paused) == (["a large import"], True)
