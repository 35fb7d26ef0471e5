"""Keeps the large databases of the benchmarks between runs, because loading one takes minutes.

A database is loaded again on the next day, and when the schema or a loader has changed. After a
change to what sweeps store, delete `FOLDER`.
"""

from datetime import UTC, datetime
from hashlib import sha256
from pathlib import Path

import psycopg
from psycopg.sql import SQL, Identifier
from sqlalchemy import make_url

from tests.support.servers.embedded import libpq
from tests.support.source import ROOT

FOLDER = ROOT / ".venv" / "bench"
_HERE = Path(__file__).parent
_SOURCES = (
    ROOT / "migrations" / "schema.sql",
    _HERE / "huge.py",
    *(_HERE / "used_site" / name for name in ("__init__.py", "market.py", "wordings.py")),
    _HERE / "used_site" / "people.sql",
)


class KeptDatabases:
    """The loaded databases of a server that outlives the run."""

    def __init__(self, databases):
        self._databases = databases
        today = str(datetime.now(UTC).date()).encode()
        digest = sha256(today + b"".join(file.read_bytes() for file in _SOURCES)).hexdigest()
        self._prefix = f"kept_{digest[:12]}_"

    def has(self, name):
        return self._prefix + name in self._names()

    def keep(self, name, url):
        """Rename a database once it is loaded, so that an interrupted load is never kept."""
        old, new = make_url(url).database, self._prefix + name
        self._databases.drop(self._databases.url(new))
        self._run(SQL("ALTER DATABASE {} RENAME TO {}").format(Identifier(old), Identifier(new)))

    def copy(self, name):
        """Return the address of a copy, which a benchmark may change."""
        return self._databases.copy(self._databases.url(self._prefix + name))

    def drop_others(self):
        """Drop outdated databases, and the copies that benchmarks have used."""
        for name in self._names():
            if name != "postgres" and not name.startswith(self._prefix):
                self._databases.drop(self._databases.url(name))

    def _names(self):
        return [
            name for (name,) in self._run("SELECT datname FROM pg_database WHERE NOT datistemplate")
        ]

    def _run(self, statement):
        with psycopg.connect(libpq(self._databases.server.url), autocommit=True) as connection:
            result = connection.execute(statement)
            return result.fetchall() if result.description else []
