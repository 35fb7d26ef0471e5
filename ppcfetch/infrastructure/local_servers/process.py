"""Start and stop the child processes of `ppcfetch up`, such as PostgreSQL and Valkey.

Also finds and kills server processes that an earlier run left behind.
"""

import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import launcher
from ppcfetch.infrastructure.local_servers.system_user import SystemUser

PROCESS_TABLE = Path("/proc")
"""Where Linux lists its processes. Other systems have no such folder."""
_POLL_SECONDS = 0.02
_GRACEFUL_SECONDS = 30.0  # a server writes its memory to disk before it ends
_FORCED_SECONDS = 5.0


@dataclass(frozen=True, slots=True)
class LaunchSpec:
    """How to run and stop a server."""

    command: Sequence[str]
    working_dir: Path
    """The server's working folder, by which we recognize its processes."""
    account: SystemUser
    stop_signal: signal.Signals
    """The signal for a graceful shutdown."""
    force_signal: signal.Signals = signal.SIGKILL
    """The signal to send if the graceful shutdown times out."""
    inherited: Sequence[int] = ()
    """File descriptors that stay open in the server."""
    process_table: Path = PROCESS_TABLE


def spawn(launch: LaunchSpec, *, log: int) -> subprocess.Popen[bytes]:
    """Start a server in a minimal environment, with its output going to the descriptor `log`."""
    return start_child(
        launch.command,
        log=log,
        # Without padding, glibc releases and reallocates memory for each planned statement.
        environment={"LC_ALL": "C", "PATH": "/usr/bin:/bin", "MALLOC_TOP_PAD_": str(4 * 2**20)},
        folder=Path("/"),
        death_signal=launch.stop_signal,
        account=launch.account,
        inherited=launch.inherited,
    )


def start_child(
    command: Sequence[str],
    *,
    log: int | IO[bytes],
    environment: Mapping[str, str],
    death_signal: signal.Signals,
    folder: Path | None = None,
    account: SystemUser | None = None,
    inherited: Sequence[int] = (),
) -> subprocess.Popen[bytes]:
    """Start a child that dies with this process, in a new session so that Ctrl-C misses it.

    On Linux the kernel sends the death signal when the *thread* that called this function ends, so
    call it from a thread that lives long enough, such as the main thread.
    """
    # The launcher script switches user (-1 keeps ours), sets the death signal, and execs `command`.
    user, group = (account.uid, account.gid) if account and account.needs_switch else (-1, -1)
    launcher_args = [os.getpid(), user, group, int(death_signal)]
    return subprocess.Popen(
        [sys.executable, "-I", "-S", launcher.__file__, *map(str, launcher_args), *command],
        stdin=subprocess.DEVNULL,
        stdout=log,
        stderr=log,
        cwd=folder,
        env=environment,
        start_new_session=True,
        pass_fds=inherited,
    )


def stop_process(process: subprocess.Popen[bytes], launch: LaunchSpec) -> None:
    """Stop a child process with increasing force, even if it is suspended."""
    steps = (
        (launch.stop_signal, _GRACEFUL_SECONDS),
        (launch.force_signal, _FORCED_SECONDS),
        (signal.SIGKILL, _FORCED_SECONDS),
    )
    for signum, timeout in steps:
        process.send_signal(signum)
        process.send_signal(signal.SIGCONT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(timeout)
            return
    raise ConfigurationError(f"process {process.pid} does not end, even when killed")


def reap_leftovers(launch: LaunchSpec) -> None:
    """Wait for leftover server processes to exit, and kill them after a timeout.

    They were signalled when their parent died, but may be suspended, hence SIGCONT. Call this only
    while holding the folder's lock, which ensures that no server in use is among them.
    """
    for signum, timeout in ((signal.SIGCONT, _GRACEFUL_SECONDS), (signal.SIGKILL, _FORCED_SECONDS)):
        for pid in _find_server_pids(launch):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signum)
        if _wait_until_gone(launch, timeout):
            return
    pids = _find_server_pids(launch)
    raise ConfigurationError(
        f"processes {pids} in {launch.working_dir} do not end: stop them manually"
    )


def _find_server_pids(launch: LaunchSpec) -> list[int]:
    """Return the PIDs of the processes with the server's executable, user and working folder.

    The list is empty on systems without ``/proc``, where only the server's own checks remain.
    """
    program = Path(launch.command[0]).name[:15]  # the kernel stores 15 characters
    cwd = launch.working_dir.resolve()
    return [
        int(entry.name)
        for entry in launch.process_table.glob("[0-9]*")
        if _is_server_process(entry, program=program, cwd=cwd, uid=launch.account.uid)
    ]


def _is_server_process(entry: Path, *, program: str, cwd: Path, uid: int) -> bool:
    try:
        return (
            entry.stat().st_uid == uid
            and (entry / "comm").read_text().strip() == program
            and (entry / "cwd").readlink() == cwd
        )
    except OSError:  # it has just ended, or belongs to another user
        return False


def _wait_until_gone(launch: LaunchSpec, timeout: float) -> bool:
    deadline = time.monotonic() + timeout
    while _find_server_pids(launch):
        if time.monotonic() > deadline:
            return False
        time.sleep(_POLL_SECONDS)
    return True
