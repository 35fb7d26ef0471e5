"""Bring a database to the newest schema, and say which one it has."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psycopg
import structlog
from alembic import command
from alembic.config import Config
from alembic.runtime.migration import MigrationContext
from alembic.script import ScriptDirectory
from psycopg.errors import LockNotAvailable
from sqlalchemy import Connection, text

import ppcfetch
from ppcfetch.database.engine import READER_ROLE, maintenance_engine, translated
from ppcfetch.database.grants import renew_grants
from ppcfetch.errors import ConfigurationError, DatabaseUnavailable

_LOCK = 7_740_018_846_503_121_920
"""Any number, as long as nothing else in the database locks the same one."""

LOCK_SECONDS = 2
ENCODING = "UTF8"

_IN_THE_WAY = text("""
SELECT format('%s (process %s, for %s)', coalesce(nullif(application_name, ''), usename), pid,
    date_trunc('second', clock_timestamp() - xact_start))
FROM pg_stat_activity
WHERE datname = current_database() AND pid <> pg_backend_pid() AND xact_start IS NOT NULL
ORDER BY xact_start LIMIT 1
""")

_HAS_READER = text(f"""
SELECT EXISTS (
    SELECT FROM pg_roles
    WHERE rolname = '{READER_ROLE}' AND pg_has_role(current_user, oid, 'MEMBER')
        AND has_table_privilege(oid, to_regclass('domains'), 'SELECT') IS NOT FALSE
)
""")  # noqa: S608 -- our own name


def upgrade(url: str, *, to: str = "head", tries: int = 20) -> None:
    """Bring the database to a revision, in one transaction; any number may do it at once.

    Also renew all grants, and create the readers' role if it is missing, as on a new server.
    Wait for long transactions of others only briefly at a time: everybody else would have to wait
    as well, for the tables that are already locked.

    Raises: DatabaseUnavailable; then the schema is as it was, or done.
    """
    engine = maintenance_engine(url)
    for tries_left in reversed(range(tries)):
        try:
            with translated(), engine.begin() as connection:
                upgrade_within(connection, to=to, patience=LOCK_SECONDS)
        except DatabaseUnavailable as error:
            if not isinstance(getattr(error.__cause__, "orig", None), LockNotAvailable):
                raise
            with translated(), engine.connect() as connection:
                who = connection.scalar(_IN_THE_WAY) or "another transaction"
            if not tries_left:
                raise DatabaseUnavailable(f"the schema is as it was: {who} locks a table") from None
            structlog.get_logger().warning("upgrade.waits", who=who)
            time.sleep(LOCK_SECONDS)
        else:
            return


def upgrade_within(connection: Connection, *, to: str = "head", patience: int = 0) -> None:
    """Do the same in a transaction that the caller has begun, with a limit in seconds for locks.

    Leave a schema of a newer release as it is: migrations only add, so that this one can use it.
    """
    encoding = connection.scalar(text("SHOW server_encoding"))
    if encoding != ENCODING:
        raise ConfigurationError(
            f"the database stores {encoding}, not {ENCODING}, and would change names: create"
            f" another with createdb --template template0 --encoding {ENCODING} NAME"
        )
    _log_warnings(connection)
    connection.execute(text("SELECT pg_advisory_xact_lock(:lock)"), {"lock": _LOCK})
    known = revisions()
    if revision_of(connection) not in {None, *known}:
        return
    connection.exec_driver_sql(f"SET LOCAL lock_timeout = '{patience}s'")
    config = _config()
    config.attributes["connection"] = connection
    command.upgrade(config, to)
    if to in {"head", known[-1]}:
        renew_grants(connection)


@contextmanager
def kept_as_it_is(connection: Connection) -> Iterator[None]:
    """Let migrations wait until the end. Begins a new transaction on the connection."""
    # On a second connection: waiting for the lock would already fix what a transaction sees, and
    # the lock of a session would stay behind in a pooler.
    with connection.engine.begin() as holder:
        holder.execute(text("SELECT pg_advisory_xact_lock_shared(:lock)"), {"lock": _LOCK})
        connection.commit()
        yield
        connection.rollback()


def has_reader(connection: Connection) -> bool:
    """Return whether we may act as the role of readers, and that role may read our tables."""
    return bool(connection.scalar(_HAS_READER))


def revision(url: str) -> str | None:
    """Return the revision that the database is at, None when it has no tables of ours."""
    engine = maintenance_engine(url)
    with translated(), engine.connect() as connection:
        return revision_of(connection)


def revision_of(connection: Connection) -> str | None:
    """Return the same on a connection that the caller has opened."""
    return MigrationContext.configure(connection).get_current_revision()


def head() -> str:
    """Return the newest revision that this code knows."""
    newest = ScriptDirectory.from_config(_config()).get_current_head()
    if newest is None:
        raise LookupError(f"no migrations in {_folder()}")
    return newest


def revisions() -> list[str]:
    """Return all revisions that this code knows, oldest first."""
    newest_first = ScriptDirectory.from_config(_config()).walk_revisions()
    return [script.revision for script in newest_first][::-1]


def _config() -> Config:
    config = Config()
    # Config interpolates percent signs, which a path may hold.
    config.set_main_option("script_location", str(_folder()).replace("%", "%%"))
    return config


def _folder() -> Path:
    return Path(ppcfetch.__file__).resolve().parent.parent / "migrations"


def _log_warnings(connection: Connection) -> None:
    driver = connection.connection.driver_connection
    if isinstance(driver, psycopg.Connection):
        driver.add_notice_handler(_log)


def _log(notice: psycopg.errors.Diagnostic) -> None:
    if notice.severity_nonlocalized == "WARNING":
        structlog.get_logger().warning("database.warned", text=notice.message_primary)
