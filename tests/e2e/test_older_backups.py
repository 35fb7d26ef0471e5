"""A backup replaces only an intact backup of the same database, also with Docker Compose."""

import gzip
import os

import pytest
from click.testing import CliRunner

from ppcfetch.cli import entry
from ppcfetch.cli.older_backup import OlderBackup
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import verify
from tests.e2e.test_compose import compose
from tests.support.source import ROOT

__all__ = ["compose"]

CLIENTS = b"domain\nshop.example\n"


@pytest.fixture(params=["command", pytest.param("compose", marks=pytest.mark.proof)])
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


def test_an_empty_file_and_a_backup_of_the_same_database_are_replaced(back_up, compose, file):
    file.touch()
    back_up(file)
    # After a rollback, the previous release makes backups of a schema that it does not know.
    newer = gzip.decompress(file.read_bytes()).replace(migrate.head().encode(), b"9999", 1)
    file.write_bytes(gzip.compress(newer))

    assert "kept" not in back_up(file)

    assert list(file.parent.iterdir()) == [file]
    assert [epoch_of(file)] == compose.sql("SELECT value FROM facts WHERE name = 'epoch'")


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


def test_a_file_that_is_no_backup_is_refused(back_up, file):
    for content in (CLIENTS, gzip.compress(CLIENTS, mtime=0), bytes(range(256))):
        file.write_bytes(content)

        assert "not a backup of ppcfetch" in back_up(file, code=1)

        assert [found.read_bytes() for found in file.parent.iterdir()] == [content]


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

    older.keep_unless_of("ours")

    assert older.kept_as.read_bytes() == theirs
