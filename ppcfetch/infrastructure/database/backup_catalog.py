"""Ask PostgreSQL's catalog which tables, sequences and foreign keys a backup or restore meets.

In the catalog `pg_class`, `relkind` is 'r' for a table, 'p' for a partitioned table, 'f' for a
foreign table, 'v' or 'm' for a view, and 'S' for a sequence.
"""

from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.grants import TABLE_PRIVILEGES
from ppcfetch.infrastructure.database.migrate import OUR_NAMES
from ppcfetch.infrastructure.database.sql import run_sql

_NEVER_COPIED = (
    "alembic_version",
    "check_sizes",
    "complete_checks",
    "incomplete_checks",
    "owner_accounts",
    "removals",
    "stopped_checks",
    "takedowns",
    "team_domains",
    "undecided_jobs",
)
"""Alembic's table and our views. A restore creates them by running the migrations."""

_CURRENT_SCHEMA = t"CAST(quote_ident(current_schema()) AS regnamespace)"
_IS_NOT_FROM_EXTENSION = t"""pg_class.oid NOT IN (
    SELECT objid FROM pg_depend WHERE classid = pg_class.tableoid AND deptype = 'e'
)"""
"""We ignore the tables and views of extensions, because even a new hosted database has some."""


class Table(NamedTuple):
    """A table in the current schema."""

    name: str
    is_readable: bool
    columns: str
    """The columns to copy, as SQL: `id, "position"`."""


class SequenceState(NamedTuple):
    """A sequence in the current schema."""

    name: str
    value: int | None
    """None if the sequence has never been used, or if we may not read it."""
    owning_table: str | None


class ForeignKey(NamedTuple):
    """A foreign key. Each field is SQL that PostgreSQL has generated and quoted."""

    table: str
    name: str
    definition: str


def read_tables(connection: Connection) -> list[Table]:
    """Return the tables in the current schema, whoever created them, except Alembic's."""
    tables = t"""
        SELECT relname,
            has_table_privilege(pg_class.oid, 'SELECT'),
            string_agg(quote_ident(attname), ', ' ORDER BY attnum)
        FROM pg_class
        JOIN pg_attribute ON attrelid = pg_class.oid
        WHERE relnamespace = {_CURRENT_SCHEMA}
            AND relkind IN ('r', 'p') AND NOT relispartition
            AND relname <> 'alembic_version'
            -- Leave out system columns, dropped columns and generated columns.
            AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
            AND {_IS_NOT_FROM_EXTENSION}
        GROUP BY pg_class.oid, relname
        ORDER BY relname
    """
    return [Table(*row) for row in run_sql(connection, tables)]


def read_other_relations(connection: Connection) -> list[str]:
    """Return other programs' tables and views that `read_tables` omits, as `schema.name`."""
    our_names = list(OUR_NAMES)
    other_relations = t"""
        SELECT format('%I.%I', nspname, relname)
        FROM pg_class
        JOIN pg_namespace ON pg_namespace.oid = relnamespace
        WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT relispartition
            AND nspname !~ '^pg_' AND nspname <> 'information_schema'
            AND (
                nspname <> current_schema()
                -- In our schema, only the views and foreign tables that are not ours.
                OR (relkind NOT IN ('r', 'p') AND relname <> ALL({our_names}))
            )
            AND {_IS_NOT_FROM_EXTENSION}
        ORDER BY nspname, relname
    """
    return list(run_sql(connection, other_relations).scalars())


def read_missing_tables(connection: Connection) -> list[str]:
    """Return the tables of ours that the current schema lacks.

    If the search path finds one in another schema, its name includes that schema: `other.ads`.
    """
    our_tables = [name for name in TABLE_PRIVILEGES if name not in _NEVER_COPIED]
    missing_tables = t"""
        SELECT concat_ws('.', CAST(relnamespace AS regnamespace), name)
        FROM unnest(CAST({our_tables} AS text[])) AS name
        LEFT JOIN pg_class ON oid = to_regclass(name)
        WHERE relnamespace IS DISTINCT FROM {_CURRENT_SCHEMA}
        ORDER BY name
    """
    return list(run_sql(connection, missing_tables).scalars())


def find_any_relation(connection: Connection) -> str | None:
    """Return the name of a table, view or sequence in the current schema; None if it has none."""
    first_relation = t"""
        SELECT relname
        FROM pg_class
        WHERE relnamespace = {_CURRENT_SCHEMA}
            AND relkind IN ('r', 'p', 'v', 'S')
            AND {_IS_NOT_FROM_EXTENSION}
        ORDER BY relname
        LIMIT 1
    """
    return run_sql(connection, first_relation).scalar()


def read_sequences(connection: Connection) -> list[SequenceState]:
    """Return the sequences in the current schema, each with the table that owns it, if any."""
    sequences = t"""
        SELECT sequencename, last_value, owning_table.relname
        FROM pg_sequences
        LEFT JOIN pg_depend ON classid = CAST('pg_class' AS regclass) AND refclassid = classid
            AND deptype IN ('a', 'i')  -- owned by a serial column or by an identity column
            AND objid = to_regclass(format('%I.%I', schemaname, sequencename))
        LEFT JOIN pg_class owning_table ON owning_table.oid = refobjid
        WHERE schemaname = current_schema()
        ORDER BY sequencename
    """
    return [SequenceState(*row) for row in run_sql(connection, sequences)]


def read_foreign_keys(connection: Connection) -> list[ForeignKey]:
    """Return the foreign keys in the current schema."""
    foreign_keys = t"""
        SELECT CAST(CAST(conrelid AS regclass) AS text), quote_ident(conname),
            pg_get_constraintdef(oid)
        FROM pg_constraint
        WHERE contype = 'f' AND connamespace = {_CURRENT_SCHEMA}
    """
    return [ForeignKey(*row) for row in run_sql(connection, foreign_keys)]
