"""Give a command a database, whether or not `ppcfetch up` is running.

For example, a backup uses the configured database, or else the database of a running launcher. If
there is neither, it starts the embedded PostgreSQL in the data folder, and stops it afterwards.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import choice, running
from ppcfetch.infrastructure.local_servers.system_user import find_data_root
from ppcfetch.infrastructure.local_servers.wheels import require_local
from ppcfetch.settings import Settings
from ppcfetch.wiring.foreign_files import hide_from_git, refuse_foreign_files


@contextmanager
def running_database(settings: Settings, *, may_create: bool = True) -> Iterator[str]:
    """Yield the database's URL, starting the embedded server temporarily if necessary.

    Raises: ConfigurationError if a new database would be needed, and `may_create` is false or the
    optional packages (wheels) for a local installation are missing.
    """
    launcher = running.find(settings.data_dir)
    if settings.database_url is not None:
        yield settings.database_url.get_secret_value()
        return
    if launcher is not None:
        running.ignore_libpq_variables(launcher.database)
        yield launcher.database
        return

    server = choice.database_server(settings.data_dir)
    _require_existing_or_creatable(server.folder, may_create=may_create)
    refuse_foreign_files(settings.data_dir, with_postgres=True, with_valkey=False)
    hide_from_git(settings.data_dir)
    with server:
        yield server.url


def _require_existing_or_creatable(server_folder: Path, *, may_create: bool) -> None:
    """Raise ConfigurationError if starting the server would create a database by mistake."""
    data_root = None
    if os.access(server_folder, os.X_OK):
        data_root = find_data_root(server_folder)

    if not may_create:
        has_database = data_root is not None and (data_root / "data").exists()
        if not has_database:
            raise ConfigurationError(
                f"no database was found in {server_folder}: run the command in the folder where"
                " you start ppcfetch, and as the same user; or set PPCFETCH_DATA_DIR or"
                " PPCFETCH_DATABASE_URL"
            )
    # Production has PostgreSQL but no wheels. A forgotten URL must not create a database there.
    if data_root is None:
        require_local("the embedded database", otherwise=", or set PPCFETCH_DATABASE_URL")
