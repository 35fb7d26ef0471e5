"""Share a costly set-up between tests, by copying the rows that it has stored."""

from datetime import UTC, datetime

from psycopg.sql import SQL, Identifier

from ppcfetch.infrastructure.database.driver import driver

_FILLED_TABLES = """
SELECT relname FROM pg_class
WHERE relnamespace = 'public'::regnamespace AND relkind = 'r' AND pg_relation_size(oid) > 0
"""
_SEQUENCES = "SELECT sequencename, last_value FROM pg_sequences WHERE last_value IS NOT NULL"
_COPIES = {}


def store_once(site, store):
    """Leave a newly cleared site as `store(site)` would.

    A copy serves until the minute ends, so that its times are fresh and its days are right.
    """
    key = site.engine.url, datetime.now(UTC).replace(second=0, microsecond=0)
    copied_for, copy = _COPIES.get(store, (None, None))
    if copied_for != key:
        store(site)
    with site.engine.begin() as connection, driver(connection) as raw, raw.cursor() as cursor:
        if copied_for == key:
            _load(cursor, *copy)
        else:
            _COPIES[store] = key, _save(cursor)


def _save(cursor):
    tables = {}
    for (name,) in cursor.execute(_FILLED_TABLES).fetchall():
        with cursor.copy(SQL("COPY {} TO STDOUT").format(Identifier(name))) as rows:
            tables[name] = b"".join(rows)
    return tables, cursor.execute(_SEQUENCES).fetchall()


def _load(cursor, tables, sequences):
    cursor.execute("SET LOCAL session_replication_role = replica")  # The triggers have run.
    for name, saved in tables.items():
        cursor.execute(SQL("DELETE FROM {}").format(Identifier(name)))
        with cursor.copy(SQL("COPY {} FROM STDIN").format(Identifier(name))) as rows:
            rows.write(saved)
    cursor.executemany("SELECT setval(%s, %s)", sequences)
