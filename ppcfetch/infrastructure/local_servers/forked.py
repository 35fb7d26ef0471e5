"""Run a Python module in a fork of this process, sharing the memory of already imported code.

`supervisor` uses this on Linux only: on macOS, system libraries are not fork-safe.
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

from ppcfetch.infrastructure.local_servers.launcher import end_with_parent

_POLL_SECONDS = 0.02
_ARGV_BOUNDS = slice(45, 47)
"""The fields of /proc/self/stat, counted after the name, with argv's start and end addresses."""


class Forked:
    """A forked child that runs `python -m module arguments`, with an interface like `Popen`.

    Other threads of this process must not hold a lock that the module needs.
    """

    def __init__(
        self, arguments: Sequence[str], *, log: IO[bytes], settings: Mapping[str, str]
    ) -> None:
        """Fork and run the module `arguments[0]`, adding `settings` to its environment.

        Only the parent returns. Raises: OSError.
        """
        self._exit_code: int | None = None
        parent_pid = os.getpid()
        sys.stdout.flush()
        sys.stderr.flush()
        gc.freeze()  # A collection writes to every object, which would copy it into each process.
        # Block signals until the child has reset our handlers, which would swallow them.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        try:
            # Python warns about forking a process that has threads.
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                self.pid = os.fork()
        except OSError:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            raise
        if self.pid:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            return
        # Only the child gets here. It must exit rather than return into the parent's code.
        code = 1
        try:
            _detach(parent_pid, log)
            os.environ.update(settings)
            code = _run_module(arguments)
        except BaseException:  # noqa: BLE001 - printed, as the interpreter does
            traceback.print_exc()
        finally:
            _exit(code)

    def poll(self) -> int | None:
        """Return the exit code, negative for a signal, or None while it runs."""
        if self._exit_code is None:
            exited_pid, status = os.waitpid(self.pid, os.WNOHANG)
            self._exit_code = os.waitstatus_to_exitcode(status) if exited_pid else None
        return self._exit_code

    def wait(self, timeout: float = float("inf")) -> int:
        """Return the exit code. Raises: subprocess.TimeoutExpired."""
        deadline = time.monotonic() + timeout
        while (code := self.poll()) is None:
            if time.monotonic() >= deadline:
                raise subprocess.TimeoutExpired(f"process {self.pid}", timeout)
            time.sleep(_POLL_SECONDS)
        return code

    def send_signal(self, number: int) -> None:
        """Send a signal, unless the child has exited."""
        if self.poll() is None:
            os.kill(self.pid, number)


def _detach(parent_pid: int, log: IO[bytes]) -> None:
    """Give up the parent's terminal, files, locks and handlers."""
    atexit._clear()  # noqa: SLF001 - as multiprocessing does
    os.setsid()
    os.umask(0o077)
    devnull = os.open(os.devnull, os.O_RDWR)
    os.dup2(devnull, 0)
    os.dup2(log.fileno(), 1)
    os.dup2(log.fileno(), 2)
    # Point inherited descriptors at /dev/null. If they were closed, a new connection could reuse a
    # number that an inherited file object still writes to.
    for number in {int(fd.name) for fd in Path("/proc/self/fd").iterdir()} - {0, 1, 2, devnull}:
        os.dup2(devnull, number, inheritable=False)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_DFL)
    end_with_parent(parent_pid, signal.SIGTERM)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])


def _run_module(arguments: Sequence[str]) -> int:
    """Run a module as `python -m` does, and return its exit code."""
    with suppress(OSError):
        _set_process_title(" ".join(arguments))
    sys.argv = list(arguments)
    try:
        runpy.run_module(arguments[0], run_name="__main__", alter_sys=True)
    except SystemExit as exited:
        if exited.code is None or isinstance(exited.code, int):
            return exited.code or 0
        sys.stderr.write(f"{exited.code}\n")
        return 1
    return 0


def _exit(code: int) -> None:
    """Run exit handlers and exit without unwinding: the callers' clean-up is for the parent."""
    try:
        atexit._run_exitfuncs()  # noqa: SLF001 - as multiprocessing does
        sys.stdout.flush()
        sys.stderr.flush()
    finally:
        os._exit(code)


def _set_process_title(title: str) -> None:
    """Overwrite argv, which `ps` shows, with as much of `title` as fits. Python keeps a copy."""
    fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
    start, end = map(int, fields[_ARGV_BOUNDS])
    if size := end - start:
        ctypes.memmove(start, os.fsencode(title)[: size - 1].ljust(size, b"\0"), size)
