"""Let PostgreSQL plan each statement once, in a database that many tests share.

With a few rows, planning takes more than twice as long as running. The driver prepares a statement
only after five runs, keeps a hundred, and forgets them all at each rollback. All other
databases, and all separate processes, keep the product's own settings.
"""

from contextlib import contextmanager

from psycopg._preparing import PrepareManager
from sqlalchemy import Pool, event, make_url


class _KeptStatements(PrepareManager):
    """Prepares every statement at its second run, and keeps it."""

    prepare_threshold, prepared_max = 1, 2000

    def get(self, query, prepare=None):
        return super().get(query, prepare or None)

    def clear(self):
        return False


@contextmanager
def keeping_plans(url):
    """Have this process's new connections to a database keep their prepared statements."""
    name = make_url(url).database

    def keep(connection, _record):
        if connection.info.dbname == name:
            connection._prepared = _KeptStatements()  # noqa: SLF001 - it has no setting for this

    event.listen(Pool, "connect", keep)
    try:
        yield
    finally:
        event.remove(Pool, "connect", keep)
