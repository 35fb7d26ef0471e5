"""A backup destroys no other, leaves nothing behind, and counts only if stored; also in Compose."""

import errno
import fcntl
import gzip
import os
import shutil
import signal
import subprocess
from contextlib import contextmanager

import psycopg
import pytest
from click.testing import CliRunner

from ppcfetch.cli import backup_file, entry
from ppcfetch.cli.backup_file import OlderBackup
from ppcfetch.cli.files import open_folder
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import verify
from tests.e2e.test_compose import compose
from tests.support.moved_clock import needs_the_real_clock
from tests.support.source import ROOT
from tests.support.tiers import first_only
from tests.support.waiting import PATIENCE, wait_until

__all__ = ["compose"]

CLIENTS = b"domain\nshop.example\n"


@pytest.fixture(params=first_only(["command", "compose"]))
def back_up(request, compose):
    """Return a function that makes a backup, checks the exit code and returns what was said."""
    migrate.upgrade(compose.url())

    def with_command(file, code=0):
        runner = CliRunner(env={"PPCFETCH_DATABASE_URL": compose.url()})
        result = runner.invoke(entry, ["backup", str(file)])
        assert result.exit_code == code, result.exception
        return f"{result.stderr}{result.exception}"

    def with_compose(file, code=0):
        return compose.run("backup", file, code=code)

    return with_command if request.param == "command" else with_compose


@pytest.fixture
def file(tmp_path):
    (tmp_path / "my backups").mkdir()
    return tmp_path / "my backups/day-3"


def epoch_of(file):
    with file.open("rb") as content:
        return verify(content).epoch


@pytest.mark.proof
@pytest.mark.ci_cases("command")
def test_an_empty_file_and_a_backup_of_the_same_database_are_replaced(back_up, compose, file):
    file.touch()
    back_up(file)
    # After a rollback, the previous release makes backups of a schema that it does not know.
    newer = gzip.decompress(file.read_bytes()).replace(migrate.head().encode(), b"9999", 1)
    file.write_bytes(gzip.compress(newer))

    assert "kept" not in back_up(file)

    assert list(file.parent.iterdir()) == [file]
    assert [epoch_of(file)] == compose.sql("SELECT value FROM facts WHERE name = 'epoch'")


@pytest.mark.proof
@pytest.mark.ci_cases("command")
def test_every_other_backup_is_kept_under_an_unused_name(back_up, compose, file):
    back_up(file)
    ours = file.read_bytes()
    others = [
        gzip.compress(gzip.decompress(ours).replace(epoch_of(file).encode(), b"of the lost site")),
        (ROOT / "tests/contract/releases/0.9.0.backup").read_bytes(),
        ours[:-5],
        ours[:12],
        gzip.decompress(ours),
    ]

    for number, content in enumerate(others, 1):
        file.write_bytes(content)
        assert f"as {file}.kept-{number}, because it is from before release 0.17.0" in back_up(file)

    assert [kept.read_bytes() for kept in sorted(file.parent.glob("*.kept-*"))] == others
    assert [epoch_of(file)] == compose.sql("SELECT value FROM facts WHERE name = 'epoch'")


@pytest.mark.proof
@pytest.mark.ci_cases("command")
def test_a_file_that_is_no_backup_is_refused(back_up, file):
    for content in (CLIENTS, gzip.compress(CLIENTS, mtime=0), bytes(range(256))):
        file.write_bytes(content)

        assert "not a backup of ppcfetch" in back_up(file, code=1)

        assert [found.read_bytes() for found in file.parent.iterdir()] == [content]


@pytest.mark.proof
@pytest.mark.ci_cases("command")
def test_a_link_stays_and_the_backup_behind_it_is_kept(back_up, file, tmp_path):
    file.write_bytes(older := b'{"ppcfetch_backup": 1}')
    (link := tmp_path / "link").symlink_to(file)

    back_up(link)

    assert (link.readlink(), file.with_name("day-3.kept-1").read_bytes()) == (file, older)
    assert epoch_of(link)


def test_a_backup_that_another_installation_has_written_meanwhile_is_kept(file):
    file.write_bytes(gzip.compress(b'{"ppcfetch_backup": 1, "epoch": "ours"}\n'))
    os.utime(file, (0, 0))
    older = OlderBackup(file)
    file.write_bytes(theirs := gzip.compress(b'{"ppcfetch_backup": 1, "epoch": "theirs"}\n'))

    older.keep_unless_same_database("ours")

    assert older.kept_as.read_bytes() == theirs


@pytest.fixture(params=["command", "compose"])
def start_backup(request, compose, tmp_path):
    """Return a function that starts a backup in a process group, which logs to the file `said`."""
    migrate.upgrade(compose.url())
    program = tmp_path / "ppcfetch" if request.param == "command" else ROOT / "deploy/compose"

    def start(file):
        with (tmp_path / "said").open("a") as log:
            command, environment = [program, "backup", file], compose.environment()
            return subprocess.Popen(
                command,
                env=environment,
                stdout=log,
                stderr=log,
                start_new_session=True,
                # If the tests run under `nohup`, the backup would inherit that it ignores SIGHUP.
                preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL),  # noqa: PLW1509
            )

    return start


@contextmanager
def backups_held_up(compose):
    """Stop backups halfway, and yield a function that counts those that have got so far."""
    with psycopg.connect(compose.url()) as connection:
        connection.execute("LOCK TABLE users")
        waiting = "SELECT count(*) FROM pg_locks WHERE relation = 'users'::regclass AND NOT granted"
        yield lambda: compose.sql(waiting)[0]


def recorded(compose):
    return compose.sql("SELECT name FROM facts WHERE name ~ 'backup'")


@pytest.mark.soak
def test_two_backups_at_once_keep_only_the_older_file(start_backup, compose, file, tmp_path):
    file.write_bytes(older := b'{"ppcfetch_backup": 1}')

    with backups_held_up(compose) as count_held:
        backups = [start_backup(file), start_backup(file)]
        wait_until(
            lambda: count_held() + (tmp_path / "said").read_text().count("Waiting for") == 2,
            describe="both backups have begun",
        )
        assert count_held() == 1

    assert [backup.wait() for backup in backups] == [0, 0]
    assert [found.read_bytes() for found in file.parent.iterdir() if found != file] == [older]
    assert (bool(epoch_of(file)), recorded(compose)) == (True, ["last backup"])


@pytest.mark.soak
@needs_the_real_clock("the kernel dates new files by the real one")
@pytest.mark.parametrize("ending", [signal.SIGHUP, signal.SIGKILL])
def test_a_killed_backup_leaves_nothing_once_a_later_one_has_run(
    start_backup, compose, file, ending
):
    (download := file.with_name("film.a1b2c3d4.part")).write_text("mine")
    with backups_held_up(compose) as count_held:
        killed = start_backup(file.with_name("another name"))
        wait_until(count_held, describe="the backup has begun")
        os.killpg(killed.pid, ending)
        assert killed.wait(PATIENCE) != 0
    assert len(list(file.parent.iterdir())) == (2 if ending == signal.SIGKILL else 1)
    assert "last backup" not in recorded(compose)
    for left in file.parent.iterdir():
        os.utime(left, (0, 0))
    (of_another_machine := file.with_name("unfinished-ppcfetch-backup.running")).touch()

    assert start_backup(file).wait() == 0

    assert set(file.parent.iterdir()) == {file, download, of_another_machine}


@pytest.mark.proof
@pytest.mark.ci_cases("command")
def test_a_folder_that_cannot_be_locked_still_gets_its_backup(back_up, file, tmp_path, monkeypatch):
    def refuse(*_arguments):
        raise OSError(errno.ENOLCK, "No locks available")

    monkeypatch.setattr(fcntl, "flock", refuse)
    (tmp_path / "flock").symlink_to(shutil.which("false"))  # for deploy/compose

    back_up(file)

    assert epoch_of(file)


@pytest.mark.proof
@pytest.mark.ci_cases("command")
def test_a_lock_that_is_never_released_only_delays_a_backup(back_up, file, tmp_path, monkeypatch):
    monkeypatch.setattr(backup_file, "_MAX_WAIT_SECONDS", 1)
    impatient_flock = f'#!/bin/sh\nexec {shutil.which("flock")} $(echo "$*" | sed s/600/1/)\n'
    (tmp_path / "flock").write_text(impatient_flock)
    (tmp_path / "flock").chmod(0o755)

    with open_folder(file.parent) as folder:
        fcntl.flock(folder, fcntl.LOCK_EX)
        said = back_up(file)

    assert "Waiting for another backup" in said
    assert epoch_of(file)


@pytest.mark.proof
def test_a_folder_that_cannot_be_read_still_gets_its_backup(compose, file, monkeypatch):
    def refuse(folder):  # Tests may run as root, whom no permission stops.
        raise PermissionError(errno.EACCES, "Permission denied", folder)

    migrate.upgrade(compose.url())
    monkeypatch.setattr(backup_file, "open_folder", refuse)

    backup_file.write_backup(compose.url(), file)

    assert epoch_of(file)


@pytest.mark.soak
def test_a_full_disk_on_the_host_of_compose_is_recorded_as_a_failure(compose, file, tmp_path):
    migrate.upgrade(compose.url())
    (tmp_path / "full-disk").touch()

    compose.run("backup", file, code=1)

    [failure] = compose.sql("SELECT name || value FROM facts WHERE name ~ 'backup'")
    assert (failure[:13], "no space left" in failure) == ("failed backup", True)
    assert list(file.parent.iterdir()) == []


@pytest.mark.proof
@pytest.mark.ci_cases("command")
def test_the_database_gets_a_new_identity_when_it_goes_live(back_up, compose, file):
    runner = CliRunner(env={"PPCFETCH_DATABASE_URL": compose.url()})
    back_up(file)

    for number, options in enumerate(([], ["--restored"]), 1):
        of_the_lost_days = file.read_bytes()
        assert runner.invoke(entry, ["db", "go-live", *options]).exit_code == 0
        back_up(file)

        assert file.with_name(f"day-3.kept-{number}").read_bytes() == of_the_lost_days
