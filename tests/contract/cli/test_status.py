"""`ppcfetch status` and `ppcfetch doctor` on real servers: rows and streams side by side."""

from datetime import timedelta
from typing import Any

import pytest

from ppcfetch.infrastructure import counts
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.monitoring.shared_counts import share_counts
from ppcfetch.operations.shared_settings import record_shared_settings
from ppcfetch.operations.status import MAX_COUNTED_JOBS
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.outcome import Dead, Postpone
from ppcfetch.queue.postgres.sweep import register_worker
from ppcfetch.settings import load_settings
from ppcfetch.wiring.worker import open_worker
from tests.contract.cli.commands_rig import NOWHERE, Commands
from tests.contract.database_rig import LEASE

pytestmark = pytest.mark.proof


def interactive(commands: Commands) -> dict[str, Any]:
    """Return the status of the interactive pool."""
    rows: list[dict[str, Any]] = commands.json("status")
    return next(row for row in rows if row["pool"] == "interactive")


def test_rows_and_messages_that_match_have_no_difference(commands: Commands) -> None:
    published, postponed = (commands.database.queued(name) for name in ("a.example", "b.example"))
    commands.publish(published)
    lease = commands.database.lease(postponed)
    commands.database.jobs.settle([(lease, Postpone(timedelta(hours=1), "429"))])

    row = interactive(commands)

    assert (row["due"], row["not_yet_due"], row["messages_waiting"]) == (1, 1, 1)
    assert row["ledger_difference"] == 0
    assert commands.json("status", "--ledger") == []
    assert "agree" in commands.run("status", "--ledger").stdout


def test_a_line_that_is_counted_in_part_says_so_although_few_are_due(commands: Commands) -> None:
    add_jobs = """
        INSERT INTO jobs (kind, pool, subject, admitted, due_at)
        SELECT 'previews', 'bulk', gen_random_uuid(), false, now() + :wait
        FROM generate_series(1, :count)
    """
    commands.database.run(add_jobs, count=7, wait=timedelta(0))
    commands.database.run(add_jobs, count=MAX_COUNTED_JOBS - 8, wait=timedelta(days=1))
    assert "or more" not in commands.run("status").stdout

    commands.database.run(add_jobs, count=2, wait=timedelta(days=1))

    assert "7 or more" in commands.run("status").stdout


def test_jobs_without_a_message_and_messages_without_a_job_are_named(commands: Commands) -> None:
    missing = commands.database.queued("a.example")
    elsewhere = commands.database.queued("b.example")
    commands.publish(999)
    commands.publish(elsewhere, pool=Pool.BULK)

    found = commands.json("status", "--ledger")

    assert interactive(commands)["ledger_difference"] == 1
    assert [(one["kind"].partition(",")[0], one["job"], one["pool"]) for one in found] == [
        ("the job has no message", missing, "interactive"),
        ("the message is in the stream of another pool", elsewhere, "interactive"),
        ("the message is for no job that may run now", 999, "interactive"),
    ]


def test_without_redis_the_rows_are_shown_alone(commands: Commands) -> None:
    commands.database.queued()
    commands.redis_url = NOWHERE

    row = interactive(commands)

    assert row["due"] == 1
    assert {row["messages_waiting"], row["ledger_difference"], row["workers"]} == {None}


def test_a_pause_and_workers_are_shown(commands: Commands) -> None:
    commands.start_worker("host1 pid 7 release 0.9 uuid")
    commands.database.pauses.pause(
        Pool.INTERACTIVE, OperatorAction("ann", AuditAction.PAUSE, "a look")
    )

    row = interactive(commands)

    assert (row["workers"], row["processes"]) == (1, ["host1 pid 7 release 0.9"])
    assert row["paused_since"]
    assert (row["paused_by"], row["paused_reason"]) == ("ann", "a look")
    shown = commands.run("status").stdout
    assert all(
        words in shown for words in ("paused since", "ann", "a look", "host1 pid 7 release 0.9")
    )


@pytest.mark.quick
def test_a_worker_whose_job_beats_is_not_gone_after_both_servers_restarted(commands):
    """Redis has lost the worker's name, and its row has expired during the outage."""
    rig = commands.database
    rig.lease(rig.queued())
    [(name,)] = rig.run("SELECT holder FROM jobs")
    register_worker(
        rig.engine, LeaseHolder(name, "host pid 7 uuid"), -LEASE, threads=4, lease=LEASE
    )

    assert f"{name}: busy" in commands.run("status", "--workers").stdout
    rig.passes(LEASE)
    assert f"Worker {name} is gone; its jobs wait" in commands.run("status").stdout


@pytest.mark.quick
def test_lists_keep_a_domain_whole_in_a_narrow_terminal(commands):
    rig, domain = commands.database, "the-bluebird-outdoor-company.example"
    rig.jobs.settle([(rig.lease(rig.queued(domain)), Dead("the archive rejects the request"))])
    commands.settings |= {"COLUMNS": "80", "TTY_COMPATIBLE": "1"}  # Rich takes it for a terminal.

    for command in ("dead list", "jobs", "status --fetches"):
        shown = commands.run(*command.split()).stdout
        assert domain in shown
        assert [len(line) <= 80 for line in shown.splitlines()] == [True] * 3, shown


@pytest.mark.parametrize("is_terminal", ["0", "1"])
def test_a_table_breaks_no_address_or_id(commands, is_terminal):
    email, user_id = "bartholomew.featherstonehaugh@bluebird-agency.example", 10**14 + 7
    commands.database.run(
        "INSERT INTO users (id, email, password_hash) VALUES (:id, :email, 'x')",
        id=user_id,
        email=email,
    )
    commands.settings |= {"COLUMNS": "80", "TTY_COMPATIBLE": is_terminal}

    shown = commands.run("user", "list").stdout

    assert (email in shown, str(user_id) in shown) == (True, True), shown
    is_narrow = max(map(len, shown.splitlines())) <= 80
    assert is_narrow == (is_terminal == "1")


@pytest.mark.soak
def test_the_last_page_is_told_after_its_job_has_ended(commands: Commands) -> None:
    before = interactive(commands)["last_page_seconds_ago"]
    lease = commands.database.lease(commands.database.queued())
    commands.database.write(lease, last=True)
    commands.database.passes(timedelta(seconds=90))

    row = interactive(commands)

    assert before is None
    assert row["last_page_seconds_ago"] >= 90
    assert (row["due"], row["running"], row["dead"]) == (0, 0, 0)
    assert row["oldest_waiting_seconds"] is None


def test_active_checks_and_those_with_problems_are_listed(commands: Commands) -> None:
    empty = commands.run("status", "--fetches").stdout
    good, shrunk, dead, active = (
        commands.database.ask(f"{name}.example") for name in ("good", "shrunk", "dead", "active")
    )
    for asked in (good, shrunk):
        commands.database.write(commands.database.lease(asked.jobs[0][0]), last=True)
    commands.database.run("UPDATE fetches SET shrunk = true WHERE domain = 'shrunk.example'")
    commands.database.jobs.settle([(commands.database.lease(dead.jobs[0][0]), Dead("400"))])

    rows = commands.json("status", "--fetches")

    assert [(one["fetch"], one["state"], one["kind"], one["problem"]) for one in rows] == [
        (active.check.id, "active", "all ads", None),
        (dead.check.id, "failed", "all ads", "400"),
        (shrunk.check.id, "done", "all ads", "almost none of the known ads"),
    ]
    assert "No check is active" in empty


def test_an_alarm_is_the_first_line_and_the_exit_code(commands: Commands) -> None:
    quiet = [commands.run(name).exit_code for name in ("status", "doctor")]
    commands.database.queued()
    alarmed = {name: commands.run(name) for name in ("status", "doctor")}

    assert quiet == [0, 0]
    assert [one.exit_code for one in alarmed.values()] == [1, 1]
    for result in alarmed.values():
        assert "the pool interactive has work but no worker" in result.stdout.splitlines()[0]
    assert commands.json("doctor")[0]["check"] == "alarm"
    assert "ALARM" in commands.run("status", "--json").stderr


def test_a_failing_maintenance_task_is_shown_by_three_commands(commands: Commands) -> None:
    job_id = commands.database.queued()
    commands.database.due.replace_errors({"published": "disk full"})

    shown = [commands.run(*words) for words in (["status"], ["doctor"], ["explain", str(job_id)])]

    assert all("publishing jobs has failed since" in one.output for one in shown)
    assert all("disk full" in one.output for one in shown)


def test_doctor_sees_a_worker_that_an_emptied_redis_forgot(commands: Commands) -> None:
    commands.database.lease(commands.database.queued())

    findings = commands.findings()

    assert "one renewed a lease" in findings["pool interactive"]["found"]
    assert "start" not in findings["pool interactive"]["advice"]
    assert "start" not in findings["sweeper"]["advice"]
    assert "ppcfetch worker --pool bulk" in findings["pool bulk"]["advice"]


def test_doctor_names_settings_on_which_site_and_workers_disagree(commands: Commands) -> None:
    ours = load_settings().shared
    record_shared_settings(
        commands.database.engine, "workers", {**ours, "PPCFETCH_STALE_HOURS": 48.0}
    )
    record_shared_settings(commands.database.engine, "the site", ours)

    found = commands.findings()["settings"]["found"]

    assert found == (
        "PPCFETCH_STALE_HOURS is 24.0 for the site, 48.0 for workers, 24.0 for this command"
    )


def test_doctor_does_not_need_the_source_of_the_site(commands: Commands) -> None:
    theirs = load_settings(source="serpapi").shared
    record_shared_settings(commands.database.engine, "the site", theirs)
    assert "ASK_ABOVE_PAGES" not in commands.findings()["settings"]["found"]

    record_shared_settings(
        commands.database.engine, "workers", {**theirs, "PPCFETCH_ASK_ABOVE_PAGES": 5}
    )

    found = commands.findings()["settings"]["found"]
    assert found == "PPCFETCH_ASK_ABOVE_PAGES is 20 for the site, 5 for workers"


def test_a_worker_tells_with_which_settings_it_started(commands: Commands) -> None:
    settings = load_settings(
        database_url=commands.database_url,
        redis_url=commands.redis_url,
        archive_url="http://127.0.0.1:1",
        stale_hours=48,
    )
    with open_worker(settings, pool=Pool.BULK, threads=1):
        found = commands.findings()["settings"]["found"]

    assert found == "PPCFETCH_STALE_HOURS is 48.0 for workers, 24.0 for this command"


def test_doctor_notices_a_proxy_that_the_settings_do_not_mention(commands: Commands) -> None:
    counts.take()
    counts.count_metric(counts.UNKNOWN_PROXY_METRIC)
    counts.count_metric("http_requests", "2xx")
    share_counts(commands.redis.general, Keys())

    unknown = commands.findings()["visitors"]
    commands.settings["PPCFETCH_PROXY_HOPS"] = "1"
    known = commands.findings()["visitors"]

    assert (unknown["verdict"], known["verdict"]) == ("warn", "good")
    assert "PPCFETCH_PROXY_HOPS=1" in unknown["advice"]


def test_doctor_finds_nothing_wrong_with_a_queue_that_works(commands: Commands) -> None:
    for pool in Pool:
        commands.start_worker(pool=pool)
    commands.database.due.acquire_lock(LeaseHolder("bulk.1", "p1"), LEASE)

    findings = commands.findings()

    checks = ("pool interactive", "pool bulk", "stream interactive", "sweeper", "dead jobs")
    assert {findings[check]["verdict"] for check in checks} == {"good"}
