"""A backup fails if row-level security could hide rows from it."""

from io import BytesIO

import pytest
from click.testing import CliRunner
from sqlalchemy import make_url

from ppcfetch.cli import entry
from ppcfetch.errors import DatabaseUnfit
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import back_up, restore
from tests.contract.infrastructure.database.test_schemas import ADD_ROW, NAMES, backup_of, run

pytestmark = pytest.mark.proof


@pytest.fixture
def reader_url(database_url):
    """The address of a database with one advertiser, for a login that may only read."""
    run(database_url, ADD_ROW)
    run(database_url, "CREATE ROLE copier LOGIN PASSWORD 'any' IN ROLE pg_read_all_data")
    url = make_url(database_url).set(username="copier", password="any")
    yield url.render_as_string(hide_password=False)
    run(database_url, "DROP ROLE copier")


@pytest.mark.quick_cases("advertisers")
@pytest.mark.parametrize("table", ["advertisers", "alembic_version"])
def test_a_reader_keeps_the_older_file_and_needs_bypassrls(
    database_url, reader_url, empty_database_url, tmp_path, *, table
):
    file = tmp_path / "ads.backup"
    command = CliRunner(env={"PPCFETCH_DATABASE_URL": reader_url})
    assert command.invoke(entry, ["backup", str(file)]).exit_code == 0
    older = file.read_bytes()
    run(database_url, f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY")

    refusal = str(command.invoke(entry, ["backup", str(file)]).exception)

    assert f'"{table}": use a login with BYPASSRLS' in refusal
    assert "db grant" not in refusal
    assert [path.read_bytes() for path in tmp_path.iterdir()] == [older]

    run(database_url, "ALTER ROLE copier BYPASSRLS")
    restore(empty_database_url, backup_of(reader_url))
    assert run(empty_database_url, NAMES) == [("Shop",)]


def test_the_owner_is_refused_only_under_force(plain_url, tmp_path):
    migrate.upgrade(plain_url)
    run(plain_url, ADD_ROW)
    all_rows = back_up(plain_url, BytesIO()).rows

    run(plain_url, "ALTER TABLE advertisers ENABLE ROW LEVEL SECURITY")
    assert back_up(plain_url, BytesIO()).rows == all_rows

    run(plain_url, "ALTER TABLE advertisers FORCE ROW LEVEL SECURITY")
    command = CliRunner(env={"PPCFETCH_DATABASE_URL": plain_url})
    refusal = str(command.invoke(entry, ["backup", str(tmp_path / "ads.backup")]).exception)
    assert "unless the table has FORCE" in refusal
    recorded = run(plain_url, "SELECT value FROM facts WHERE name = 'failed backup'")
    assert recorded == [(refusal,)], "the alarm has room for the remedy too"


def test_another_missing_privilege_keeps_the_advice_about_db_grant(plain_url):
    migrate.upgrade(plain_url)
    run(plain_url, "REVOKE SELECT ON users FROM CURRENT_USER")

    with pytest.raises(DatabaseUnfit, match=r"permission denied for table users .* db grant"):
        backup_of(plain_url)
