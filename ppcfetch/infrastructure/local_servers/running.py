"""Let other commands find the servers of a running `ppcfetch up`."""

import fcntl
import json
import os
from dataclasses import asdict, dataclass, field
from pathlib import Path

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.infrastructure.local_servers.server import PROGRAM_FILE

_ADDRESSES_FILE = "running.json"


@dataclass(frozen=True, slots=True)
class Addresses:
    """The server URLs, which may contain passwords, and whether the ad archive is an emulator."""

    database: str = field(repr=False)
    redis: str = field(repr=False)
    archive: str
    emulated: bool
    source: str | None = None
    """The source (way to read the archive), if one was chosen. Its API key is never stored here."""


def announce(data_dir: Path, addresses: Addresses) -> None:
    """Write the addresses to a file that only this user can read."""
    fields = {name: value for name, value in asdict(addresses).items() if value is not None}
    files.write(data_dir / _ADDRESSES_FILE, json.dumps(fields))


def withdraw(data_dir: Path) -> None:
    """Delete the file that `announce` wrote."""
    (data_dir / _ADDRESSES_FILE).unlink(missing_ok=True)


def find(data_dir: Path) -> Addresses | None:
    """Return the addresses of the data folder's running servers, or None if none runs.

    Raises: ConfigurationError if the file is damaged or belongs to another user.
    """
    if not _is_running(data_dir):
        return None
    try:
        text = files.read(data_dir / _ADDRESSES_FILE)
        return Addresses(**json.loads(text)) if text else None
    except (OSError, TypeError, ValueError) as exc:
        message = f"{data_dir / _ADDRESSES_FILE} cannot be read: start ppcfetch up again ({exc})"
        raise ConfigurationError(message) from exc


def ignore_libpq_variables(database: str) -> None:
    """Unset all `PG*` environment variables if the URL `database` is an embedded server's.

    They are meant for another database, and a URL cannot override some of them, such as PGSERVICE.
    """
    if f"@/postgres?host={files.SOCKET_FOLDERS}" in database:
        for name in [name for name in os.environ if name.startswith("PG")]:
            os.environ.pop(name, None)


def program_of(data_dir: Path, server: str) -> str | None:
    """Return the path of the executable last used for `server`, "postgres" or "valkey"."""
    return files.read(data_dir / server / PROGRAM_FILE)


def _is_running(data_dir: Path) -> bool:
    """Return whether a living process has locked the folder."""
    try:
        with (data_dir / "lock").open("rb") as file:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except FileNotFoundError, IsADirectoryError:  # Seen from /, `var/lock` is the system's.
        return False
    except BlockingIOError:
        return True
    return False
