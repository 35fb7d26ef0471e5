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

    The worker also holds a shared lock on the file, which ends with the process. The file stays
    empty where locks do not work, so that a missing lock is not taken for a death.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._has_warned = False
        self._descriptor: int | None = None

    def touch(self) -> None:
        """Touch the file, or warn once: a full disk must not end a worker."""
        try:
            try:
                self._path.touch()
            except FileNotFoundError:
                self._path.parent.mkdir(parents=True, exist_ok=True)
                self._path.touch()
        except OSError as error:
            if not self._has_warned:
                advice = "`worker --check` will fail; set PPCFETCH_DATA_DIR or --alive-file"
                structlog.get_logger().warning("alive_file.failed", error=str(error), advice=advice)
            self._has_warned = True
        else:
            self._has_warned = False
            with suppress(OSError):
                self._lock()

    def _lock(self) -> None:
        """Lock the file, also a new one that has replaced a deleted one."""
        if self._descriptor is not None and not os.fstat(self._descriptor).st_nlink:
            os.close(self._descriptor)
            self._descriptor = None
        if self._descriptor is None:
            with self._path.open("r+b", buffering=0) as file:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
                self._descriptor = os.dup(file.fileno())
                if not file.read(1):  # `--alive-file` may name somebody's file.
                    file.write(b"locked while the worker runs\n")


def report_problems(finished: Signal, problem: Callable[[], str], alive_file: Path) -> None:
    """Keep the result of `problem()` in `<alive_file>.problem` until `finished` is set.

    An empty result removes the file. This runs in its own thread, and never waits for a server.
    """
    file = Path(f"{alive_file}.problem")
    with suppress(OSError):
        file.unlink()
    previous = ""
    while not finished.wait(POLL_SECONDS):
        current = problem()
        if current and not previous:
            structlog.get_logger().error("worker.unhealthy", problem=current)
        with suppress(OSError):  # a full disk must not end a worker
            if current and current != previous:
                file.write_text(current, encoding="utf-8")
            elif previous and not current:
                file.unlink()
        previous = current
