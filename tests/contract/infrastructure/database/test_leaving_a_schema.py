"""The statements of "Move out of a shared schema" in docs/install.md, beside another program."""

import re

import psycopg
import pytest
from sqlalchemy import make_url

from ppcfetch.infrastructure.database import migrate
from tests.contract.infrastructure.database.test_schemas import run, set_path
from tests.support.source import ROOT

pytestmark = pytest.mark.proof

RELATIONS = "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace"
TABLES = f"{RELATIONS} AND relkind IN ('r', 'm') ORDER BY relname"
READABLE = f"{RELATIONS} AND has_table_privilege('ppcfetch_reader', oid, 'SELECT')"


@pytest.fixture
def queries():
    """The manual's query for dropping our tables, and its query for revoking our role's rights."""
    page = (ROOT / "docs/install.md").read_text()
    section = page.partition("### Move out of a shared schema")[2].partition("\n#")[0]
    return re.findall(r"```sql\n(.*?)```", section, re.DOTALL)


def test_another_programs_users_survive_if_our_tables_are_not_in_public(
    database_url, empty_database_url, queries
):
    old = empty_database_url
    run(old, "CREATE TABLE users ()")
    set_path(old, "ours")
    migrate.upgrade(old)

    [(drop,)] = run(database_url, queries[0])
    with pytest.raises(psycopg.errors.UndefinedTable):
        run(old, drop)

    assert run(old, TABLES) == [("users",)]


def test_our_tables_and_our_roles_rights_leave_public(database_url, plain_url, queries):
    old = make_url(database_url).set(database=make_url(plain_url).database)
    as_administrator = old.render_as_string(hide_password=False).replace(" ", "%20")
    run(plain_url, "CREATE TABLE orders (); CREATE MATERIALIZED VIEW totals AS SELECT 1")
    run(as_administrator, "CREATE TABLE lent (); GRANT SELECT ON lent TO plain WITH GRANT OPTION")
    migrate.upgrade(plain_url)
    run(as_administrator, "CREATE TABLE closed ()")
    assert {("lent",), ("orders",), ("totals",)} < set(run(as_administrator, READABLE))

    [(drop,)] = run(database_url, queries[0])
    run(plain_url, drop)
    for (revoke,) in run(plain_url, queries[1]):
        run(plain_url, revoke)

    assert run(plain_url, TABLES) == [("closed",), ("lent",), ("orders",), ("totals",)]
    assert run(as_administrator, READABLE) == []
