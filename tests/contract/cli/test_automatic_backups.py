"""`ppcfetch up` backs up real ads daily, deletes only its own old backups, and reports failures."""

import gzip
import shutil
import subprocess
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.cli.automatic_backups import AutomaticBackups
from ppcfetch.infrastructure.local_servers.backup_folder import backup_path, list_backups
from ppcfetch.operations.alarms import Alarms
from ppcfetch.operations.alarms.backups import FailingBackup
from tests.support.programs import require

pytestmark = pytest.mark.proof

START = datetime(2027, 1, 5, 9, tzinfo=UTC)
DAY, HOUR = timedelta(days=1), timedelta(hours=1)
MORE_THAN_ANY_DISK = 2**70


def finish_check(rig):
    rig.write(rig.lease(rig.queued()), last=True)


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "backups"


@pytest.fixture
def backups(commands, folder):
    commands.database.run("INSERT INTO facts VALUES ('kind of ads', 'real')")
    finish_check(commands.database)
    return AutomaticBackups(commands.database_url, folder, min_free_bytes=1)


def run_on_days(backups, *days):
    for day in days:
        backups.back_up_if_due(START + day * DAY)


def days_in(folder):
    return sorted((backup.made_at - START) / DAY for backup in list_backups(folder))


def make_cause(commands, *, is_automatic=True, **options):
    engine = commands.database.engine
    return FailingBackup(engine, 2 * DAY, timedelta(0), is_automatic=is_automatic, **options)


def fail_once(commands, folder, now):
    full = AutomaticBackups(commands.database_url, folder, min_free_bytes=MORE_THAN_ANY_DISK)
    full.back_up_if_due(now)


def test_one_backup_is_made_each_day_and_the_last_three_are_kept(commands, backups, folder):
    run_on_days(backups, 0, 0.5, 0.99, 1)
    assert days_in(folder) == [0, 1]

    run_on_days(backups, 2, 30)

    assert days_in(folder) == [1, 2, 30]
    newest = list_backups(folder)[0].path
    assert commands.run("restore", "--check", str(newest)).exit_code == 0
    assert (folder.stat().st_mode & 0o777, newest.stat().st_mode & 0o777) == (0o700, 0o600)


def test_a_site_without_checks_or_with_invented_ads_gets_no_backup(commands, folder):
    backups = AutomaticBackups(commands.database_url, folder, min_free_bytes=1)
    commands.database.run("INSERT INTO facts VALUES ('kind of ads', 'real')")
    run_on_days(backups, 0)

    finish_check(commands.database)
    commands.run("db", "kind", "invented")
    run_on_days(backups, 0)

    assert not folder.exists()


def test_only_intact_automatic_backups_of_this_database_are_deleted(commands, backups, folder):
    run_on_days(backups, 0)
    commands.database.run("UPDATE facts SET value = gen_random_uuid() WHERE name = 'epoch'")
    run_on_days(backups, 0.5, 2)
    damaged = backup_path(folder, START + 2 * DAY)
    damaged.write_bytes(damaged.read_bytes()[:-4])
    backup_path(folder, START - DAY).write_text("somebody's notes")
    commands.run("backup", str(folder / "automatic-mine.backup"))

    run_on_days(backups, 3, 4)
    assert days_in(folder) == [-1, 0, 0.5, 2, 3, 4], "a damaged one is not one of the three"
    run_on_days(backups, 5)

    assert days_in(folder) == [-1, 0, 2, 3, 4, 5]
    assert (folder / "automatic-mine.backup").exists()


def test_backups_go_on_after_the_clock_is_set_back(backups, folder):
    run_on_days(backups, 100, 101, 102, 0, 1)

    assert days_in(folder) == [0, 1, 102]


def test_a_backup_that_would_fill_the_disk_deletes_nothing_and_is_an_alarm(
    commands, backups, folder
):
    run_on_days(backups, 0, 1, 2)
    before, cause = set(folder.iterdir()), make_cause(commands)

    fail_once(commands, folder, START + 3 * DAY)

    assert set(folder.iterdir()) == before
    assert "of the disk free" in cause().message
    assert make_cause(commands, is_automatic=False)() is None, "`up` is no longer used"
    run_on_days(backups, 3)
    assert cause() is None


@pytest.mark.quick
def test_a_failed_backup_is_tried_again_after_an_hour(commands, backups, folder):
    folder.write_text("somebody's file")
    backups.back_up_if_due(START)
    assert f"failed ({folder}: file exists)" in make_cause(commands)().message
    folder.unlink()

    backups.back_up_if_due(START + 0.9 * HOUR)
    assert not folder.exists()
    backups.back_up_if_due(START + HOUR)
    assert len(list_backups(folder)) == 1


def test_backups_go_on_when_all_checks_have_been_deleted(commands, backups, folder):
    run_on_days(backups, 0)
    commands.database.run("TRUNCATE fetches CASCADE")

    run_on_days(backups, 1)

    assert days_in(folder) == [0, 1]


def test_a_damaged_database_fails_both_kinds_of_backup_with_an_alarm(commands, backups, tmp_path):
    commands.database.run("CREATE TABLE damaged () INHERITS (ads)")
    try:
        [(page,)] = commands.database.run("SELECT lo_from_bytea(0, repeat('x', 8192)::bytea)")
        commands.database.run(f"SELECT lo_export({page}, pg_relation_filepath('damaged'))")
        run_on_days(backups, 0)
        assert "automatic backup failed (the database may be" in make_cause(commands)().message
        commands.run("backup", str(tmp_path / "own"))
        assert "latest backup failed (the database may be" in make_cause(commands)().message
    finally:
        commands.database.run("DROP TABLE damaged")


def test_a_success_clears_no_failure_of_the_other_kind(commands, backups, folder, tmp_path):
    commands.run("db", "record-backup", "--failed", "the vault is away")
    run_on_days(backups, 0)
    assert "the vault is away" in make_cause(commands)().message

    fail_once(commands, folder, START + DAY)
    commands.run("backup", str(tmp_path / "own"))
    assert "the automatic backup failed" in make_cause(commands)().message


@pytest.mark.soak
def test_a_restore_does_not_bring_back_a_failure(commands, backups, folder, empty_database_url):
    fail_once(commands, folder, START)
    run_on_days(backups, 0)
    restored = replace(commands, database_url=empty_database_url)

    assert restored.run("restore", str(list_backups(folder)[0].path)).exit_code == 0

    copy = restored.run("backup", "-").stdout_bytes
    assert b"failed automatic backup" not in gzip.decompress(copy)


def test_a_computer_that_was_off_gets_an_hour_to_catch_up(commands, backups):
    seconds = 0
    cause = make_cause(commands, clock=lambda: seconds)

    def back_up_and_switch_off_for_a_week(day):
        run_on_days(backups, day)
        commands.database.run(
            "UPDATE facts SET value = now() - interval '7 days' WHERE name = 'last backup'"
        )

    back_up_and_switch_off_for_a_week(0)
    assert cause() is None
    seconds = 10_000  # Meanwhile another worker has swept.
    back_up_and_switch_off_for_a_week(7)
    assert cause() is None
    seconds += 3599
    assert cause() is None

    seconds += 1
    Alarms(commands.database.engine, {"backup_fails": cause}, grace_period=timedelta(0)).watch()
    assert "overdue" in make_cause(commands)().message, "a restarted worker keeps the alarm"


def test_the_first_backup_after_a_restore_waits_until_the_site_is_open(commands, backups, folder):
    commands.database.run("INSERT INTO facts VALUES ('last backup', now() - interval '7 days')")
    assert commands.run("db", "go-live", "--restored").exit_code == 0
    seconds = 0
    cause = make_cause(commands, clock=lambda: seconds)

    run_on_days(backups, 0)
    assert not folder.exists()
    assert cause() is None
    seconds = 10_000
    assert cause() is None, "the backup is not late while it has to wait"

    assert commands.run("db", "dismiss-restore", "--revoke").exit_code == 0
    assert cause() is None
    run_on_days(backups, 0.25)
    assert days_in(folder) == [0.25]


def test_git_ignores_the_backups_and_no_other_file(backups, folder, tmp_path):
    require("git", found=shutil.which("git"))
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
    run_on_days(backups, 0)
    (folder / "notes").write_text("mine")

    status = ["git", "status", "--porcelain", "--untracked-files=all"]
    assert subprocess.check_output(status, cwd=tmp_path, text=True) == "?? backups/notes\n"
