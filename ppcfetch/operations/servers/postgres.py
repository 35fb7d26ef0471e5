"""What PostgreSQL says about itself, and whether it can work for us."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from sqlalchemy import Engine, text

from ppcfetch.errors import (
    DatabaseUnavailable,
    DatabaseUnfit,
)
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.engine import forgotten_settings, translated
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.operations.servers.finding import Finding, bad, good, judge_clock, warn

_ENGLISH_LOCALE = re.compile(r"(C|POSIX|en|English)([-_.].*)?", re.IGNORECASE)

_DATABASE = text("""
SELECT current_setting('server_version') AS version, clock_timestamp() AS now,
    current_setting('fsync') = 'on' AND current_setting('synchronous_commit') <> 'off' AS durable,
    pg_is_in_recovery() AS standby, current_setting('transaction_read_only') = 'on' AS read_only,
    current_setting('lc_messages') AS message_locale,
    current_setting('server_encoding') AS encoding, ARRAY(
        SELECT relname::text FROM pg_class
        WHERE relkind = 'r' AND pg_table_is_visible(oid)
            AND relname IN ('ads', 'advertisers', 'domains', 'fetches', 'jobs')
            AND NOT has_table_privilege(oid, 'SELECT')
        ORDER BY relname
    ) AS hidden, ARRAY(
        -- Our own logins may add jobs; roles behind a data API cannot log in.
        SELECT DISTINCT coalesce(quote_ident(rolname), 'PUBLIC')
        FROM pg_class c CROSS JOIN aclexplode(relacl) LEFT JOIN pg_roles r ON r.oid = grantee
        WHERE c.oid IN (to_regclass('users'), to_regclass('sessions'), to_regclass('subscriptions'))
            AND grantee <> relowner AND (grantee = 0 OR NOT (
                rolsuper OR rolname = 'ppcfetch_reader'
                OR rolcanlogin AND has_table_privilege(r.oid, to_regclass('jobs'), 'INSERT')
            ))
        ORDER BY 1
    ) AS strangers
""")


_WRITE = text("""
INSERT INTO facts (name, value) VALUES (format('probe %s', pg_backend_pid()), '')
""")


@dataclass(frozen=True, slots=True)
class DatabaseFacts:
    """What PostgreSQL says about itself."""

    version: str
    revision: str | None
    head: str
    offset: timedelta
    """Its clock minus ours."""
    ahead: bool
    """A newer release has migrated the schema; this one still works, unless it is `outdated`."""
    reader_role: bool
    durable: bool
    standby: bool = False
    read_only: bool = False
    forgotten: tuple[str, ...] = ()
    """Settings that our connections asked for and did not get."""
    hidden: tuple[str, ...] = ()
    """Tables that everybody needs and our user may not read."""
    encoding: str = migrate.ENCODING
    refusal: str = ""
    """Why it refused a row, empty if it would have taken it."""
    strangers: tuple[str, ...] = ()
    """Roles that are not ours and have rights on accounts."""
    outdated: str = ""
    """Why this release is too old for the schema; empty if it is not."""
    message_locale: str = ""
    """Its `lc_messages`; empty if the server takes the language from its environment."""

    @property
    def is_fit(self) -> bool:
        """Whether this release can work on the schema."""
        return (self.ahead or self.revision == self.head) and not (self.hidden or self.outdated)

    @property
    def takes_writes(self) -> bool:
        """Whether more than reading is possible."""
        return not (self.standby or self.read_only or self.refusal)


def findings_of_database(facts: DatabaseFacts) -> Iterator[Finding]:
    """Judge the database."""
    name = f"PostgreSQL {facts.version}"
    if facts.standby:
        advice = "name the primary in PPCFETCH_DATABASE_URL, or promote this server"
        yield bad("database", f"{name} is a standby and refuses writes", advice, away=True)
    elif facts.read_only:
        advice = "turn off default_transaction_read_only for the server, the database and our user"
        yield bad("database", f"{name} is read-only and refuses writes", advice, away=True)
    elif facts.refusal:
        advice = "do what it says; if its disk is full, make room"
        yield bad("database", f"{name} refuses writes: {facts.refusal}", advice, away=True)
    else:
        yield good("database", f"{name} answers and accepts writes")
    if facts.forgotten:
        yield bad(
            "connection settings",
            f"PostgreSQL did not keep what our connections set: {', '.join(facts.forgotten)}",
            "name PostgreSQL itself or PgBouncer in PPCFETCH_DATABASE_URL, not this pooler",
        )
    yield from _tables(facts)
    yield _schema(facts)
    yield judge_clock("database clock", facts.offset)
    if not facts.durable:
        yield warn(
            "durability",
            "fsync or synchronous_commit is off: a crash may lose answered requests",
            "turn both on in PostgreSQL's configuration",
        )
    if facts.message_locale and not _ENGLISH_LOCALE.fullmatch(facts.message_locale):
        yield warn(
            "database language",
            f"lc_messages is {facts.message_locale}: ppcfetch needs English messages to tell"
            " a full server from a refused login",
            "set lc_messages = 'C' in PostgreSQL's configuration, and reload it",
        )
    if not facts.reader_role:
        yield warn(
            "reader role",
            "the role ppcfetch_reader is missing, not granted to us or may not read our tables",
            "run: ppcfetch db upgrade; if it may not create roles, let an administrator run"
            " CREATE ROLE ppcfetch_reader and GRANT ppcfetch_reader TO our user, then repeat it",
        )


def _schema(facts: DatabaseFacts) -> Finding:
    if facts.outdated:
        return bad("schema", facts.outdated, "install the newer release here")
    if facts.revision == facts.head:
        return good("schema", f"at the newest revision, {facts.head}")
    if facts.ahead:
        found = f"at {facts.revision}, newer than this release, which knows {facts.head}"
        return warn("schema", found, "finish the upgrade: replace processes of the older release")
    found = f"at {facts.revision or 'no revision'}, but this release needs {facts.head}"
    return bad("schema", found, "run: ppcfetch db upgrade")


def _tables(facts: DatabaseFacts) -> Iterator[Finding]:
    if facts.hidden:
        yield bad(
            "privileges",
            f"our user may not read the tables {', '.join(facts.hidden)}",
            "run ppcfetch db grant as the owner of the tables",
        )
    if facts.strangers:
        names = ", ".join(facts.strangers)
        yield warn(
            "other roles",
            f"accounts and their secrets are open to {names}, which a data API may publish",
            f"take their rights on our tables away with REVOKE ALL ON ... FROM {names}, also in"
            " ALTER DEFAULT PRIVILEGES, or install into a schema named after our login",
        )
    if facts.encoding != migrate.ENCODING:
        yield bad(
            "encoding",
            f"the database stores {facts.encoding} and changes names of other alphabets",
            f"create one with the encoding {migrate.ENCODING}, and move there with ppcfetch backup",
        )


def database_facts(engine: Engine, *others: Engine) -> DatabaseFacts:
    """Read the facts. The first engine must be allowed to write.

    Of the others, only the settings that the server did not keep are read.
    Raises: DatabaseUnavailable.
    """
    forgotten: list[str] = []
    for one in (engine, *others):
        with translated(), one.connect() as connection:
            forgotten.extend(forgotten_settings(connection))
    with translated(), engine.connect() as connection:
        before = datetime.now(UTC)
        row = connection.execute(_DATABASE).one()
        reader_role = migrate.has_reader(connection)
        revision = migrate.revision_of(connection)
        ahead = revision is not None and revision not in migrate.revisions()
        outdated = why_outdated(connection) if ahead else ""
    return DatabaseFacts(
        version=row.version,
        revision=revision,
        head=migrate.head(),
        ahead=ahead,
        outdated=outdated,
        offset=row.now - before,
        reader_role=reader_role,
        durable=row.durable,
        standby=row.standby,
        read_only=row.read_only,
        forgotten=tuple(dict.fromkeys(forgotten)),
        hidden=tuple(row.hidden),
        strangers=tuple(row.strangers),
        encoding=row.encoding,
        message_locale=row.message_locale,
        refusal="" if row.standby or row.read_only else _refused_row(engine),
    )


def _refused_row(engine: Engine) -> str:
    """Add a row and take it back; return why that was refused, or an empty text."""
    try:
        with translated(), engine.connect() as connection:
            connection.execute(_WRITE)
            connection.rollback()
    except DatabaseUnfit:
        return ""  # The schema or our rights are judged apart.
    except DatabaseUnavailable as refusal:
        return str(refusal)
    return ""
