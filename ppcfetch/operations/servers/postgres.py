"""Diagnose the PostgreSQL server, for `ppcfetch doctor` and health checks.

`database_facts` reads its configuration, privileges and schema revision. `diagnose_database`
turns those facts into diagnoses, each with a topic, a summary and advice.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.errors import DatabaseUnavailable, DatabaseUnfit
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.engine import settings_not_in_force, translate_db_errors
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.servers.finding import Diagnosis, bad, diagnose_clock, good, warn

_ENGLISH_LOCALE_PATTERN = re.compile(r"(C|POSIX|en|English)([-_.].*)?", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class DatabaseFacts:
    """A snapshot of the PostgreSQL server's configuration and state."""

    version: str
    revision: str | None
    head: str
    """The newest schema revision that this release knows; `revision` is the installed one."""
    offset: timedelta
    """The server's time minus the local time."""
    is_schema_newer: bool
    """Whether a newer release has migrated the schema. This release works unless `outdated`."""
    is_durable: bool  # Whether a commit is flushed to disk before it is confirmed.
    is_standby: bool = False
    is_read_only: bool = False
    lost_settings: tuple[str, ...] = ()
    """Connection settings that we set but that were lost, typically in a connection pooler."""
    unreadable_tables: tuple[str, ...] = ()
    """Essential tables that our database user may not read."""
    encoding: str = migrate.ENCODING
    write_error: str = ""
    """The error from a test insert; empty if there was none."""
    outside_roles: tuple[str, ...] = ()
    """Roles outside ppcfetch that have privileges on users, sessions or subscriptions."""
    outdated: str = ""
    """Why this release is too old for the schema; empty if it is not."""
    message_locale: str = ""
    """The `lc_messages` setting; empty if the server takes the language from its environment."""

    @property
    def is_fit(self) -> bool:
        """Whether this release can work on the schema."""
        is_migrated = self.is_schema_newer or self.revision == self.head
        return is_migrated and not self.unreadable_tables and not self.outdated

    @property
    def takes_writes(self) -> bool:
        """Whether the server accepts writes."""
        return not (self.is_standby or self.is_read_only or self.write_error)


def diagnose_database(facts: DatabaseFacts) -> Iterator[Diagnosis]:
    """Yield diagnoses of write access, the schema and the clock, and of any misconfiguration."""
    yield _diagnose_write_access(facts)
    if facts.lost_settings:
        yield bad(
            "connection settings",
            f"PostgreSQL did not keep what our connections set: {', '.join(facts.lost_settings)}",
            "name PostgreSQL itself or PgBouncer in PPCFETCH_DATABASE_URL, not this pooler",
        )
    yield from _diagnose_privileges_and_encoding(facts)
    yield _diagnose_schema(facts)
    yield diagnose_clock("database clock", facts.offset)
    if not facts.is_durable:
        yield warn(
            "durability",
            "fsync or synchronous_commit is off: a crash may lose answered requests",
            "turn both on in PostgreSQL's configuration",
        )
    if facts.message_locale and not _ENGLISH_LOCALE_PATTERN.fullmatch(facts.message_locale):
        yield warn(
            "database language",
            f"lc_messages is {facts.message_locale}: ppcfetch needs English messages to tell"
            " a full server from a refused login",
            "set lc_messages = 'C' in PostgreSQL's configuration, and reload it",
        )


def _diagnose_write_access(facts: DatabaseFacts) -> Diagnosis:
    name = f"PostgreSQL {facts.version}"
    if facts.is_standby:
        advice = "name the primary in PPCFETCH_DATABASE_URL, or promote this server"
        return bad("database", f"{name} is a standby and refuses writes", advice, away=True)
    if facts.is_read_only:
        advice = "turn off default_transaction_read_only for the server, the database and our user"
        return bad("database", f"{name} is read-only and refuses writes", advice, away=True)
    if facts.write_error:
        advice = "do what it says; if its disk is full, make room"
        return bad("database", f"{name} refuses writes: {facts.write_error}", advice, away=True)
    return good("database", f"{name} answers and accepts writes")


def _diagnose_schema(facts: DatabaseFacts) -> Diagnosis:
    if facts.outdated:
        return bad("schema", facts.outdated, "install the newer release here")
    if facts.revision == facts.head:
        return good("schema", f"at the newest revision, {facts.head}")
    if facts.is_schema_newer:
        summary = f"at {facts.revision}, newer than this release, which knows {facts.head}"
        return warn("schema", summary, "finish the upgrade: replace processes of the older release")
    summary = f"at {facts.revision or 'no revision'}, but this release needs {facts.head}"
    return bad("schema", summary, "run: ppcfetch db upgrade")


def _diagnose_privileges_and_encoding(facts: DatabaseFacts) -> Iterator[Diagnosis]:
    if facts.unreadable_tables:
        yield bad(
            "privileges",
            f"our user may not read the tables {', '.join(facts.unreadable_tables)}",
            "run ppcfetch db grant as the owner of the tables",
        )
    if facts.outside_roles:
        names = ", ".join(facts.outside_roles)
        yield warn(
            "other roles",
            f"the tables users, sessions or subscriptions are open to {names}",
            f"unless they need that, run REVOKE ALL ON ... FROM {names} for each of our tables, or"
            " end their membership of a role such as pg_read_all_data",
        )
    if facts.encoding != migrate.ENCODING:
        yield bad(
            "encoding",
            f"the database stores {facts.encoding} and changes names of other alphabets",
            f"create one with the encoding {migrate.ENCODING}, and move there with ppcfetch backup",
        )


def database_facts(engine: Engine, *others: Engine) -> DatabaseFacts:
    """Read the server's facts through `engine`, which must be allowed to write.

    The `others` are only examined for lost connection settings.
    Raises: DatabaseUnavailable.
    """
    lost_settings: list[str] = []
    for probed_engine in (engine, *others):
        with translate_db_errors(), probed_engine.connect() as connection:
            lost_settings.extend(settings_not_in_force(connection))
    with translate_db_errors(), engine.connect() as connection:
        local_now = datetime.now(UTC)
        row = _read_server_facts(connection)
        outside_roles = _read_outside_roles(connection)
        revision = migrate.revision_of(connection)
        is_schema_newer = revision is not None and revision not in migrate.revisions()
        outdated = ""
        if is_schema_newer:
            outdated = why_outdated(connection)
    write_error = ""
    if not row.is_standby and not row.is_read_only:
        write_error = _probe_write(engine)
    return DatabaseFacts(
        version=row.version,
        revision=revision,
        head=migrate.head(),
        is_schema_newer=is_schema_newer,
        outdated=outdated,
        offset=row.now - local_now,
        is_durable=row.is_durable,
        is_standby=row.is_standby,
        is_read_only=row.is_read_only,
        lost_settings=tuple(dict.fromkeys(lost_settings)),
        unreadable_tables=tuple(row.unreadable_tables),
        outside_roles=tuple(outside_roles),
        encoding=row.encoding,
        message_locale=row.message_locale,
        write_error=write_error,
    )


def _read_server_facts(connection: Connection) -> Row[Any]:
    server_facts_query = t"""
        SELECT current_setting('server_version') AS version, clock_timestamp() AS now,
            current_setting('fsync') = 'on'
                AND current_setting('synchronous_commit') <> 'off' AS is_durable,
            pg_is_in_recovery() AS is_standby,
            current_setting('transaction_read_only') = 'on' AS is_read_only,
            current_setting('lc_messages') AS message_locale,
            current_setting('server_encoding') AS encoding,
            ARRAY(
                SELECT relname::text FROM pg_class
                WHERE relkind = 'r' AND pg_table_is_visible(oid)
                    AND relname IN ('ads', 'advertisers', 'domains', 'fetches', 'jobs')
                    AND NOT has_table_privilege(oid, 'SELECT')
                ORDER BY relname
            ) AS unreadable_tables
    """
    return run_sql(connection, server_facts_query).one()


def _read_outside_roles(connection: Connection) -> Sequence[str]:
    # One row per role outside ppcfetch that may read or write a table with secrets, whether through
    # a grant on the table or on a column, or as a member of another role such as
    # `pg_read_all_data`.
    outside_roles_query = t"""
        WITH secret_tables AS (
            SELECT oid, relowner,
                has_any_column_privilege('public', oid, 'SELECT, INSERT, UPDATE') AS is_public
            FROM pg_class
            WHERE oid IN (
                to_regclass('users'), to_regclass('sessions'), to_regclass('subscriptions')
            )
        )
        SELECT 'PUBLIC' AS name FROM secret_tables WHERE is_public
        UNION
        SELECT quote_ident(rolname) FROM pg_roles other
        JOIN secret_tables secret ON NOT is_public
        WHERE has_any_column_privilege(other.oid, secret.oid, 'SELECT, INSERT, UPDATE')
            AND rolname !~ '^pg_' AND rolname <> session_user
            -- Skip the owner, its members and superusers.
            AND NOT pg_has_role(other.oid, relowner, 'USAGE')
            -- Skip our own logins from `ppcfetch db grant`. They insert jobs, and either users
            -- or ads.
            AND NOT (
                rolcanlogin AND has_table_privilege(other.oid, to_regclass('jobs'), 'INSERT')
                AND has_table_privilege(other.oid, to_regclass('users'), 'INSERT')
                    <> has_table_privilege(other.oid, to_regclass('ads'), 'INSERT')
            )
        ORDER BY name
    """
    return run_sql(connection, outside_roles_query).scalars().all()


def _probe_write(engine: Engine) -> str:
    """Insert a row and roll back; return the server's error, or an empty string."""
    try:
        with translate_db_errors(), engine.connect() as connection:
            insert_probe_row = t"""
                INSERT INTO facts (name, value) VALUES (format('probe %s', pg_backend_pid()), '')
            """
            run_sql(connection, insert_probe_row)
            connection.rollback()
    except DatabaseUnfit:
        return ""  # Problems with the schema or privileges are diagnosed separately.
    except DatabaseUnavailable as refusal:
        return str(refusal)
    return ""
