"""A first upgrade in a database that also holds another program's tables."""

import re

import psycopg
import pytest
from click.testing import CliRunner

from ppcfetch.cli import entry
from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq
from tests.support.source import ROOT

VERSIONS = "CREATE TABLE alembic_version (version_num text)"
COUNT_TABLES = "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"


def at(revision):
    return f"{VERSIONS}; INSERT INTO alembic_version VALUES ('{revision}')"  # noqa: S608


def upgrade(url):
    settings = {"PPCFETCH_DATABASE_URL": url, "PPCFETCH_REDIS_URL": "redis://127.0.0.1:1"}
    return CliRunner(env=settings).invoke(entry, ["db", "upgrade"])


@pytest.fixture
def other_program(empty_database_url):
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        yield connection


@pytest.mark.quick_cases("CREATE TABLE alembic_version (version_num text)-alembic_version")
@pytest.mark.parametrize(
    ("theirs", "named"),
    [
        (at("ae1027a6acf"), "alembic_version"),
        (at("0001"), "alembic_version"),
        (VERSIONS, "alembic_version"),
        ("CREATE TABLE users (); CREATE TABLE jobs (); CREATE TABLE invoices ()", "jobs, users"),
        ("CREATE VIEW positions AS SELECT", "positions"),
    ],
)
def test_taken_names_are_refused_and_named(empty_database_url, other_program, theirs, named):
    other_program.execute(theirs)
    before = other_program.execute(COUNT_TABLES).fetchone()

    result = upgrade(empty_database_url)

    assert isinstance(result.exception, ConfigurationError)
    assert str(result.exception).startswith(f"the schema public already holds {named}, and ")
    assert other_program.execute(COUNT_TABLES).fetchone() == before


@pytest.mark.soak
@pytest.mark.parametrize("revision", ["ae1027a6acf", "0001"])
def test_a_schema_of_its_own_is_enough(empty_database_url, other_program, revision):
    other_program.execute(f"{at(revision)}; CREATE TABLE users (); CREATE TABLE jobs ()")
    other_program.execute("CREATE SCHEMA AUTHORIZATION CURRENT_USER")

    first, second = upgrade(empty_database_url), upgrade(empty_database_url)

    assert f"from nothing to {migrate.head()}" in first.output
    assert "already at the newest" in second.output
    assert other_program.execute("TABLE public.alembic_version").fetchall() == [(revision,)]
    assert other_program.execute(COUNT_TABLES).fetchone() == (3,)


@pytest.mark.proof
def test_tables_that_an_earlier_release_left_in_two_schemas_are_ours(database_url):
    """Up to 0.16.0, an empty `alembic_version` further along the search path was used as ours."""
    with psycopg.connect(libpq(database_url)) as connection:
        connection.execute("CREATE SCHEMA AUTHORIZATION CURRENT_USER")
        connection.execute(f"ALTER TABLE page_log SET SCHEMA {connection.info.user}")

    assert migrate.revision(database_url) == migrate.head()


@pytest.mark.proof
def test_every_name_that_a_migration_creates_is_looked_for(empty_database_url, other_program):
    sql = "".join(file.read_text() for file in ROOT.glob("migrations/versions/*.sql"))
    names = sorted(set(re.findall(r"CREATE (?:UNLOGGED )?(?:TABLE|VIEW|SEQUENCE) (\w+)", sql)))
    other_program.execute("".join(f"CREATE TABLE {name} ();" for name in names))

    assert f"holds {', '.join(names)}, and " in str(upgrade(empty_database_url).exception)
