r"""Back up all tables to a file, and restore them into an empty database.

The file is gzipped text. Its first line is a JSON header. Each table follows as a JSON line with
its name and columns, the rows in COPY format, and ``\.``. The last line holds the sequence values;
without it the file is incomplete.

The schema is not stored. A restore, by the same or a newer release, migrates to the backup's
revision, loads the rows, and migrates on to the newest revision. So tables, columns and sequences
that ppcfetch did not create cannot be restored; they are skipped and reported.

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
from string.templatelib import Template
from typing import IO, Any, cast

import psycopg
from sqlalchemy import Connection, exc

from ppcfetch.errors import ConfigurationError, DatabaseUnfit, PpcFetchError
from ppcfetch.infrastructure.database import backup_catalog, migrate
from ppcfetch.infrastructure.database.backup_catalog import Table
from ppcfetch.infrastructure.database.driver import driver
from ppcfetch.infrastructure.database.engine import maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.database.facts import delete_fact, read_fact
from ppcfetch.infrastructure.database.grants import TABLE_PRIVILEGES
from ppcfetch.infrastructure.database.restored import AuditWriter, record_restore
from ppcfetch.infrastructure.database.sql import fragment_text, join_sql, run_sql, verbatim_sql

_FORMAT_VERSION = 1
HEADER_START = b'{"ppcfetch_backup":'
_END_OF_TABLE = b"\\.\n"
BACKUP_GZIP_LEVEL = 1
"""This gzip level gives files a tenth larger than the best level, but is several times as fast."""
BLOCK_BYTES = 256 * 1024
_INTERNAL_ERROR_CLASS = "XX"
"""The SQLSTATE class with which PostgreSQL reports damaged data."""
_DAMAGED = "the backup is incomplete or damaged: use another one"
_NOT_GZIP = (
    "this is not a gzip file, as every backup of ppcfetch is: if a backup was unpacked, use the"
    " original, because only that has a checksum"
)

_COLUMN_PATTERN = re.compile(r'(?:"[^"]*")+|[^, ]+')
"""Matches one name in a column list quoted by `quote_ident`, such as `id, "position"`."""


@dataclass(frozen=True, slots=True)
class Backup:
    """The metadata of a backup."""

    release: str
    revision: str
    made_at: str
    epoch: str | None = None
    """The random ID of the database. None if the backup's header lacks it."""
    rows: int = 0
    left_out: tuple[str, ...] = ()
    """Tables, views, columns and sequences that ppcfetch did not create."""


def back_up(url: str, file: IO[bytes]) -> Backup:
    """Write a consistent snapshot of our tables, while the site and workers keep running.

    A migration that starts meanwhile waits, without blocking other sessions.
    Raises: DatabaseUnavailable, ConfigurationError; OSError from the file.
    """
    with _connect(url) as connection, migrate.block_migrations(connection), _snapshot(connection):
        revision = migrate.revision_of(connection)
        if revision is None:
            raise ConfigurationError("the database has no tables of ppcfetch: nothing to back up")
        _require_all_tables(connection, revision)
        made_at = datetime.now(UTC).isoformat(timespec="seconds")
        tables, left_out = _choose_tables(connection, revision)
        epoch = read_fact(connection, "epoch")
        metadata = {"release": version("ppcfetch"), "revision": revision, "made_at": made_at}
        with _compressing(file) as write:
            write(_json_line({"ppcfetch_backup": _FORMAT_VERSION, **metadata, "epoch": epoch}))
            rows = 0
            for table in tables:
                rows += _write_table(connection, table, write)
            # Read sequences last: they advance during the copy, and must not be behind any row.
            sequences = {}
            for sequence in backup_catalog.read_sequences(connection):
                if sequence.value is not None and sequence.owning_table not in left_out:
                    sequences[sequence.name] = sequence.value
            write(_json_line({"sequences": sequences, "rows": rows}))
    return Backup(**metadata, epoch=epoch, rows=rows, left_out=left_out)


def restore(
    url: str, file: IO[bytes], *, as_drill: bool = False, record: AuditWriter = lambda *_: None
) -> Backup:
    """Load a backup into an empty database and upgrade it. On any error, it stays empty.

    Sessions and password links are revoked. `as_drill` marks the copy as a rehearsal, which sends
    no mail or requests. `record` writes the audit entry.
    Raises: DatabaseUnavailable; ConfigurationError if the database is not empty; PpcFetchError if
    the file is not a backup, is damaged, or is from a newer release.
    """
    with _connect(url) as connection:
        _require_empty_database(connection)
        with _open_backup(file) as lines:
            header = _parse_header(lines.readline(BLOCK_BYTES))
            migrate.upgrade_within(connection, to=header.revision)
            rows, left_out = _copy_all(connection, lines)
        migrate.upgrade_within(connection)
        # If an earlier backup had failed, the copied data still says so. That note was deleted only
        # after this backup had succeeded.
        delete_fact(connection, "failed backup")
        delete_fact(connection, "failed automatic backup")
        record_restore(connection, _parse_made_at(header), record, as_drill=as_drill)
        tables = [t"{table.name:identifier}" for table in backup_catalog.read_tables(connection)]
        run_sql(connection, t"ANALYZE {join_sql(t', ', tables)}")
    return replace(header, rows=rows, left_out=left_out)


def verify(file: IO[bytes]) -> Backup:
    """Read a backup to its end and check its checksum and its number of rows, without a database.

    Raises: PpcFetchError if the file is not a backup, is damaged, or is from a newer release.
    """
    with _open_backup(file) as lines:
        header = _parse_header(lines.readline(BLOCK_BYTES))
        rows, _sequences = _read_sections(lines, lambda _section, blocks: _count_rows(blocks))
    return replace(header, rows=rows)


def epoch_in_header(line: bytes) -> str | None:
    """Return the epoch in a backup's first line, even if a newer release wrote the backup."""
    return _parse_object(line).get("epoch")


def _require_empty_database(connection: Connection) -> None:
    relation = backup_catalog.find_any_relation(connection)
    if relation is None and migrate.revision_of(connection):
        # Our tables are further along the search path. Name one that every revision has.
        relation = f"{migrate.schema_of(connection)}.page_log"
    if relation is not None:
        raise ConfigurationError(
            f"the database is not empty, it has the table {relation}:"
            " restore into a new database, or into an empty PPCFETCH_DATA_DIR"
        )


def _require_all_tables(connection: Connection, revision: str) -> None:
    """Raise ConfigurationError unless our tables are in the one schema that a backup copies."""
    ours = migrate.schema_of(connection)
    current = run_sql(connection, t"SELECT quote_ident(current_schema())").scalar()
    if ours != current:
        raise ConfigurationError(
            f"ppcfetch's tables are in the schema {ours}, but a backup would copy the schema"
            f" {current}: put {ours} first on the search_path of our database login"
        )
    if revision != migrate.head():
        return  # Another release's schema may rightly lack tables that this release knows.
    missing = backup_catalog.read_missing_tables(connection)
    if missing:
        raise ConfigurationError(
            f"a backup would copy only the schema {ours}, and would lack {', '.join(missing)}:"
            f" move them back with ALTER TABLE ... SET SCHEMA {ours}, or restore an older backup"
            " if they were dropped"
        )


def _choose_tables(connection: Connection, revision: str) -> tuple[list[Table], tuple[str, ...]]:
    """Return the tables to copy, and the names of the tables and views that are left out.

    If the schema belongs to another release, we cannot tell which tables are ours. Then every
    readable table is copied, and the restore skips those that it does not know.
    """
    is_other_release = revision != migrate.head()
    included = []
    left_out = []
    for table in backup_catalog.read_tables(connection):
        is_ours = table.name in TABLE_PRIVILEGES  # which lists every table of this release
        if is_ours or (is_other_release and table.is_readable):
            included.append(table)
        else:
            left_out.append(table.name)
    left_out += backup_catalog.read_other_relations(connection)
    return included, tuple(left_out)


@contextmanager
def _connect(url: str) -> Iterator[Connection]:
    """Yield a connection without time limits, which commits at the end."""
    engine = maintenance_engine(url)
    with translate_db_errors(), engine.connect() as connection:
        yield connection
        connection.commit()


@contextmanager
def _snapshot(connection: Connection) -> Iterator[None]:
    """Begin a read-only snapshot, in which a query fails if row-level security could hide rows.

    Raises: DatabaseUnfit in that case, or if the database's files are damaged.
    """
    connection.execution_options(isolation_level="REPEATABLE READ", postgresql_readonly=True)
    run_sql(connection, t"SET LOCAL row_security = off")
    try:
        yield
    except exc.ProgrammingError as error:
        # Any missing privilege has the same SQLSTATE, and the server may translate its message.
        details = cast("psycopg.Error", error.orig).diag
        if details.source_function != "check_enable_rls":
            raise
        raise DatabaseUnfit(
            f"{details.message_primary}: use a login with BYPASSRLS,"
            " or the owner's login unless the table has FORCE ROW LEVEL SECURITY"
        ) from error
    except exc.InternalError as error:
        details = cast("psycopg.Error", error.orig).diag
        if not (details.sqlstate or "").startswith(_INTERNAL_ERROR_CLASS):
            raise
        raise DatabaseUnfit(f"the database may be damaged: {details.message_primary}") from error


@contextmanager
def _compressing(file: IO[bytes]) -> Iterator[Callable[[bytes], object]]:
    """Yield a function that writes gzip. GzipFile would write again after the file has failed."""
    # Adding 16 to `wbits` selects the gzip format.
    compressor = zlib.compressobj(BACKUP_GZIP_LEVEL, wbits=16 + zlib.MAX_WBITS)
    yield lambda data: file.write(compressor.compress(data))
    file.write(compressor.flush())


@contextmanager
def _open_backup(file: IO[bytes]) -> Iterator[gzip.GzipFile]:
    """Yield the decompressed file, and turn errors caused by corruption into PpcFetchError."""
    lines = gzip.GzipFile(fileobj=file)
    try:
        with lines, _verify_checksum_on_error(lines):
            yield lines
    except gzip.BadGzipFile:
        has_gzip_header = lines.mtime is not None  # GzipFile sets `mtime` from a valid header.
        raise PpcFetchError(_DAMAGED if has_gzip_header else _NOT_GZIP) from None
    except EOFError, zlib.error, exc.DataError, exc.IntegrityError:
        raise PpcFetchError(_DAMAGED) from None


@contextmanager
def _verify_checksum_on_error(lines: gzip.GzipFile) -> Iterator[None]:
    """After an error, read to the end: if gzip's checksum fails, corruption is the real cause."""
    try:
        yield
    except PpcFetchError, exc.DBAPIError:
        while lines.read(BLOCK_BYTES):
            pass
        raise


def _parse_header(line: bytes) -> Backup:
    """Parse a backup's first line. Raises: PpcFetchError if this release cannot read it."""
    metadata = _parse_object(line)
    if "ppcfetch_backup" not in metadata:
        raise PpcFetchError("this is not a backup of ppcfetch")
    if not metadata.keys() >= {"release", "revision", "made_at"}:
        raise PpcFetchError(_DAMAGED)
    header = Backup(
        metadata["release"], metadata["revision"], metadata["made_at"], metadata.get("epoch")
    )
    if metadata["ppcfetch_backup"] != _FORMAT_VERSION or header.revision not in migrate.revisions():
        raise PpcFetchError(
            f"the backup was made by a newer release, {header.release} with schema"
            f" {header.revision}: restore it with that one"
        )
    _parse_made_at(header)  # This only validates the time.
    return header


def _parse_made_at(backup: Backup) -> datetime:
    """Return when a backup was made. Raises: PpcFetchError if the timestamp is invalid."""
    try:
        return datetime.fromisoformat(backup.made_at).astimezone(UTC)
    except TypeError, ValueError:
        raise PpcFetchError(_DAMAGED) from None


def _write_table(connection: Connection, table: Table, write: Callable[[bytes], object]) -> int:
    """Write one table's section of a backup, and return its number of rows."""
    write(_json_line({"table": table.name, "columns": table.columns}))
    columns = verbatim_sql(table.columns)
    copy_out = t"COPY (SELECT {columns} FROM {table.name:identifier}) TO STDOUT"
    with driver(connection) as raw, raw.cursor() as cursor:
        with cursor.copy(fragment_text(copy_out).encode()) as chunks:
            for chunk in chunks:
                write(bytes(chunk))
        rows = cursor.rowcount
    write(_END_OF_TABLE)
    return rows


def _copy_all(connection: Connection, lines: gzip.GzipFile) -> tuple[int, tuple[str, ...]]:
    """Load our tables and set our sequences; return the number of rows and what was left out."""
    loader = _Loader(connection)
    tables = [t"{name:identifier}" for name in loader.tables]
    with _without_constraints(connection, tables):
        run_sql(connection, t"TRUNCATE {join_sql(t', ', tables)}")
        _rows, sequences = _read_sections(lines, loader.load_table)
    loader.set_sequences(sequences)
    return loader.stored_rows, tuple(loader.left_out)


class _Loader:
    """Stores a backup's data, and lists the tables, columns and sequences that our schema lacks."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.tables = {table.name: table for table in backup_catalog.read_tables(connection)}
        self.left_out: list[str] = []
        self.stored_rows = 0

    def load_table(self, section: Mapping[str, Any], blocks: Iterator[bytes]) -> int:
        """Store or skip a table, and return its row count. The file's total includes both."""
        name = str(section["table"])
        if name not in self.tables:
            self.left_out.append(name)
            return _count_rows(blocks)
        table = self.tables[name]
        our_columns = _COLUMN_PATTERN.findall(table.columns)
        file_columns = _COLUMN_PATTERN.findall(str(section.get("columns")))
        indexes = {}
        for index, column in enumerate(file_columns):
            if column in our_columns:
                indexes[column] = index
            else:
                self.left_out.append(f"{name}.{column}")
        if len(indexes) < len(file_columns):
            blocks = (_select_fields(block, [*indexes.values()]) for block in blocks)
        rows = _copy_in(self._connection, name, list(indexes), blocks)
        self.stored_rows += rows
        return rows

    def set_sequences(self, values: Mapping[str, int]) -> None:
        our_sequences = {row.name for row in backup_catalog.read_sequences(self._connection)}
        for name, value in values.items():
            if name in our_sequences:
                set_value = t"SELECT setval(CAST(quote_ident({name}) AS regclass), {value})"
                run_sql(self._connection, set_value)
            else:
                self.left_out.append(name)


def _read_sections(
    lines: gzip.GzipFile, load_table: Callable[[Mapping[str, Any], Iterator[bytes]], int]
) -> tuple[int, dict[str, int]]:
    """Call `load_table` for each table. Return the sum of its row counts, and the sequences."""
    rows = 0
    while True:
        section = _parse_object(lines.readline(BLOCK_BYTES))
        if "table" not in section:  # This should be the last line.
            break
        rows += load_table(section, _read_blocks(lines))
    # Only a read beyond the last line makes gzip compare its checksum.
    has_trailing_data = bool(lines.read(1))
    is_complete = section.get("rows") == rows and isinstance(section.get("sequences"), dict)
    if has_trailing_data or not is_complete:
        raise PpcFetchError(_DAMAGED)
    if not rows:  # Earlier releases could back up the wrong schema.
        raise PpcFetchError("the backup holds no data: use another one")
    return rows, section["sequences"]


def _copy_in(
    connection: Connection, table: str, quoted_columns: Sequence[str], blocks: Iterator[bytes]
) -> int:
    """Copy rows into a table, and return their number."""
    columns = verbatim_sql(", ".join(quoted_columns))
    copy_in = t"COPY {table:identifier} ({columns}) FROM STDIN"
    with driver(connection) as raw, raw.cursor() as cursor:
        with cursor.copy(fragment_text(copy_in).encode()) as copy:
            for block in blocks:
                copy.write(block)
        return cursor.rowcount


def _count_rows(blocks: Iterator[bytes]) -> int:
    return sum(block.count(b"\n") for block in blocks)


def _select_fields(block: bytes, indexes: Sequence[int]) -> bytes:
    """Return rows with only some of their fields. COPY escapes tabs and line ends in values."""
    new_rows = []
    for row in block.split(b"\n")[:-1]:  # Nothing follows the last line end.
        fields = row.split(b"\t")
        try:
            new_rows.append(b"\t".join([fields[index] for index in indexes]) + b"\n")
        except IndexError:
            raise PpcFetchError(_DAMAGED) from None
    return b"".join(new_rows)


def _read_blocks(lines: gzip.GzipFile) -> Iterator[bytes]:
    """Yield the rows of one table, in blocks of about `BLOCK_BYTES`."""
    block: list[bytes] = []
    size = 0
    while (line := lines.readline()) != _END_OF_TABLE:
        if not line:
            raise EOFError
        block.append(line)
        size += len(line)
        if size >= BLOCK_BYTES:
            yield b"".join(block)
            block, size = [], 0
    yield b"".join(block)


@contextmanager
def _without_constraints(connection: Connection, tables: Sequence[Template]) -> Iterator[None]:
    """Suspend foreign keys and triggers, so rows load unchanged in any order; then validate."""
    add_keys = []
    for key in backup_catalog.read_foreign_keys(connection):
        table, name = verbatim_sql(key.table), verbatim_sql(key.name)
        run_sql(connection, t"ALTER TABLE {table} DROP CONSTRAINT {name}")
        add_keys.append(t"ALTER TABLE {table} ADD CONSTRAINT {name} {verbatim_sql(key.definition)}")
    for table in tables:
        run_sql(connection, t"ALTER TABLE {table} DISABLE TRIGGER USER")
    yield
    for table in tables:
        run_sql(connection, t"ALTER TABLE {table} ENABLE TRIGGER USER")
    for add_key in add_keys:
        run_sql(connection, add_key)


def _json_line(value: Mapping[str, object]) -> bytes:
    return json.dumps(value).encode() + b"\n"


def _parse_object(line: bytes) -> dict[str, Any]:
    try:
        value = json.loads(line)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}
