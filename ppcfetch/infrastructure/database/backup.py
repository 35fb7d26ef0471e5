r"""Copy all tables to a file, and into an empty database of this or a newer release.

The file is compressed text that `zcat` shows. The first line describes the backup. For each table
follow a line with its name and columns, the rows as COPY writes them, and ``\.``. The last line
holds the sequences; without it the file is incomplete. Tables are not described: migrations create
them as they were, and then bring them to the newest schema. So tables, columns and sequences that
somebody else has added to the database cannot be restored; they are left out and named.

`pg_dump` restores faster, but must be as new as the server, and names roles that another server may
lack. Our files load into any later version of PostgreSQL.
"""

import gzip
import json
import re
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from importlib.metadata import version
from typing import IO, Any

from sqlalchemy import Connection, Row, exc, text

from ppcfetch.errors import ConfigurationError, PpcFetchError
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.driver import driver
from ppcfetch.infrastructure.database.engine import maintenance_engine, translated
from ppcfetch.infrastructure.database.grants import RIGHTS
from ppcfetch.infrastructure.database.restored import Record, note_restore

FORMAT = 1
END = b"\\.\n"
QUICK = 1
"""The compression: a tenth larger than the best, and several times as fast."""
WRITE_BYTES = 1 << 18
DAMAGED = "the backup is incomplete or damaged: use another one"

_COLUMN = re.compile(r'(?:"[^"]*")+|[^, ]+')
"""A name in a list that `quote_ident` has written."""

_TABLES = text("""
SELECT c.relname AS name, quote_ident(c.relname) AS quoted,
    has_table_privilege(c.oid, 'SELECT') AS readable,
    string_agg(quote_ident(a.attname), ', ' ORDER BY a.attnum) AS columns
FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
WHERE c.relnamespace = current_schema()::regnamespace AND c.relkind IN ('r', 'p')
    AND NOT c.relispartition AND c.relname <> 'alembic_version'
    AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = ''
    AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = c.tableoid AND deptype = 'e')
GROUP BY c.oid, c.relname ORDER BY c.relname
""")
_SEQUENCES = text("""
SELECT s.sequencename AS name, s.last_value AS value, owner.relname AS of_table
FROM pg_sequences s
LEFT JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.refclassid = d.classid
    AND d.deptype IN ('a', 'i')
    AND d.objid = to_regclass(format('%I.%I', s.schemaname, s.sequencename))
LEFT JOIN pg_class owner ON owner.oid = d.refobjid
WHERE s.schemaname = current_schema() ORDER BY s.sequencename
""")
_FOREIGN_KEYS = text("""
SELECT conrelid::regclass::text AS on_table, quote_ident(conname) AS name,
    pg_get_constraintdef(oid) AS definition
FROM pg_constraint WHERE contype = 'f' AND connamespace = current_schema()::regnamespace
""")
_ANYTHING = text("""
SELECT relname FROM pg_class c
WHERE relnamespace = current_schema()::regnamespace AND relkind IN ('r', 'p', 'v', 'S')
    AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = c.tableoid AND deptype = 'e')
ORDER BY relname LIMIT 1
""")
"""What extensions have created does not count: hosted databases begin with some."""
_SET_SEQUENCE = text("SELECT setval(quote_ident(:name)::regclass, :value)")
_NEW_EPOCH = text("UPDATE facts SET value = gen_random_uuid() WHERE name = 'epoch'")
"""Whatever Redis holds belongs to another past, so that the next sweep fills it again."""


@dataclass(frozen=True, slots=True)
class Backup:
    """What a backup says about itself."""

    release: str
    revision: str
    made_at: str
    rows: int = 0
    left_out: tuple[str, ...] = ()
    """Tables, columns and sequences that ppcfetch did not create."""


def back_up(url: str, file: IO[bytes]) -> Backup:
    """Write our tables as they are at one moment; everybody can keep working.

    A migration that starts meanwhile waits, without holding up anybody.
    Raises: DatabaseUnavailable, ConfigurationError; OSError from the file.
    """
    with _connected(url) as connection, migrate.kept_as_it_is(connection):
        connection.execution_options(isolation_level="REPEATABLE READ", postgresql_readonly=True)
        revision = migrate.revision_of(connection)
        if revision is None:
            raise ConfigurationError("the database has no tables of ppcfetch: nothing to back up")
        made_at = datetime.now(UTC).isoformat(timespec="seconds")
        tables, left_out = _sorted_out(connection.execute(_TABLES).all(), revision)
        rows = 0
        with _compressing(file) as write:
            about = {"release": version("ppcfetch"), "revision": revision, "made_at": made_at}
            write(_line({"ppcfetch_backup": FORMAT, **about}))
            for table in tables:
                write(_line({"table": table.name, "columns": table.columns}))
                rows += _copy_out(connection, f"SELECT {table.columns} FROM {table.quoted}", write)  # noqa: S608 -- quoted by the server
                write(END)
            # Read last: they count on while tables are copied, and must not be behind any row.
            sequences = {
                row.name: row.value
                for row in connection.execute(_SEQUENCES)
                if row.value is not None and row.of_table not in left_out
            }
            write(_line({"sequences": sequences, "rows": rows}))
    return Backup(**about, rows=rows, left_out=left_out)


def restore(
    url: str, file: IO[bytes], *, as_drill: bool = False, record: Record = lambda *_: None
) -> Backup:
    """Fill an empty database from a backup, and upgrade it; on any error it stays empty.

    Sessions and password links end. A drill sends and asks nothing.
    Raises: DatabaseUnavailable; ConfigurationError if the database is not empty; PpcFetchError if
    the file is no backup, damaged or of a newer release.
    """
    with _connected(url) as connection:
        if (found := connection.scalar(_ANYTHING)) is not None:
            raise ConfigurationError(
                f"the database is not empty, it has the table {found}:"
                " restore into a new database, or into an empty PPCFETCH_DATA_DIR"
            )
        with _read(file) as lines:
            head = _header(lines.readline(WRITE_BYTES))
            migrate.upgrade_within(connection, to=head.revision)
            rows, left_out = _copy_all(connection, lines)
        connection.execute(_NEW_EPOCH)
        migrate.upgrade_within(connection)
        note_restore(connection, _time_of(head), record, as_drill=as_drill)
        tables = ", ".join(row.quoted for row in connection.execute(_TABLES))
        connection.exec_driver_sql(f"ANALYZE {tables}")
    return replace(head, rows=rows, left_out=left_out)


def verify(file: IO[bytes]) -> Backup:
    """Read a backup to its end and check its checksum and its number of rows, without a database.

    Raises: PpcFetchError if the file is no backup, damaged or of a newer release.
    """
    with _read(file) as lines:
        head = _header(lines.readline(WRITE_BYTES))
        rows, _ = _read_tables(lines, lambda _, blocks: _count(blocks))
    return replace(head, rows=rows)


def _sorted_out(
    tables: Sequence[Row[Any]], revision: str
) -> tuple[list[Row[Any]], tuple[str, ...]]:
    """Return the tables to copy, and the names of the others.

    The schema of another release may have tables that this one does not know, so there we copy all
    that we may read, and the restore decides.
    """
    knows_all = revision == migrate.head()
    ours = [one for one in tables if one.name in RIGHTS or (one.readable and not knows_all)]
    return ours, tuple(one.name for one in tables if one not in ours)


@contextmanager
def _connected(url: str) -> Iterator[Connection]:
    """Yield a connection without time limits, which commits at the end."""
    engine = maintenance_engine(url)
    with translated(), engine.connect() as connection:
        yield connection
        connection.commit()


@contextmanager
def _compressing(file: IO[bytes]) -> Iterator[Callable[[bytes], object]]:
    """Yield a function that writes gzip. GzipFile would write again after the file has failed."""
    packer = zlib.compressobj(QUICK, wbits=16 + zlib.MAX_WBITS)
    yield lambda data: file.write(packer.compress(data))
    file.write(packer.flush())


@contextmanager
def _read(file: IO[bytes]) -> Iterator[gzip.GzipFile]:
    """Yield the lines of a file, and report whatever its damage causes as damage."""
    lines = gzip.GzipFile(fileobj=file)
    try:
        with lines:
            try:
                yield lines
            except (PpcFetchError, exc.DBAPIError):
                while lines.read(WRITE_BYTES):  # The checksum at the end may know a better reason.
                    pass
                raise
    except gzip.BadGzipFile:
        unknown = "this is not a backup of ppcfetch, or it is damaged"
        raise PpcFetchError(unknown if lines.mtime is None else DAMAGED) from None
    except (EOFError, zlib.error, exc.DataError, exc.IntegrityError):
        raise PpcFetchError(DAMAGED) from None


def _header(line: bytes) -> Backup:
    """Return what the first line says. Raises: PpcFetchError if this release cannot read it."""
    about = _object(line)
    if "ppcfetch_backup" not in about:
        raise PpcFetchError("this is not a backup of ppcfetch")
    if not about.keys() >= {"release", "revision", "made_at"}:
        raise PpcFetchError(DAMAGED)
    head = Backup(about["release"], about["revision"], about["made_at"])
    if about["ppcfetch_backup"] != FORMAT or head.revision not in migrate.revisions():
        raise PpcFetchError(
            f"the backup was made by a newer release, {head.release} with schema {head.revision}:"
            " restore it with that one"
        )
    _time_of(head)
    return head


def _time_of(backup: Backup) -> datetime:
    """Return when a backup was made. Raises: PpcFetchError if its first line does not say."""
    try:
        return datetime.fromisoformat(backup.made_at).astimezone(UTC)
    except (TypeError, ValueError):
        raise PpcFetchError(DAMAGED) from None


def _copy_out(connection: Connection, query: str, write: Callable[[bytes], object]) -> int:
    """Write the rows of a query; return how many."""
    with driver(connection) as raw, raw.cursor() as cursor:
        with cursor.copy(f"COPY ({query}) TO STDOUT".encode()) as rows:
            for chunk in rows:
                write(bytes(chunk))
        return cursor.rowcount


def _copy_all(connection: Connection, lines: gzip.GzipFile) -> tuple[int, tuple[str, ...]]:
    """Copy our tables and set our sequences; return the number of rows and what was left out."""
    tables = {row.name: row for row in connection.execute(_TABLES)}
    names = [table.quoted for table in tables.values()]
    left_out: list[str] = []
    stored = 0

    def take(part: Mapping[str, Any], blocks: Iterator[bytes]) -> int:
        nonlocal stored
        name, columns = str(part["table"]), _COLUMN.findall(str(part.get("columns")))
        if name not in tables:
            left_out.append(name)
            return _count(blocks)
        ours = _COLUMN.findall(tables[name].columns)
        left_out.extend(f"{name}.{column}" for column in columns if column not in ours)
        places = {column: place for place, column in enumerate(columns) if column in ours}
        if len(places) < len(columns):
            blocks = (_fields(block, [*places.values()]) for block in blocks)
        rows = _copy_in(connection, f"{tables[name].quoted} ({', '.join(places)})", blocks)
        stored += rows
        return rows

    with _without_checks(connection, names):
        connection.exec_driver_sql(f"TRUNCATE {', '.join(names)}")
        _, sequences = _read_tables(lines, take)
    known = {row.name for row in connection.execute(_SEQUENCES)}
    for name, value in sequences.items():
        if name in known:
            connection.execute(_SET_SEQUENCE, {"name": name, "value": value})
        else:
            left_out.append(name)
    return stored, tuple(left_out)


def _read_tables(
    lines: gzip.GzipFile, take: Callable[[Mapping[str, Any], Iterator[bytes]], int]
) -> tuple[int, dict[str, int]]:
    """Give each table to a function that counts its rows; return their sum and the sequences."""
    rows = 0
    while "table" in (part := _object(lines.readline(WRITE_BYTES))):
        rows += take(part, _blocks(lines))
    # Only a read beyond the last line makes gzip compare its checksum.
    if lines.read(1) or part.get("rows") != rows or not isinstance(part.get("sequences"), dict):
        raise PpcFetchError(DAMAGED)
    return rows, part["sequences"]


def _copy_in(connection: Connection, target: str, blocks: Iterator[bytes]) -> int:
    """Store rows in a table's columns; return how many."""
    with driver(connection) as raw, raw.cursor() as cursor:
        with cursor.copy(f"COPY {target} FROM STDIN".encode()) as copy:
            for block in blocks:
                copy.write(block)
        return cursor.rowcount


def _count(blocks: Iterator[bytes]) -> int:
    return sum(block.count(b"\n") for block in blocks)


def _fields(block: bytes, places: Sequence[int]) -> bytes:
    """Return rows with only some of their fields. COPY escapes tabs and line ends in values."""
    rows = (row.split(b"\t") for row in block.split(b"\n")[:-1])
    try:
        return b"".join(b"\t".join(row[place] for place in places) + b"\n" for row in rows)
    except IndexError:
        raise PpcFetchError(DAMAGED) from None


def _blocks(lines: gzip.GzipFile) -> Iterator[bytes]:
    """Yield the rows of one table, many at once."""
    block: list[bytes] = []
    size = 0
    while (line := lines.readline()) != END:
        if not line:
            raise EOFError
        block.append(line)
        size += len(line)
        if size >= WRITE_BYTES:
            yield b"".join(block)
            block, size = [], 0
    yield b"".join(block)


@contextmanager
def _without_checks(connection: Connection, tables: Any) -> Iterator[None]:
    """Let rows arrive in any order and as they are, without triggers; then check them."""
    keys = connection.execute(_FOREIGN_KEYS).all()
    for key in keys:
        connection.exec_driver_sql(f"ALTER TABLE {key.on_table} DROP CONSTRAINT {key.name}")
    for table in tables:
        connection.exec_driver_sql(f"ALTER TABLE {table} DISABLE TRIGGER USER")
    yield
    for table in tables:
        connection.exec_driver_sql(f"ALTER TABLE {table} ENABLE TRIGGER USER")
    for key in keys:
        connection.exec_driver_sql(
            f"ALTER TABLE {key.on_table} ADD CONSTRAINT {key.name} {key.definition}"
        )


def _line(value: Mapping[str, object]) -> bytes:
    return json.dumps(value).encode() + b"\n"


def _object(line: bytes) -> dict[str, Any]:
    try:
        value = json.loads(line)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}
