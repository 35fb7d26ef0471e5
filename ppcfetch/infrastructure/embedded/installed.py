"""Find the servers that this machine has from their distributors, who keep them up to date."""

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
"""Below the root; these are not on the PATH."""
_VERSION = re.compile(r"(?:\(PostgreSQL\) | v=)(\d+)\.(\d+)")
_SECONDS = 20


@dataclass(frozen=True, slots=True)
class Installed:
    """The program of a server, and its major and minor version."""

    program: Path
    version: tuple[int, int]


def postgres_servers() -> list[Installed]:
    """Return those that are recent enough and can create a database, newest first."""
    folders = [Path(folder).absolute() for folder in os.get_exec_path()]
    folders += [found for pattern in POSTGRES_FOLDERS for found in Path("/").glob(pattern)]
    programs = [folder / "postgres" for folder in folders if os.access(folder / "initdb", os.X_OK)]
    return sorted(_recent(programs, OLDEST_POSTGRES), key=lambda one: one.version, reverse=True)


def stream_servers() -> list[Installed]:
    """Return Valkey and Redis, in this order, as far as they are recent enough."""
    # Links are not followed: Debian's program does what the name under which it is run says.
    found = filter(None, map(shutil.which, ("valkey-server", "redis-server")))
    return list(_recent((Path(program).absolute() for program in found), OLDEST_REDIS))


def _recent(programs: Iterable[Path], oldest: tuple[int, int]) -> Iterator[Installed]:
    for program in dict.fromkeys(programs):
        said = ""
        with suppress(OSError, subprocess.SubprocessError):
            said = subprocess.check_output(
                [program, "--version"], stderr=subprocess.DEVNULL, text=True, timeout=_SECONDS
            )
        found = _VERSION.search(said)
        if found and (version := (int(found[1]), int(found[2]))) >= oldest:
            yield Installed(program, version)
