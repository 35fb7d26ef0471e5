"""Start and stop server processes, including those that an earlier run left behind."""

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
from ppcfetch.infrastructure.embedded import launcher
from ppcfetch.infrastructure.embedded.system_user import Account

PROCESS_TABLE = Path("/proc")
"""Where Linux lists its processes. Other systems have no such folder."""
_POLL_SECONDS = 0.02
_POLITE_SECONDS = 30.0  # a server writes its memory to disk before it ends
_FIRM_SECONDS = 5.0


@dataclass(frozen=True, slots=True)
class Launch:
    """How to run and stop a server."""

    command: Sequence[str]
    inside: Path
    """The server's working folder, by which we recognize its processes."""
    account: Account
    polite: signal.Signals
    firm: signal.Signals = signal.SIGKILL
    inherited: Sequence[int] = ()
    """File descriptors that stay open in the server."""
    process_table: Path = PROCESS_TABLE


def spawn(launch: Launch, *, log: int) -> subprocess.Popen[bytes]:
    """Start the server; see `start_child`."""
    return start_child(
        launch.command,
        log=log,
        # Without padding, glibc gives memory back after each planned statement, and asks again.
        environment={"LC_ALL": "C", "PATH": "/usr/bin:/bin", "MALLOC_TOP_PAD_": str(4 * 2**20)},
        folder=Path("/"),
        death_signal=launch.polite,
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
    account: Account | None = None,
    inherited: Sequence[int] = (),
) -> subprocess.Popen[bytes]:
    """Start a program that ends with us, in a session of its own so that Ctrl-C only reaches us.

    On Linux the kernel sends the death signal when the *thread* that called this function ends, so
    call it from a thread that lives long enough, such as the main thread.
    """
    user, group = (account.uid, account.gid) if account and account.switch else (-1, -1)
    before = [os.getpid(), user, group, int(death_signal)]
    return subprocess.Popen(
        [sys.executable, "-I", "-S", launcher.__file__, *map(str, before), *command],
        stdin=subprocess.DEVNULL,
        stdout=log,
        stderr=log,
        cwd=folder,
        env=environment,
        start_new_session=True,
        pass_fds=inherited,
    )


def end(process: subprocess.Popen[bytes], launch: Launch) -> None:
    """Stop a child process with increasing force, even if it is suspended."""
    steps = (
        (launch.polite, _POLITE_SECONDS),
        (launch.firm, _FIRM_SECONDS),
        (signal.SIGKILL, _FIRM_SECONDS),
    )
    for number, patience in steps:
        process.send_signal(number)
        process.send_signal(signal.SIGCONT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(patience)
            return
    raise ConfigurationError(f"process {process.pid} does not end, even when killed")


def clear(launch: Launch) -> None:
    """Wait until processes that an earlier run left in the folder have ended; kill them at last.

    They were asked to stop when their parent ended. Call this only while you have the folder's
    lock: then no running server can be among them.
    """
    for number, patience in ((signal.SIGCONT, _POLITE_SECONDS), (signal.SIGKILL, _FIRM_SECONDS)):
        for pid in survivors(launch):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
        if _gone(launch, patience):
            return
    raise ConfigurationError(
        f"processes {survivors(launch)} in {launch.inside} do not end: stop them manually"
    )


def survivors(launch: Launch) -> list[int]:
    """Return the processes with the server's program, user and working folder.

    The list is empty on systems without ``/proc``, where only the server's own checks remain.
    """
    program = Path(launch.command[0]).name[:15]  # the kernel stores 15 characters
    inside = launch.inside.resolve()
    return [
        int(entry.name)
        for entry in launch.process_table.glob("[0-9]*")
        if _matches(entry, program=program, inside=inside, uid=launch.account.uid)
    ]


def _matches(entry: Path, *, program: str, inside: Path, uid: int) -> bool:
    try:
        return (
            entry.stat().st_uid == uid
            and (entry / "comm").read_text().strip() == program
            and (entry / "cwd").readlink() == inside
        )
    except OSError:  # it has just ended, or belongs to another user
        return False


def _gone(launch: Launch, patience: float) -> bool:
    deadline = time.monotonic() + patience
    while survivors(launch):
        if time.monotonic() > deadline:
            return False
        time.sleep(_POLL_SECONDS)
    return True
