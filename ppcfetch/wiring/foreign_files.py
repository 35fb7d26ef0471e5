"""Keep the files of `ppcfetch up` and its servers apart from other people's, and out of Git.

The data folder may hold other files, as long as they do not have the names that ppcfetch needs. It
and each server's folder count as ours once ppcfetch has used them.
"""

import os
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.wiring.site_security import SECRET_FILE

_DATA_FOLDER_NAMES = ("lock", "logs", "running.json")
_SERVER_NAMES = ("lock", "data", "password", "program", "server.log", "socket")
_POSTGRES_NAMES = (*_SERVER_NAMES, "data.new", "secret")
_VALKEY_NAMES = (*_SERVER_NAMES, "data.damaged", "valkey.conf")
# The names are listed, because `*` would also hide other people's files from their repository.
_GIT_IGNORE = f"""\
# ppcfetch's data, passwords and keys do not belong in a repository.
/.gitignore
/before-upgrade-*
/demo-*
/lock
/logs/
/postgres/
/running.json*
/{SECRET_FILE}*
/valkey/
/worker-*.alive
"""


def refuse_foreign_files(data_dir: Path, *, with_postgres: bool, with_valkey: bool) -> None:
    """Raise ConfigurationError if somebody else's file has a name that we or our servers need."""
    _refuse_names(data_dir, _DATA_FOLDER_NAMES)
    if with_postgres:
        _refuse_names(data_dir / "postgres", _POSTGRES_NAMES)
    if with_valkey:
        _refuse_names(data_dir / "valkey", _VALKEY_NAMES)


def hide_from_git(data_dir: Path) -> None:
    """Create the data folder with a `.gitignore` for our files, unless it already has that file."""
    with suppress(OSError):  # The start explains a folder in which we cannot write.
        data_dir.mkdir(parents=True, exist_ok=True)
        if not os.path.lexists(data_dir / ".gitignore"):
            files.write(data_dir / ".gitignore", _GIT_IGNORE)


def _refuse_names(folder: Path, names: Sequence[str]) -> None:
    with suppress(OSError):  # The start explains a folder that we may not read.
        taken = [folder / name for name in names if _has_content(folder / name)]
        if taken and not _is_ours(folder):
            raise ConfigurationError(
                f"ppcfetch did not create {taken[0]}, but needs that name: move it away, or choose"
                " another PPCFETCH_DATA_DIR"
            )


def _has_content(path: Path) -> bool:
    if path.is_dir():
        return any(path.iterdir())
    return path.exists() and path.stat().st_size > 0


def _is_ours(folder: Path) -> bool:
    """Return whether ppcfetch has used the folder.

    The first thing that we write there is a process ID in `lock`. People delete lock files, so the
    files of a completed start count too.
    """
    return (
        _read_file(folder / "lock").isdigit()
        or _read_file(folder / "socket").startswith(files.SOCKET_FOLDERS)
        or os.path.lexists(folder / SECRET_FILE)
    )


def _read_file(path: Path) -> str:
    return (files.read(path) or "") if path.is_file() else ""
