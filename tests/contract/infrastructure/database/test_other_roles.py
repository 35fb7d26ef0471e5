"""On a shared server, ppcfetch opens neither its own tables nor anybody else's to other roles."""

import pytest
from sqlalchemy import make_url
from structlog.testing import capture_logs

from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import restore
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.operations.servers.postgres import database_facts, diagnose_database
from tests.contract.infrastructure.database.test_schemas import backup_of, run, set_path
from tests.support.logins import as_login
from tests.support.partitioning import STEPS, take_step

pytestmark = pytest.mark.proof

RIGHTS_OF = """
SELECT pg_describe_object(classid, objid, objsubid) FROM pg_shdepend
WHERE refobjid = '{}'::regrole AND deptype = 'a'
    AND dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
"""
OPEN_NEW_TABLES = """
ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon, PUBLIC;
ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON SEQUENCES TO anon;
"""
OPEN_TO_ANON = """
SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND CASE relkind
    WHEN 'S' THEN has_sequence_privilege('anon', oid, 'USAGE, SELECT, UPDATE')
    ELSE has_any_column_privilege('anon', oid, 'SELECT, INSERT, UPDATE')
END ORDER BY relname
"""


def rights_of(url, role="ppcfetch_reader"):
    """Return everything in the database on which a role has a right, default privileges too."""
    return {name for (name,) in run(url, RIGHTS_OF.format(role))}


def install_0_16(url):
    """Create the tables of release 0.16.3, which lets the shared role read them."""
    migrate.upgrade(url, to="0083")
    run(url, "GRANT SELECT ON ads, visits TO ppcfetch_reader")


@pytest.fixture
def with_anon(database_url, empty_database_url):
    """Create `anon`, like the role of a host's web API, for the time of a test."""
    run(database_url, "CREATE ROLE anon")
    yield
    run(empty_database_url, "DROP OWNED BY anon")
    run(database_url, "DROP OWNED BY anon; DROP ROLE anon")


def test_the_shared_role_has_no_rights_after_an_installation_or_a_restore(
    database_url, empty_database_url
):
    restore(empty_database_url, backup_of(database_url))

    assert rights_of(database_url) == rights_of(empty_database_url) == set()


def test_an_upgrade_takes_the_shared_role_off_other_programs_tables_too(empty_database_url):
    url, members = empty_database_url, "SELECT roleid, member FROM pg_auth_members ORDER BY 1, 2"
    run(url, 'CREATE TABLE "100% :off" (id serial); CREATE MATERIALIZED VIEW totals AS SELECT 1')
    install_0_16(url)
    run(url, "CREATE TABLE later (); CREATE SCHEMA moved; ALTER TABLE later SET SCHEMA moved")
    run(url, "CREATE TABLE sealed (); REVOKE ALL ON sealed FROM CURRENT_USER, ppcfetch_reader")
    memberships = run(url, members)
    assert {'table "100% :off"', "materialized view totals", "table moved.later"} < rights_of(url)

    migrate.upgrade(url)

    assert rights_of(url) == set()
    assert run(url, members) == memberships


def test_an_ordinary_login_revokes_what_it_has_granted(database_url, plain_url):
    address = make_url(database_url).set(database=make_url(plain_url).database)
    as_administrator = address.render_as_string(hide_password=False).replace(" ", "%20")
    run(as_administrator, "CREATE TABLE lent (); GRANT SELECT ON lent TO plain WITH GRANT OPTION")
    install_0_16(plain_url)
    run(as_administrator, "CREATE TABLE theirs (); GRANT SELECT ON theirs TO ppcfetch_reader")
    assert {"table lent", "table ads"} < rights_of(plain_url)

    migrate.upgrade(plain_url)

    assert rights_of(plain_url) == {"table theirs"}


def test_installing_without_the_right_to_create_roles_warns_of_nothing(plain_url):
    with capture_logs() as logged:
        migrate.upgrade(plain_url)

    assert logged == []


def test_an_older_installation_in_another_schema_keeps_the_role(empty_database_url):
    set_path(empty_database_url, "older")
    install_0_16(empty_database_url)
    set_path(empty_database_url, "public")
    before = rights_of(empty_database_url)

    migrate.upgrade(empty_database_url)

    assert "table older.ads" in before
    assert rights_of(empty_database_url) == before


@pytest.mark.usefixtures("with_anon")
@pytest.mark.parametrize("command", ["install", "restore"])
def test_new_tables_inherit_no_default_privileges(database_url, empty_database_url, command):
    run(empty_database_url, OPEN_NEW_TABLES)

    if command == "install":
        migrate.upgrade(empty_database_url)
    else:
        restore(empty_database_url, backup_of(database_url))

    run(empty_database_url, "CREATE TABLE orders (id int)")
    assert run(empty_database_url, OPEN_TO_ANON) == [("orders",)]


@pytest.mark.usefixtures("with_anon")
def test_an_upgrade_keeps_existing_grants_and_adds_none(empty_database_url):
    migrate.upgrade(empty_database_url, to="0001")
    run(empty_database_url, f"GRANT SELECT ON ads, users TO anon; {OPEN_NEW_TABLES}")

    migrate.upgrade(empty_database_url)

    assert run(empty_database_url, OPEN_TO_ANON) == [("ads",), ("users",)]


@pytest.mark.usefixtures("with_anon")
def test_partitioning_keeps_the_rights_on_ads_and_inherits_none(database_url):
    site, workers = (as_login(database_url, part) for part in ("site", "workers"))
    run(database_url, f"GRANT SELECT (domain) ON ads TO anon; {OPEN_NEW_TABLES}")

    for step in STEPS:
        take_step(database_url, step)
        run(workers, "UPDATE ads SET format = 1")  # A trigger copies each write to the new table.
        run(site, "SELECT FROM ads")

    assert run(database_url, OPEN_TO_ANON) == [("ads",), ("ads_plain",)]
    assert run(database_url, "SELECT has_table_privilege('anon', 'ads', 'SELECT')") == [(False,)]
    assert rights_of(database_url) == set()


@pytest.mark.quick
def test_our_logins_join_no_role_and_lose_other_programs_sequences(database_url):
    run(database_url, "CREATE TABLE orders (id serial); CREATE TABLE notes (id serial)")
    run(database_url, "CREATE SEQUENCE invoices")
    site = as_login(database_url, "site")
    others = {"sequence orders_id_seq", "sequence notes_id_seq", "sequence invoices"}
    assert rights_of(database_url, "test_site") & others == set()
    run(database_url, "GRANT USAGE, SELECT ON ALL SEQUENCES IN SCHEMA public TO test_site")
    run(database_url, "GRANT INSERT ON notes TO test_site")

    migrate.upgrade(database_url)

    assert rights_of(database_url, "test_site") & others == {"sequence notes_id_seq"}
    assert run(site, "SELECT pg_has_role('ppcfetch_reader', 'MEMBER')") == [(False,)]
    assert run(site, "SELECT nextval('jobs_id_seq') > 0") == [(True,)]


@pytest.mark.usefixtures("with_anon")
@pytest.mark.parametrize(
    ("statement", "named"),
    [
        ("GRANT SELECT ON ads TO anon", ()),
        ("GRANT ALL ON ALL TABLES IN SCHEMA public TO anon", ("anon",)),
        ("GRANT ALL ON ALL TABLES IN SCHEMA public TO anon; ALTER ROLE anon LOGIN", ("anon",)),
        ("GRANT SELECT (email) ON users TO anon", ("anon",)),
        ("GRANT INSERT ON sessions TO anon", ("anon",)),
        ("GRANT pg_read_all_data TO anon", ("anon",)),
        ("GRANT SELECT ON users TO PUBLIC", ("PUBLIC",)),
    ],
)
def test_doctor_names_the_other_roles_that_reach_the_accounts(database_url, statement, named):
    for part in ("site", "workers"):
        as_login(database_url, part)
    run(database_url, statement)

    facts = database_facts(maintenance_engine(database_url))

    advice = " ".join(finding.advice for finding in diagnose_database(facts))
    assert facts.outside_roles == named
    assert all(f"FROM {name}" in advice for name in named)
