"""Remove the lock files of a crashed PostgreSQL, but only on proof that no server uses its data.

After a crash, the process ID in those files may be garbled or belong to another program, and
PostgreSQL then refuses to start. But two servers on one data folder would destroy the data.

Every process of a server that we start inherits a kernel lock on ``server.lock``, so a free lock
proves that they have all ended. This needs neither ``/proc`` nor shared memory, which a log-out may
delete. A server that somebody else started holds no such lock, so only ``/proc`` can prove that it
has ended. To tell the two cases apart, the file ``started`` identifies our own last server.
"""

import fcntl
import os
import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import folder as files

_LOCK_TIMEOUT_SECONDS = 5.0  # time for a killed server's children to notice and exit
_POLL_SECONDS = 0.05
_IDENTITY_LINES = slice(2, 5)
"""The lines of postmaster.pid with the start time, the port and the socket's folder."""


class DataInUse(ConfigurationError):
    """Another PostgreSQL uses the data, or may do so."""


@contextmanager
def sole_server(data: Path, socket_file: Path, *, has_searched_proc: bool) -> Iterator[int]:
    """Remove stale lock files, and yield the descriptor that the new server must inherit.

    `has_searched_proc` means that the caller found no process in ``/proc`` that uses the data.
    Raises: DataInUse.
    """
    pid_file, started_file = data / "postmaster.pid", data.with_name("started")
    lock = os.open(data.with_name("server.lock"), os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
    try:
        is_free = _acquire_lock(lock) and not _accepts_connections(socket_file)
        pid, identity = _read_pid_file(pid_file)
        if not is_free:
            processes = "its processes"
            if pid:
                processes = f"process {pid} and its children"
            raise DataInUse(f"an earlier PostgreSQL still uses {data}: stop {processes}")
        # The PID file is stale if /proc shows no server, or if it is garbled or from our last run.
        if has_searched_proc or pid is None or identity == files.read(started_file):
            pid_file.unlink(missing_ok=True)
        elif _process_exists(pid):
            raise DataInUse(
                f"process {pid} may be a PostgreSQL that uses {data}. If `ps -p {pid}` says so,"
                f" stop it; if no PostgreSQL is running, delete {pid_file}"
            )
        Path(f"{socket_file}.lock").unlink(missing_ok=True)
        yield lock
        _, new_identity = _read_pid_file(pid_file)
        files.write(started_file, new_identity)
    finally:
        os.close(lock)


def _read_pid_file(pid_file: Path) -> tuple[int | None, str]:
    """Return the PID (None if missing or garbled), and a text that identifies this server run."""
    lines = (files.read(pid_file) or "").split("\n")
    number = lines[0].removeprefix("-")  # It is negative in single-user mode.
    pid = int(number) if number.isdecimal() else None
    return pid, " ".join(lines[_IDENTITY_LINES])


def _acquire_lock(lock: int) -> bool:
    deadline = time.monotonic() + _LOCK_TIMEOUT_SECONDS
    while True:
        with suppress(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        if time.monotonic() > deadline:
            return False
        time.sleep(_POLL_SECONDS)


def _accepts_connections(socket_file: Path) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        probe.settimeout(1)
        return probe.connect_ex(str(socket_file)) == 0


def _process_exists(pid: int) -> bool:
    try:
        with suppress(PermissionError):
            os.kill(pid, 0)
    except ProcessLookupError, OverflowError:
        return False
    return True
