"""Before a breaking upgrade, `ppcfetch up` saves a backup, and `db upgrade` asks for one."""

import resource
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from io import BytesIO
from pathlib import Path

import psycopg
import pytest
from click.testing import CliRunner

from ppcfetch.cli import entry
from ppcfetch.cli.upgrade_backup import back_up_before_upgrade
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import back_up, verify
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.infrastructure.database.facts import write_fact
from ppcfetch.infrastructure.database.releases import Release, read_oldest_release
from ppcfetch.operations.upkeep import read_backup_age
from tests.bench.baseline import run_release
from tests.contract.cli.commands_rig import NOWHERE
from tests.contract.releases.test_data import tables
from tests.e2e.rolling_deploy.sources import RELEASES, check_out
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

OLD_REVISION = "0083"
"""The schema of 0.16.3."""


@pytest.fixture
def old_database(empty_database_url):
    migrate.upgrade(empty_database_url, to=OLD_REVISION)
    execute(empty_database_url, "INSERT INTO facts VALUES ('a note', 'to keep')")
    return empty_database_url


def execute(url, statement):
    with psycopg.connect(libpq(url)) as connection:
        connection.execute(statement)


def upgrade(url, folder, **options):
    """Run the step of `ppcfetch up` that upgrades the database."""
    settings = {"PPCFETCH_DATABASE_URL": url, "PPCFETCH_REDIS_URL": NOWHERE}
    return subprocess.run(
        [sys.executable, "-B", "-m", "ppcfetch.cli.preparation", "upgrade"],
        env=settings | {"PPCFETCH_DATA_DIR": str(folder)},
        cwd=folder,
        capture_output=True,
        text=True,
        check=False,
        **options,
    )


def revision_in(file: Path) -> str:
    with file.open("rb") as content:
        return verify(content).revision


def tables_in(file: Path) -> list[tuple]:
    """Return a backup's tables, except `facts`, in which the command `backup` notes its run."""
    return [table for table in tables(file.read_bytes()) if table[0] != "facts"]


def test_an_upgrade_is_breaking_if_the_schema_is_older_than_the_oldest_release(database_url):
    with maintenance_engine(database_url).connect() as connection:
        oldest = read_oldest_release(connection).revision
    revisions = migrate.revisions()

    breaking = [revision for revision in revisions if migrate.is_breaking_upgrade(revision)]

    assert breaking == [revision for revision in revisions if revision < oldest]
    assert OLD_REVISION in breaking
    assert not migrate.is_breaking_upgrade(None)


def test_only_the_start_that_makes_the_breaking_upgrade_saves_a_backup(old_database, tmp_path):
    first, second = upgrade(old_database, tmp_path), upgrade(old_database, tmp_path)

    [file] = tmp_path.iterdir()
    assert (first.returncode, second.returncode) == (0, 0)
    assert f"The backup is {file}\n" in first.stdout
    assert (revision_in(file), file.stat().st_mode & 0o777) == (OLD_REVISION, 0o600)
    assert migrate.revision(old_database) == migrate.head()
    with maintenance_engine(old_database).connect() as connection:
        assert read_backup_age(connection) is None, "or the demo's next backup would be overdue"


def test_nothing_is_upgraded_if_the_backup_cannot_be_written(old_database, tmp_path):
    def limit_file_size():
        resource.setrlimit(resource.RLIMIT_FSIZE, (100, 100))

    result = upgrade(old_database, tmp_path, preexec_fn=limit_file_size)

    assert (result.returncode, list(tmp_path.iterdir())) == (1, [])
    assert "nothing was upgraded" in result.stderr
    assert "File too large" in result.stderr
    assert migrate.revision(old_database) == OLD_REVISION


def test_a_second_attempt_keeps_the_first_backup_and_removes_an_unfinished_one(
    old_database, tmp_path
):
    moment = datetime(2027, 1, 5, 12, tzinfo=UTC)
    back_up_before_upgrade(old_database, tmp_path, moment)
    [first] = tmp_path.iterdir()
    content = first.read_bytes()
    first.with_name(f"{first.name}.killed.part").touch()
    execute(old_database, "DELETE FROM facts WHERE name = 'a note'")

    back_up_before_upgrade(old_database, tmp_path, moment)

    older, newer = sorted(tmp_path.iterdir())
    assert older.read_bytes() == content != newer.read_bytes()
    assert revision_in(newer) == OLD_REVISION


def run_command(url, *arguments, **settings):
    servers = {"PPCFETCH_DATABASE_URL": url, "PPCFETCH_REDIS_URL": NOWHERE}
    return CliRunner(env=servers | settings).invoke(entry, arguments)


def test_the_command_refuses_a_breaking_upgrade_without_a_backup_from_the_last_day(
    old_database, tmp_path
):
    def refusal():
        return str(run_command(old_database, "db", "upgrade").exception)

    def age_backup(hours):
        with maintenance_engine(old_database).begin() as connection:
            write_fact(connection, "last backup", str(datetime.now(UTC) - timedelta(hours=hours)))

    assert "no backup is on record" in refusal()
    run_command(old_database, "backup", "-")
    assert "`ppcfetch backup FILE`" in refusal(), "nobody has said that the output was stored"
    run_command(old_database, "backup", str(tmp_path / "way back"))
    age_backup(25)
    assert "the last backup is" in refusal()
    assert migrate.revision(old_database) == OLD_REVISION

    age_backup(23)
    assert run_command(old_database, "db", "upgrade").exit_code == 0
    assert migrate.revision(old_database) == migrate.head()


def test_somebody_who_saves_postgresql_in_another_way_needs_no_backup(old_database):
    assert run_command(old_database, "db", "upgrade", PPCFETCH_BACKUP_DAYS="0").exit_code == 0
    assert migrate.revision(old_database) == migrate.head()


def test_a_dry_run_changes_nothing(old_database, redis_url):
    runner = CliRunner(env={"PPCFETCH_DATABASE_URL": old_database, "PPCFETCH_REDIS_URL": redis_url})

    def dry_run(*options):
        return runner.invoke(entry, ["db", "upgrade", "--dry-run", *options]).stdout

    assert "This is a breaking upgrade" in dry_run()
    assert '"is_breaking": true' in dry_run("--json"), "deploy/install looks for this text"
    assert migrate.revision(old_database) == OLD_REVISION

    migrate.upgrade(old_database)
    assert '"is_breaking": false' in dry_run("--json")


def test_the_backup_equals_that_of_the_old_release_which_restores_it(
    empty_database_url, databases, tmp_path_factory
):
    source, folder = tmp_path_factory.mktemp("source"), tmp_path_factory.mktemp("data")
    check_out(Release("0.16.3", OLD_REVISION), source)

    def run_old(url, *arguments):
        run_release(source, "-m", "ppcfetch", *arguments, PPCFETCH_DATABASE_URL=url)

    run_old(empty_database_url, "restore", RELEASES / "0.16.3.backup")
    run_old(empty_database_url, "backup", source / "own.backup")
    assert upgrade(empty_database_url, folder).returncode == 0
    [file] = folder.iterdir()
    way_back = databases.empty()
    run_old(way_back, "restore", file)

    assert migrate.revision(way_back) == OLD_REVISION
    assert tables_in(file) == tables_in(source / "own.backup")
    databases.drop(way_back)


def test_a_view_that_the_upgrade_drops_does_not_count_as_somebody_elses(old_database):
    assert back_up(old_database, BytesIO()).left_out == ()
