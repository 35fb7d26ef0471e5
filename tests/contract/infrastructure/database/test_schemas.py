"""Backups, restores and upgrades when our tables are not simply in the schema `public`."""

from io import BytesIO

import psycopg
import pytest
from click.testing import CliRunner
from psycopg import sql
from sqlalchemy import make_url

from ppcfetch.cli import entry
from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import back_up, restore
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

ADD_ROW = "INSERT INTO advertisers (advertiser_id, name) VALUES ('AR1', 'Shop')"
NAMES = "SELECT name FROM advertisers"


def run(url, statement):
    with psycopg.connect(libpq(url)) as connection:
        cursor = connection.execute(statement)
        return cursor.fetchall() if cursor.description else None


def set_path(url, *schemas):
    """Create any of the schemas that are missing, and make them the database's search path."""
    names = [*map(sql.Identifier, schemas)]
    for name in names:
        run(url, sql.SQL("CREATE SCHEMA IF NOT EXISTS {}").format(name))
    database, path = sql.Identifier(make_url(url).database), sql.SQL(", ").join(names)
    run(url, sql.SQL("ALTER DATABASE {} SET search_path = {}").format(database, path))


def backup_of(url):
    file = BytesIO()
    back_up(url, file)
    return BytesIO(file.getvalue())


@pytest.mark.quick
def test_a_schema_in_front_of_ours_fails_the_backup_and_keeps_the_older_file(
    database_url, tmp_path
):
    file = tmp_path / "ads.backup"
    command = CliRunner(env={"PPCFETCH_DATABASE_URL": database_url})
    assert command.invoke(entry, ["backup", str(file)]).exit_code == 0
    older = file.read_bytes()
    set_path(database_url, "later", "public")

    refusal = command.invoke(entry, ["backup", str(file)]).exception

    assert isinstance(refusal, ConfigurationError)
    assert "the schema public, but a backup would copy the schema later: put public" in str(refusal)
    assert [one.read_bytes() for one in tmp_path.iterdir()] == [older]
    recorded = run(database_url, "SELECT value FROM facts WHERE name = 'failed backup'")
    assert recorded == [(str(refusal),)], "the alarm has room for the remedy too"

    set_path(database_url, "public", "later")
    assert command.invoke(entry, ["backup", str(file)]).exit_code == 0


@pytest.mark.parametrize(
    ("path", "named"), [(("public", "later"), "later.watches"), (("public",), "watches")]
)
def test_a_table_in_another_schema_fails_the_backup(database_url, path, named):
    run(database_url, "CREATE SCHEMA later; ALTER TABLE watches SET SCHEMA later")
    set_path(database_url, *path)

    with pytest.raises(ConfigurationError, match=f"only the schema public, .* lack {named}:"):
        backup_of(database_url)


def test_an_older_schema_is_not_blamed_for_a_table_that_it_does_not_have_yet(empty_database_url):
    migrate.upgrade(empty_database_url, to="0001")
    run(empty_database_url, "CREATE SCHEMA theirs CREATE TABLE watches ()")

    set_path(empty_database_url, "public", "theirs")
    assert back_up(empty_database_url, BytesIO()).left_out == ("theirs.watches",)
    set_path(empty_database_url, "theirs", "public")
    with pytest.raises(ConfigurationError, match="put public first"):
        backup_of(empty_database_url)


@pytest.mark.soak
def test_alembics_table_may_be_further_along_the_path(database_url, empty_database_url):
    run(database_url, f"{ADD_ROW}; CREATE SCHEMA old; ALTER TABLE alembic_version SET SCHEMA old")
    set_path(database_url, "public", "old")

    migrate.upgrade(database_url)
    restore(empty_database_url, backup_of(database_url))

    assert run(empty_database_url, NAMES) == [("Shop",)]


@pytest.mark.soak
def test_missing_views_do_not_fail_the_backup(database_url, empty_database_url):
    views = "SELECT string_agg(viewname, ', ' ORDER BY viewname) FROM pg_views"
    views += " WHERE schemaname = 'public'"
    [(names,)] = run(database_url, views)
    run(database_url, f"DROP VIEW {names}")

    restore(empty_database_url, backup_of(database_url))

    assert run(empty_database_url, views) == [(names,)]


def test_a_second_schema_takes_a_drill_only_if_the_path_hides_our_tables(database_url):
    file = backup_of(database_url)
    run(database_url, ADD_ROW)

    set_path(database_url, "drill", "public")
    with pytest.raises(ConfigurationError, match=r"not empty, it has the table public\.page_log"):
        restore(database_url, file, as_drill=True)
    set_path(database_url, "drill")
    restore(database_url, file, as_drill=True)

    assert run(database_url, NAMES) == []
    assert run(database_url, "SELECT name FROM public.advertisers") == [("Shop",)]


@pytest.mark.parametrize("schema", ["public", "Ads"])
def test_an_upgrade_creates_everything_beside_our_tables(empty_database_url, schema):
    url = empty_database_url
    set_path(url, schema)
    migrate.upgrade(url, to="0001")
    set_path(url, "later", schema)

    migrate.upgrade(url)

    run(url, "DROP SCHEMA later")  # fails unless it is empty
    assert migrate.revision(url) == migrate.head()
    assert run(url, "SELECT proname FROM pg_proc WHERE proconfig::text LIKE '%later%'") == []
    assert run(url, "SELECT has_table_privilege('ppcfetch_reader', 'watches', 'SELECT')") == [
        (False,)
    ]


@pytest.mark.soak
@pytest.mark.parametrize("schema", ["Ads", "our ads, 100% :a \"b\".c 'd'"])
def test_a_schema_whose_name_needs_quotes_is_backed_up_and_restored(
    database_url, empty_database_url, schema
):
    run(database_url, ADD_ROW)
    set_path(empty_database_url, schema, "public")

    restored = restore(empty_database_url, backup_of(database_url))
    migrate.upgrade(empty_database_url)

    assert run(empty_database_url, NAMES) == [("Shop",)]
    assert back_up(empty_database_url, BytesIO()).rows > restored.rows > 0
    with pytest.raises(ConfigurationError, match="not empty"):
        restore(empty_database_url, backup_of(database_url))
