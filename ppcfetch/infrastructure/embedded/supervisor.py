"""Keep programs running: restart those that die, and stop all of them cleanly."""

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
from ppcfetch.infrastructure.embedded.forked import Forked
from ppcfetch.infrastructure.embedded.process import start_child

POLL_SECONDS = 0.2
_PROMPT_SECONDS = 0.05
FIRST_PAUSE_SECONDS = 0.5
MAX_PAUSE_SECONDS = 30.0
CALM_SECONDS = 60.0
MAX_LOG_BYTES = 20_000_000
LOG_LOOK_SECONDS = 60.0
EXIT_CONFIGURATION = 2


@dataclass(frozen=True, slots=True)
class Program:
    """A program to keep running. Its settings are added to our environment."""

    name: str
    command: Sequence[str]
    settings: Mapping[str, str]
    log: Path
    shares_code: bool = False
    """The command is `python -m …`, and may run in a fork that shares what we have imported."""


@dataclass(slots=True)
class Child:
    """A program, its process, and when to restart it. Times are monotonic seconds."""

    program: Program
    process: subprocess.Popen[bytes] | Forked | None = None
    started: float = 0.0
    pause: float = 0.0
    again: float = 0.0
    """When to start it again, while `process` is None."""
    log_looked_at: float = 0.0


class Supervisor:
    """The programs of one `ppcfetch up`. Use it from the main thread only.

    The kernel stops the programs when the thread that started them ends, so even a killed
    supervisor leaves none behind.
    """

    def __init__(self, *, grace_seconds: float, print_line: Callable[[str], None]) -> None:
        """Store how long programs may take to stop, and where to report those that died."""
        self._print_line = print_line
        self.stopping = threading.Event()
        self._children: list[Child] = []
        self._grace = grace_seconds

    def start(self, program: Program) -> None:
        """Start a program and keep it running."""
        child = Child(program)
        self._children.append(child)
        self._run(child)

    def run_once(
        self, program: Program, *, is_shown: bool = True, notices: tuple[str, ...] = ()
    ) -> list[str]:
        """Run a program to its end and return its output; kill it when `stopping` is set.

        With `is_shown`, each line is also printed as it is written. Otherwise only those are
        printed that begin with one of the `notices`.
        Raises: ConfigurationError or PpcFetchError if it fails, as its exit code says.
        """
        lines: list[str] = []
        with _open_log(program) as log, program.log.open(encoding="utf-8", errors="replace") as out:
            out.seek(0, os.SEEK_END)
            process, code = _start(program, log), None
            while code is None:
                if self.stopping.wait(_PROMPT_SECONDS):
                    process.send_signal(signal.SIGKILL)
                code = process.poll()
                for line in out.read().splitlines():
                    lines.append(line)
                    if is_shown or line.startswith(notices):
                        self._print_line(line)
        if code and not self.stopping.is_set():
            error = ConfigurationError if code == EXIT_CONFIGURATION else PpcFetchError
            raise error(": ".join([f"the {program.name} failed (see {program.log})", *lines[-1:]]))
        return lines

    def watch(self, also: Callable[[], None]) -> None:
        """Restart programs that die, until `stopping` is set; call `also` in each round.

        Raises: ConfigurationError if a program reports at its first start that it cannot work.
        """
        while not self.stopping.wait(POLL_SECONDS):
            also()
            self.look()

    def look(self) -> None:
        """Restart programs that have died, when they are due; `watch` repeats this."""
        for child in self._children:
            self._look_after(child)

    def stop(self) -> None:
        """Stop all programs, the last one started first, and kill those that take too long."""
        running = [c for c in reversed(self._children) if c.process is not None]
        for child in running:
            _signal(child, signal.SIGTERM)
        deadline = time.monotonic() + self._grace
        for child in running:
            if child.process is None:
                continue
            try:
                child.process.wait(max(0.0, deadline - time.monotonic()))
            except subprocess.TimeoutExpired:
                structlog.get_logger().warning("program.killed", name=child.program.name)
                _signal(child, signal.SIGKILL)
                child.process.wait()
            child.process = None

    def _look_after(self, child: Child) -> None:
        if child.process is None:
            if time.monotonic() >= child.again:
                self._run_again(child)
            return
        code = child.process.poll()
        if code is None:
            _look_at_log(child)
            return
        lived = time.monotonic() - child.started
        if code == EXIT_CONFIGURATION and child.pause == 0.0 and lived < CALM_SECONDS:
            message = f"{child.program.name} cannot start: see {child.program.log}"
            raise ConfigurationError(message)
        child.process = None
        _delay_restart(child, calm=lived >= CALM_SECONDS or child.pause == 0.0)
        structlog.get_logger().warning(
            "program.died", name=child.program.name, code=code, again_in_seconds=child.pause
        )
        self._print_line(
            f"{child.program.name} ended with code {code}; restarting it in"
            f" {child.pause:g} s (see {child.program.log})"
        )

    def _run_again(self, child: Child) -> None:
        """Start it, or try later: a full disk must not stop all other programs."""
        try:
            self._run(child)
        except OSError as short:
            _delay_restart(child, calm=False)
            name = child.program.name
            structlog.get_logger().warning("program.not_started", name=name, error=str(short))
            self._print_line(
                f"{name} cannot be started ({short}); trying again in {child.pause:g} s"
            )

    def _run(self, child: Child) -> None:
        program = child.program
        with _open_log(program) as log:
            child.process = _start(program, log)
        child.started = time.monotonic()
        structlog.get_logger().info("program.started", name=program.name, pid=child.process.pid)


def _open_log(program: Program) -> IO[bytes]:
    program.log.parent.mkdir(parents=True, exist_ok=True)
    _shorten(program.log)
    return open(program.log, "ab", opener=partial(os.open, mode=0o600))


def _start(program: Program, log: IO[bytes]) -> subprocess.Popen[bytes] | Forked:
    if program.shares_code and sys.platform == "linux":
        return Forked(program.command[2:], log=log, settings=program.settings)
    environment = {**os.environ, **program.settings}
    return start_child(
        program.command, log=log, environment=environment, death_signal=signal.SIGTERM
    )


def _signal(child: Child, number: signal.Signals) -> None:
    if child.process is not None:
        with contextlib.suppress(ProcessLookupError):
            child.process.send_signal(number)


def _delay_restart(child: Child, *, calm: bool) -> None:
    """Set when to restart a program: soon if it ran well, else after twice the last pause."""
    longer = min(max(child.pause * 2, FIRST_PAUSE_SECONDS), MAX_PAUSE_SECONDS)
    child.pause = FIRST_PAUSE_SECONDS if calm else longer
    child.again = time.monotonic() + child.pause


def _look_at_log(child: Child) -> None:
    """Shorten the log of a program that runs for months, unless the disk is full."""
    now = time.monotonic()
    if now - child.log_looked_at < LOG_LOOK_SECONDS:
        return
    child.log_looked_at = now
    try:
        _shorten(child.program.log)
    except OSError as full:
        structlog.get_logger().warning(
            "log.not_shortened", name=child.program.name, error=str(full)
        )


def _shorten(log: Path) -> None:
    """Move a large log to a second file.

    It is copied and emptied, not renamed, because the running program keeps the file open.
    """
    if log.exists() and log.stat().st_size > MAX_LOG_BYTES:
        shutil.copyfile(log, log.with_suffix(log.suffix + ".1"))
        os.truncate(log, 0)
