"""Supervise the child processes of `ppcfetch up`, such as the website and the workers.

The supervisor restarts those that die, with exponential backoff, rotates their logs, and stops them
all at shutdown.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import IO

import structlog

from ppcfetch.errors import ConfigurationError, PpcFetchError
from ppcfetch.infrastructure.local_servers.folder import describe_full_disk
from ppcfetch.infrastructure.local_servers.forked import Forked
from ppcfetch.infrastructure.local_servers.process import start_child

POLL_SECONDS = 0.2
_OUTPUT_POLL_SECONDS = 0.05
MIN_BACKOFF_SECONDS = 0.5
MAX_BACKOFF_SECONDS = 30.0
STABLE_UPTIME_SECONDS = 60.0
"""A program that has run for this long counts as stable, which resets its backoff."""
MAX_LOG_BYTES = 20_000_000
LOG_CHECK_SECONDS = 60.0
EXIT_CONFIGURATION = 2


@dataclass(frozen=True, slots=True)
class Program:
    """A program to keep running. `settings` are extra environment variables."""

    name: str
    command: Sequence[str]
    settings: Mapping[str, str]
    log: Path
    may_fork: bool = False
    """Whether this `python -m …` command may run in a fork, to share our imported modules."""


@dataclass(slots=True)
class Child:
    """A program, its process, and when to restart it. Times are monotonic seconds."""

    program: Program
    process: subprocess.Popen[bytes] | Forked | None = None
    started_at: float = 0.0
    restart_delay: float = 0.0
    """The latest delay; 0 if the program has never died."""
    restart_at: float = 0.0
    """When to restart the program, while `process` is None."""
    log_checked_at: float = 0.0


class Supervisor:
    """Starts, restarts and stops programs. Use it from the main thread only.

    The kernel stops the programs when the thread that started them ends, so even a killed
    supervisor leaves none behind.
    """

    def __init__(self, *, grace_seconds: float, print_line: Callable[[str], None]) -> None:
        """Allow programs `grace_seconds` to stop, and report to the user with `print_line`."""
        self._print_line = print_line
        self.stopping = threading.Event()
        self._children: list[Child] = []
        self._grace_seconds = grace_seconds

    def start(self, program: Program) -> None:
        """Start a program and keep it running."""
        child = Child(program)
        self._children.append(child)
        self._start_child(child)

    def run_once(
        self, program: Program, *, is_shown: bool = True, notices: tuple[str, ...] = ()
    ) -> list[str]:
        """Run a program to completion and return its output lines; kill it on `stopping`.

        Lines are also printed as they arrive: all of them with `is_shown`, otherwise only lines
        that begin with one of the prefixes in `notices`.
        Raises: ConfigurationError for `EXIT_CONFIGURATION`; PpcFetchError for other failures.
        """
        lines: list[str] = []
        with _open_log(program) as log, program.log.open(encoding="utf-8", errors="replace") as out:
            out.seek(0, os.SEEK_END)
            process = _spawn(program, log)
            code = None
            while code is None:
                if self.stopping.wait(_OUTPUT_POLL_SECONDS):
                    process.send_signal(signal.SIGKILL)
                code = process.poll()
                for line in out.read().splitlines():
                    lines.append(line)
                    if is_shown or line.startswith(notices):
                        self._print_line(line)
        if code and not self.stopping.is_set():
            error_class = ConfigurationError if code == EXIT_CONFIGURATION else PpcFetchError
            if full_disk := describe_full_disk(program.log.parent):
                raise error_class(full_disk)
            message = f"the {program.name} failed (see {program.log})"
            if lines:
                message += f": {lines[-1]}"
            raise error_class(message)
        return lines

    def watch(self, on_poll: Callable[[], None]) -> None:
        """Restart programs that die, until `stopping` is set; call `on_poll` before each poll.

        Raises: ConfigurationError if a program reports at its first start that it cannot work.
        """
        while not self.stopping.wait(POLL_SECONDS):
            on_poll()
            self.poll()

    def poll(self) -> None:
        """Poll each program once, and restart those whose restart delay has passed."""
        for child in self._children:
            self._supervise(child)

    def stop(self) -> None:
        """Stop all programs, the last one started first, and kill those that take too long."""
        running = [(child, child.process) for child in reversed(self._children) if child.process]
        for _child, process in running:
            _send_signal(process, signal.SIGTERM)
        deadline = time.monotonic() + self._grace_seconds
        for child, process in running:
            try:
                process.wait(max(0.0, deadline - time.monotonic()))
            except subprocess.TimeoutExpired:
                structlog.get_logger().warning("program.killed", name=child.program.name)
                _send_signal(process, signal.SIGKILL)
                process.wait()
            child.process = None

    def _supervise(self, child: Child) -> None:
        if child.process is None:
            if time.monotonic() >= child.restart_at:
                self._restart(child)
            return
        code = child.process.poll()
        if code is None:
            _rotate_log_if_due(child)
        else:
            self._handle_exit(child, code)

    def _handle_exit(self, child: Child, code: int) -> None:
        uptime = time.monotonic() - child.started_at
        was_stable = uptime >= STABLE_UPTIME_SECONDS
        is_first_death = child.restart_delay == 0.0
        # A configuration error soon after the first start is fatal: restarting would not help.
        if code == EXIT_CONFIGURATION and is_first_death and not was_stable:
            message = f"{child.program.name} cannot start: see {child.program.log}"
            raise ConfigurationError(message)
        child.process = None
        _schedule_restart(child, reset_backoff=was_stable or is_first_death)
        structlog.get_logger().warning(
            "program.died", name=child.program.name, code=code, again_in_seconds=child.restart_delay
        )
        self._print_line(
            f"{child.program.name} ended with code {code}; restarting it in"
            f" {child.restart_delay:g} s (see {child.program.log})"
        )

    def _restart(self, child: Child) -> None:
        """Restart a program, or retry later: a full disk must not stop the other programs."""
        try:
            self._start_child(child)
        except OSError as error:
            _schedule_restart(child, reset_backoff=False)
            name = child.program.name
            structlog.get_logger().warning("program.not_started", name=name, error=str(error))
            self._print_line(
                f"{name} cannot be started ({error}); trying again in {child.restart_delay:g} s"
            )

    def _start_child(self, child: Child) -> None:
        program = child.program
        with _open_log(program) as log:
            child.process = _spawn(program, log)
        child.started_at = time.monotonic()
        structlog.get_logger().info("program.started", name=program.name, pid=child.process.pid)


def _open_log(program: Program) -> IO[bytes]:
    program.log.parent.mkdir(parents=True, exist_ok=True)
    _rotate_log(program.log)
    return open(program.log, "ab", opener=partial(os.open, mode=0o600))


def _spawn(program: Program, log: IO[bytes]) -> subprocess.Popen[bytes] | Forked:
    if program.may_fork and sys.platform == "linux":
        # `[2:]` skips `python -m`.
        return Forked(program.command[2:], log=log, settings=program.settings)
    environment = {**os.environ, **program.settings}
    return start_child(
        program.command, log=log, environment=environment, death_signal=signal.SIGTERM
    )


def _send_signal(process: subprocess.Popen[bytes] | Forked, number: signal.Signals) -> None:
    with contextlib.suppress(ProcessLookupError):
        process.send_signal(number)


def _schedule_restart(child: Child, *, reset_backoff: bool) -> None:
    """Schedule a restart after twice the previous delay, or the minimum with `reset_backoff`."""
    if reset_backoff:
        child.restart_delay = MIN_BACKOFF_SECONDS
    else:
        doubled = max(child.restart_delay * 2, MIN_BACKOFF_SECONDS)
        child.restart_delay = min(doubled, MAX_BACKOFF_SECONDS)
    child.restart_at = time.monotonic() + child.restart_delay


def _rotate_log_if_due(child: Child) -> None:
    """Periodically rotate a running program's log. Errors, such as a full disk, are only logged."""
    now = time.monotonic()
    if now - child.log_checked_at < LOG_CHECK_SECONDS:
        return
    child.log_checked_at = now
    try:
        _rotate_log(child.program.log)
    except OSError as error:
        structlog.get_logger().warning(
            "log.not_shortened", name=child.program.name, error=str(error)
        )


def _rotate_log(log: Path) -> None:
    """Move the contents of an oversized log to `<log>.1`.

    It is copied and emptied, not renamed, because the running program keeps the file open.
    """
    if log.exists() and log.stat().st_size > MAX_LOG_BYTES:
        shutil.copyfile(log, log.with_suffix(log.suffix + ".1"))
        os.truncate(log, 0)
