"""Bring a database to the newest schema, and say which one it has."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import psycopg
import structlog
from psycopg.errors import DeadlockDetected, LockNotAvailable
from sqlalchemy import Connection, text

import ppcfetch
from ppcfetch.errors import ConfigurationError, DatabaseUnavailable
from ppcfetch.infrastructure.database.engine import READER_ROLE, maintenance_engine, translated
from ppcfetch.infrastructure.database.grants import renew_grants

if TYPE_CHECKING:  # Every process asks for the revision, and Alembic would add 9 MiB to each.
    from alembic.config import Config

_LOCK = 7_740_018_846_503_121_920
"""Any number, as long as nothing else in the database locks the same one."""

LOCK_SECONDS = 2
_BRIEF_LOCK_SECONDS = 0.25
"""For the first tries: in a deadlock the upgrade gives way before PostgreSQL ends a request."""
_BRIEF_TRIES = 5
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


_SIZES = text("""
SELECT pg_database_size(current_database()), pg_size_bytes(current_setting('max_wal_size'))
""")

Progress = Callable[[int, int, str], None]
"""Is told when a migration begins: which of how many it is, and what it does."""


def upgrade(
    url: str, *, to: str = "head", tries: int = 20, progress: Progress | None = None
) -> None:
    """Bring the database to a revision, in one transaction; any number may do it at once.

    Also renew all grants, and create the readers' role if it is missing, as on a new server.
    Wait for long transactions of others only briefly at a time: everybody else would have to wait
    as well, for the tables that are already locked.

    Raises: DatabaseUnavailable; then the schema is as it was, or done.
    """
    engine = maintenance_engine(url)
    for tried, tries_left in enumerate(reversed(range(tries))):
        patience = _BRIEF_LOCK_SECONDS if tried < _BRIEF_TRIES else LOCK_SECONDS
        try:
            with translated(), engine.begin() as connection:
                upgrade_within(connection, to=to, patience=patience, progress=progress)
        except DatabaseUnavailable as error:
            cause = getattr(error.__cause__, "orig", None)
            if not isinstance(cause, LockNotAvailable | DeadlockDetected):
                raise
            with translated(), engine.connect() as connection:
                who = connection.scalar(_IN_THE_WAY) or "another transaction"
            if not tries_left:
                raise DatabaseUnavailable(
                    f"the schema is as it was: {who} locks a table;"
                    " let it finish, or stop the workers and try again"
                ) from None
            structlog.get_logger().warning("upgrade.waits", who=who)
            time.sleep(patience)
        else:
            return


def upgrade_within(
    connection: Connection,
    *,
    to: str = "head",
    patience: float = 0,
    progress: Progress | None = None,
) -> None:
    """Do the same in a transaction that the caller has begun, with a limit in seconds for locks.

    Leave a schema of a newer release as it is; `releases` says whether this one can use it.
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
    from alembic import command  # noqa: PLC0415 - see above

    config = _config()
    config.attributes["connection"] = connection
    if progress is not None:
        config.attributes["after_each"] = _announce_steps(revision_of(connection), to, progress)
    command.upgrade(config, to)
    if to in {"head", known[-1]}:
        renew_grants(connection)


def disk_space(url: str) -> tuple[int, int]:
    """Return the bytes that the database takes, and how many more an upgrade may need meanwhile.

    A table keeps its old rows beside the rewritten ones, and an upgrade over several releases may
    rewrite one twice. The write-ahead log gets all that too, up to its limit.
    """
    with translated(), maintenance_engine(url).connect() as connection:
        size, log_limit = connection.execute(_SIZES).one()
    return size, 2 * size + min(2 * size, log_limit)


def _announce_steps(before: str | None, to: str, progress: Progress) -> Callable[..., None]:
    """Announce the first migration, and return what announces the next whenever one has ended."""
    from alembic.script import ScriptDirectory  # noqa: PLC0415 - see above

    newest_first = list(ScriptDirectory.from_config(_config()).iterate_revisions(to, before))
    steps = enumerate(reversed(newest_first), 1)

    def announce_next(**_ended: object) -> None:
        if step := next(steps, None):
            progress(step[0], len(newest_first), f"{step[1].revision}: {step[1].doc}")

    announce_next()
    return announce_next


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
    if connection.scalar(text("SELECT to_regclass('alembic_version')")) is None:
        return None
    found: str | None = connection.scalar(text("SELECT version_num FROM alembic_version"))
    return found


def head() -> str:
    """Return the newest revision that this code knows."""
    if not (known := revisions()):
        raise LookupError(f"no migrations in {_folder()}")
    return known[-1]


def revisions() -> list[str]:
    """Return all revisions that this code knows, oldest first."""
    return sorted(file.name[:4] for file in _folder().glob("versions/[0-9]*.py"))


def _config() -> "Config":
    from alembic.config import Config  # noqa: PLC0415 - see above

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
