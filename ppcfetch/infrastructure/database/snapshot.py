"""Several reads that all see the database as it was at one moment."""

from collections.abc import Iterator
from contextlib import contextmanager

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.engine import is_read_only, translate_db_errors


@contextmanager
def snapshot(engine: Engine) -> Iterator[Connection]:
    """Yield a read-only connection whose statements all see the database as the first one saw it.

    Raises: DatabaseUnavailable.
    """
    with translate_db_errors(), engine.connect() as connection:
        if not is_read_only(engine):
            connection.execution_options(
                isolation_level="REPEATABLE READ", postgresql_readonly=True
            )
        yield connection
