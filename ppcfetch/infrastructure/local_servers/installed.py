"""Find PostgreSQL, Valkey and Redis from system packages, which get the distribution's updates."""

import os
import re
import shutil
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

OLDEST_POSTGRES = (15, 0)
OLDEST_REDIS = (6, 2)
POSTGRES_FOLDERS = (
    "usr/lib/postgresql/*/bin",  # Debian and Ubuntu
    "usr/pgsql-*/bin",  # PostgreSQL's own packages for Red Hat
    "opt/homebrew/opt/postgresql@*/bin",
)
"""Glob patterns, relative to `/`, for installations that are not on the PATH."""
_VERSION_PATTERN = re.compile(r"(?:\(PostgreSQL\) | v=)(\d+)\.(\d+)")
_TIMEOUT_SECONDS = 20


@dataclass(frozen=True, slots=True)
class Installed:
    """A server's executable, and its major and minor version."""

    program: Path
    version: tuple[int, int]


def postgres_servers() -> list[Installed]:
    """Return the supported PostgreSQL installations that include `initdb`, newest first."""
    folders = [Path(folder).absolute() for folder in os.get_exec_path()]
    folders += [folder for pattern in POSTGRES_FOLDERS for folder in Path("/").glob(pattern)]
    programs = [folder / "postgres" for folder in folders if os.access(folder / "initdb", os.X_OK)]
    return sorted(
        _filter_by_version(programs, OLDEST_POSTGRES),
        key=lambda server: server.version,
        reverse=True,
    )


def stream_servers() -> list[Installed]:
    """Return the supported installations of Valkey and Redis, in that order."""
    # Do not resolve symlinks: Debian's executable behaves according to the name that it is run by.
    paths = filter(None, map(shutil.which, ("valkey-server", "redis-server")))
    return list(_filter_by_version((Path(program).absolute() for program in paths), OLDEST_REDIS))


def version_of(program: Path) -> tuple[int, int] | None:
    """Return a server's major and minor version, or None if its executable does not run."""
    output = ""
    with suppress(OSError, subprocess.SubprocessError):
        output = subprocess.check_output(
            [program, "--version"], stderr=subprocess.DEVNULL, text=True, timeout=_TIMEOUT_SECONDS
        )
    match = _VERSION_PATTERN.search(output)
    return (int(match[1]), int(match[2])) if match else None


def _filter_by_version(programs: Iterable[Path], minimum: tuple[int, int]) -> Iterator[Installed]:
    for program in dict.fromkeys(programs):
        version = version_of(program)
        if version and version >= minimum:
            yield Installed(program, version)
