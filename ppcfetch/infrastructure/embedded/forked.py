"""Run a Python module in a fork of this process, so that both share the code imported before.

Only for Linux: on macOS, system libraries are not safe in a fork.
"""

import atexit
import ctypes
import gc
import os
import runpy
import signal
import subprocess
import sys
import time
import traceback
import warnings
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO

from ppcfetch.infrastructure.embedded.launcher import end_with_parent

_POLL_SECONDS = 0.02
_ARGUMENTS = slice(45, 47)
"""Of the fields after the name in /proc/self/stat: where the command line starts and ends."""


class Forked:
    """Like `start_child` for `python -m module arguments`, with the methods of its result.

    Other threads of this process must not hold a lock that the module needs.
    """

    def __init__(
        self, arguments: Sequence[str], *, log: IO[bytes], settings: Mapping[str, str]
    ) -> None:
        """Start the module, which is the first of the arguments. Raises: OSError."""
        self._code: int | None = None
        parent = os.getpid()
        sys.stdout.flush()
        sys.stderr.flush()
        gc.freeze()  # A collection writes to every object, which would copy it into each process.
        # Until the fork has dropped our handlers, they would swallow a signal that it is sent.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        try:
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # threads
                self.pid = os.fork()
        except OSError:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            raise
        if self.pid:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            return
        code = 1
        try:
            _detach(parent, log)
            os.environ.update(settings)
            code = _run(arguments)
        except BaseException:  # noqa: BLE001 - printed, as the interpreter does
            traceback.print_exc()
        finally:
            _exit(code)

    def poll(self) -> int | None:
        """Return the exit code, negative for a signal, or None while it runs."""
        if self._code is None:
            ended, status = os.waitpid(self.pid, os.WNOHANG)
            self._code = os.waitstatus_to_exitcode(status) if ended else None
        return self._code

    def wait(self, timeout: float = float("inf")) -> int:
        """Return the exit code. Raises: subprocess.TimeoutExpired."""
        deadline = time.monotonic() + timeout
        while (code := self.poll()) is None:
            if time.monotonic() >= deadline:
                raise subprocess.TimeoutExpired(f"process {self.pid}", timeout)
            time.sleep(_POLL_SECONDS)
        return code

    def send_signal(self, number: int) -> None:
        """Send a signal, unless it has ended."""
        if self.poll() is None:
            os.kill(self.pid, number)


def _detach(parent: int, log: IO[bytes]) -> None:
    """Give up the parent's terminal, files, locks and handlers."""
    atexit._clear()  # noqa: SLF001 - as multiprocessing does
    os.setsid()
    os.umask(0o077)
    nothing = os.open(os.devnull, os.O_RDWR)
    os.dup2(nothing, 0)
    os.dup2(log.fileno(), 1)
    os.dup2(log.fileno(), 2)
    # The numbers stay taken, or a file object of the parent could write to a new connection.
    for number in {int(one.name) for one in Path("/proc/self/fd").iterdir()} - {0, 1, 2, nothing}:
        os.dup2(nothing, number, inheritable=False)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_DFL)
    end_with_parent(parent, signal.SIGTERM)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])


def _run(arguments: Sequence[str]) -> int:
    """Run a module as `python -m` does, and return its exit code."""
    with suppress(OSError):
        _show_in_process_list(" ".join(arguments))
    sys.argv = list(arguments)
    try:
        runpy.run_module(arguments[0], run_name="__main__", alter_sys=True)
    except SystemExit as end:
        if end.code is None or isinstance(end.code, int):
            return end.code or 0
        sys.stderr.write(f"{end.code}\n")
        return 1
    return 0


def _exit(code: int) -> None:
    """End as the interpreter does, but never return: the callers' clean-up is the parent's."""
    try:
        atexit._run_exitfuncs()  # noqa: SLF001 - as multiprocessing does
        sys.stdout.flush()
        sys.stderr.flush()
    finally:
        os._exit(code)


def _show_in_process_list(title: str) -> None:
    """Overwrite the parent's command line, as far as it has room; Python keeps a copy."""
    fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
    start, end = map(int, fields[_ARGUMENTS])
    if room := end - start:
        ctypes.memmove(start, os.fsencode(title)[: room - 1].ljust(room, b"\0"), room)
