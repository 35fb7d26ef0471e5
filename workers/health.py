"""Write the files from which `ppcfetch worker --check` learns whether a worker is healthy."""

import fcntl
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import structlog

from workers.threads import Signal

POLL_SECONDS = 0.5


class AliveFile:
    """The file whose age shows that a worker's main loop runs.

    The worker also holds a shared lock on the file, which ends with the process. It writes a line
    only after locking, so an empty file tells the checker that a missing lock proves nothing.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._has_warned = False
        self._descriptor: int | None = None

    def touch(self) -> None:
        """Touch the file, or warn once: a full disk must not end a worker."""
        try:
            self._touch_or_create()
        except OSError as error:
            if not self._has_warned:
                advice = "`worker --check` will fail; set PPCFETCH_DATA_DIR or --alive-file"
                structlog.get_logger().warning("alive_file.failed", error=str(error), advice=advice)
            self._has_warned = True
        else:
            self._has_warned = False
            with suppress(OSError):
                self._lock()

    def _touch_or_create(self) -> None:
        try:
            self._path.touch()
        except FileNotFoundError:
            self._path.parent.mkdir(parents=True, exist_ok=True)
            self._path.touch()

    def _lock(self) -> None:
        """Lock the file. If the locked file was deleted, lock its replacement instead."""
        if self._descriptor is not None and os.fstat(self._descriptor).st_nlink == 0:
            os.close(self._descriptor)
            self._descriptor = None
        if self._descriptor is None:
            with self._path.open("r+b", buffering=0) as file:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
                self._descriptor = os.dup(file.fileno())  # Keeps the lock after `file` closes.
                if not file.read(1):  # Never overwrite: `--alive-file` may name any file.
                    file.write(b"locked while the worker runs\n")


def report_problems(finished: Signal, problem: Callable[[], str], alive_file: Path) -> None:
    """Keep the result of `problem()` in `<alive_file>.problem` until `finished` is set.

    An empty result removes the file. This runs in its own thread, and never waits for a server.
    """
    problem_file = Path(f"{alive_file}.problem")
    with suppress(OSError):
        problem_file.unlink()
    previous = ""
    while not finished.wait(POLL_SECONDS):
        current = problem()
        if current and not previous:
            structlog.get_logger().error("worker.unhealthy", problem=current)
        with suppress(OSError):  # A full disk must not end a worker.
            if current and current != previous:
                problem_file.write_text(current, encoding="utf-8")
            elif previous and not current:
                problem_file.unlink()
        previous = current
