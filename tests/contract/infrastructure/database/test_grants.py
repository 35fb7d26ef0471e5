"""Every upgrade leaves the site and the workers with the listed rights, whatever they had."""

import psycopg
import pytest

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.grants import TABLE_PRIVILEGES, LoginPurpose, grant
from tests.support.logins import as_login
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

HELD = """
SELECT grantee, table_name, column_name, privilege_type FROM information_schema.column_privileges
WHERE table_schema = 'public'
UNION
SELECT grantee, table_name, '', privilege_type FROM information_schema.table_privileges
WHERE table_schema = 'public'
"""
EXECUTABLE_AS_OWNER = """
SELECT proname FROM pg_proc WHERE pronamespace = 'public'::regnamespace AND prosecdef
    AND has_function_privilege(%s, oid, 'EXECUTE')
"""
HIDING = {"hide_in_drafts", "hide_in_links"}
AS_IN_0_2 = """
GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO test_site, test_workers;
REVOKE INSERT, UPDATE, DELETE ON ads, ad_days, domain_advertisers, page_log FROM test_site;
REVOKE ALL ON users FROM test_workers;
"""
FORBIDDEN = [
    ("test_workers", "SELECT key_hash FROM api_keys"),
    ("test_workers", "SELECT password_hash FROM users"),
    ("test_workers", "UPDATE users SET operator = true"),
    *(
        ("test_workers", statement.format(table))
        for table in ("sessions", "api_keys", "password_links")
        for statement in ("INSERT INTO {} DEFAULT VALUES", "UPDATE {} SET user_id = 1")
    ),
    ("test_workers", "SELECT secret FROM second_factors"),
    ("test_workers", "SELECT recovery_hashes FROM second_factors"),
    ("test_workers", "DELETE FROM second_factors"),
    ("test_workers", "UPDATE sessions SET with_code = true"),
    ("test_workers", "INSERT INTO address_changes DEFAULT VALUES"),
    ("test_site", "DELETE FROM ads"),
    ("test_site", "DELETE FROM audit"),
]


@pytest.fixture
def owner(database_url):
    for part in LoginPurpose:
        as_login(database_url, part)
    with psycopg.connect(libpq(database_url), autocommit=True) as connection:
        yield connection


def test_every_table_is_listed_and_nobody_gets_at_more(owner):
    assert {table for _, table, _, _ in owner.execute(HELD)} == set(TABLE_PRIVILEGES)
    for role, statement in FORBIDDEN:
        owner.execute(f"SET ROLE {role}")
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            owner.execute(statement)


def test_an_upgrade_repairs_rights_that_are_missing_or_too_wide(owner, database_url):
    right = set(owner.execute(HELD))
    for damage in (
        "GRANT SELECT ON subscriptions, users TO ppcfetch_reader",
        "REVOKE ALL ON lists FROM test_site",
        AS_IN_0_2,
    ):
        owner.execute(damage)
        assert set(owner.execute(HELD)) != right

        migrate.upgrade(database_url)

        assert set(owner.execute(HELD)) == right, damage


def test_what_an_administrator_set_up_is_left_alone(owner, database_url):
    owner.execute("CREATE TABLE orders (id int); GRANT ALL ON orders TO test_workers")
    owner.execute("GRANT ALL ON ALL TABLES IN SCHEMA public TO test_site")
    before = set(owner.execute(HELD))

    migrate.upgrade(database_url)

    assert set(owner.execute(HELD)) == before


def test_a_limited_login_can_repeat_an_upgrade_but_grants_nothing(owner, database_url):
    limited = as_login(database_url, LoginPurpose.SITE)

    migrate.upgrade(limited)
    with pytest.raises(ConfigurationError, match="as the owner"):
        grant(limited, "test_workers", LoginPurpose.SITE)


@pytest.mark.parametrize("lifting", ["DELETE FROM facts", "UPDATE facts SET name = name || '!'"])
def test_only_the_site_can_stop_requiring_a_second_factor(owner, database_url, lifting):
    owner.execute("INSERT INTO facts VALUES ('second factor required', ''), ('pace', '')")

    with psycopg.connect(libpq(as_login(database_url, "workers")), autocommit=True) as worker:
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            worker.execute(lifting)
        assert worker.execute(f"{lifting} WHERE name = 'pace'").rowcount == 1
    with psycopg.connect(libpq(as_login(database_url, "site")), autocommit=True) as site:
        assert site.execute(f"{lifting} WHERE name = 'second factor required'").rowcount == 1


def executable_by(connection, role):
    return {name for (name,) in connection.execute(EXECUTABLE_AS_OWNER, [role])}


@pytest.mark.quick_cases("upgrade")
@pytest.mark.parametrize("command", ["upgrade", "grant"])
def test_only_writers_may_execute_a_function_with_the_owners_rights(owner, database_url, command):
    owner.execute("GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA public TO PUBLIC, ppcfetch_reader")

    if command == "upgrade":
        migrate.upgrade(database_url)
    else:
        grant(database_url, "test_site", LoginPurpose.SITE)

    assert executable_by(owner, "public") == executable_by(owner, "ppcfetch_reader") == set()
    assert executable_by(owner, "test_site") == executable_by(owner, "test_workers") == HIDING


@pytest.mark.parametrize(
    "right",
    [
        "ALL ON ALL TABLES IN SCHEMA public",
        "UPDATE (hidden) ON advertisers",
        "INSERT ON reports",
        "pg_write_all_data",
        "test_site",
    ],
)
def test_a_login_made_by_hand_may_hide_names_while_it_may_write(owner, database_url, right):
    owner.execute(f'CREATE ROLE "By Hand"; GRANT {right} TO "By Hand"')
    try:
        migrate.upgrade(database_url)
        assert executable_by(owner, "By Hand") == HIDING

        owner.execute(f'REVOKE {right} FROM "By Hand"')
        migrate.upgrade(database_url)
        assert executable_by(owner, "By Hand") == set()
    finally:
        owner.execute('DROP OWNED BY "By Hand"; DROP ROLE "By Hand"')
