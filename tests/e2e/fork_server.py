"""Start our programs quickly, by forking a process that has imported everything.

Each has its own process group, so it can be signalled alone.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from threading import Lock

from tests.support.waiting import PATIENCE, wait_until


@dataclass(frozen=True)
class ForkedProcess:
    """A forked process, with the methods of `Popen` that tests use."""

    pid: int
    exit_file: Path

    def poll(self) -> int | None:
        """Return its exit code, None while it runs, or the negative number of a signal."""
        return int(self.exit_file.read_text()) if self.exit_file.exists() else None

    def wait(self, timeout: float = PATIENCE) -> int:
        """Wait for its end and return its exit code. Raise TimeoutExpired if it takes too long."""
        try:
            wait_until(self.exit_file.exists, describe=f"{self.pid} has ended", timeout=timeout)
        except AssertionError:
            raise subprocess.TimeoutExpired(str(self.exit_file), timeout) from None
        return int(self.exit_file.read_text())


class ForkServer:
    """The process that others are forked from; any thread can use it."""

    def __init__(self, program: subprocess.Popen[str]) -> None:
        self._program = program
        self._lock = Lock()

    def start(
        self, arguments: Sequence[str], *, environment: Mapping[str, str], folder: Path, log: Path
    ) -> ForkedProcess:
        """Run `ppcfetch` with these arguments; its output goes to the log."""
        exit_file = log.with_suffix(".exit")
        command = {
            "arguments": list(arguments),
            "environment": dict(environment),
            "folder": str(folder),
            "log": str(log),
            "exit": str(exit_file),
        }
        wires = self._program.stdin, self._program.stdout
        assert all(wires)
        with self._lock:
            print(json.dumps(command), file=wires[0], flush=True)
            answer = wires[1].readline() if wires[1] else ""
        assert answer, "the fork server has died"
        return ForkedProcess(int(answer), exit_file)


@contextmanager
def open_fork_server(source: Path = Path(__file__).parents[2]) -> Iterator[ForkServer]:
    """Start the fork server of a source tree; at the end, kill the processes that still run."""
    import_module("fixtures.emulator.companies")  # A mistake in a company's file fails here.
    with subprocess.Popen(
        [sys.executable, "-m", "tests.e2e.fork_server_program"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,  # so that it can still end its children when the tests are killed
        env={n: v for n, v in os.environ.items() if not n.startswith("PPCFETCH_")},
        cwd=source,
    ) as program:
        try:
            assert program.stdout
            assert program.stdout.readline() == "ready\n"
            yield ForkServer(program)
        finally:
            assert program.stdin
            program.stdin.close()
            program.wait(PATIENCE)
