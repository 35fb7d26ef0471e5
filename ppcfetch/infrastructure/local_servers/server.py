"""The base class for PostgreSQL and Valkey as `ppcfetch up` runs them: as child processes."""

import contextlib
import errno
import os
import re
import shutil
import subprocess
import time
from abc import ABC, abstractmethod
from pathlib import Path
from typing import ClassVar, Self

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.infrastructure.local_servers.process import (
    LaunchSpec,
    reap_leftovers,
    spawn,
    stop_process,
)

PROGRAM_FILE = "program"
"""The name of the file, in a server's folder, that holds the path of the executable last used."""
_POLL_SECONDS = 0.02
_STARTUP_SECONDS = 120.0  # after a crash, a server first replays its log
_MAX_REASON_LENGTH = 300
# PostgreSQL's fatal errors, except "the database system is starting up" and the like, with which it
# merely turns a client away.
_FATAL_ERROR = re.compile("(FATAL|PANIC):  (?!the database system is )")


class EmbeddedServer(ABC):
    """A server with one data folder and a private Unix socket, which exits with this process.

    Start it from a thread that lives as long as the server should (see `start_child`). If the
    server dies, ``start`` brings it back with the same data and address. ``start`` raises
    ConfigurationError if the server cannot run, and the message says what to do.
    """

    name: ClassVar[str]

    def __init__(self, folder: Path) -> None:
        self.folder = folder.resolve()
        self._locks: dict[Path, int] = {}
        self._process: subprocess.Popen[bytes] | None = None
        self._launch: LaunchSpec | None = None
        self._socket_dir: Path | None = None
        self._password = ""
        self._log_offset = 0
        self.loss: str | None = None
        """A message for the user if the last start had to discard data; otherwise None."""

    def start(self) -> None:
        """Start the server unless it is running, and wait until it answers."""
        if self.alive():
            return
        self.loss = None
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(self.stop)
            try:
                self._launch = self._prepare()
                reap_leftovers(self._launch)
                self._run(self._launch)
                files.write(self.folder / PROGRAM_FILE, self._launch.command[0])
            except OSError as exc:
                advice = "check its owner and mode, or choose another PPCFETCH_DATA_DIR"
                if exc.errno in {errno.ENOSPC, errno.EDQUOT}:
                    advice = files.DISK_FULL_ADVICE
                raise ConfigurationError(
                    f"{self.name} cannot use {exc.filename or self.folder}: {exc.strerror}; "
                    f"{advice}"
                ) from exc
            cleanup.pop_all()

    def stop(self) -> None:
        """Stop the server if it is running, and unlock its folder."""
        if self._process is not None and self._launch is not None:
            stop_process(self._process, self._launch)
            reap_leftovers(self._launch)
        self._process = None
        # Unless we hold the folder's lock, the socket may belong to another process.
        if self._locks and self._socket_dir is not None:
            files.remove_socket_folder(self._socket_dir)
        for lock in self._locks.values():
            os.close(lock)
        self._locks.clear()

    def destroy(self) -> None:
        """Stop the server and delete all its data."""
        self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def alive(self) -> bool:
        """Return whether the process exists, even if it is suspended or still starting."""
        return self._process is not None and self._process.poll() is None

    def answers(self) -> bool:
        """Return whether the server answers requests now."""
        return self._process is not None and self.alive() and self._is_ready(self._process.pid)

    @property
    def pid(self) -> int:
        """The server's process ID, also after it has died."""
        if self._process is None:
            raise ConfigurationError(f"{self.name} in {self.folder} has not been started")
        return self._process.pid

    @property
    def program(self) -> Path:
        """The server's executable."""
        if self._launch is None:
            raise ConfigurationError(f"{self.name} in {self.folder} has not been started")
        return Path(self._launch.command[0])

    @property
    def url(self) -> str:
        """The connection URL, including the password. It stays the same after a restart."""
        if self._socket_dir is None:
            raise ConfigurationError(f"{self.name} in {self.folder} has not been started")
        return self._build_url(self._socket_dir)

    @property
    def log(self) -> Path:
        """The file with the server's messages."""
        return self.folder / "server.log"

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_exc_info: object) -> None:
        self.stop()

    @abstractmethod
    def _prepare(self) -> LaunchSpec:
        """Prepare the folder and return what to run."""

    @abstractmethod
    def _is_ready(self, pid: int) -> bool:
        """Return whether the server with this process ID answers requests now."""

    @abstractmethod
    def _build_url(self, socket_dir: Path) -> str:
        """Return the connection URL."""

    def _lock_folder(self, folder: Path) -> None:
        if folder not in self._locks:
            self._locks[folder] = files.lock(folder)

    def _open_log(self) -> int:
        """Open the log for a new process, and remember where that process's messages begin."""
        log = files.open_log(self.log)
        self._log_offset = os.fstat(log).st_size
        return log

    def _run(self, launch: LaunchSpec) -> None:
        """Spawn the server and wait until it is ready."""
        log = self._open_log()
        try:
            self._process = spawn(launch, log=log)
        finally:
            os.close(log)
        deadline = time.monotonic() + _STARTUP_SECONDS
        while not self._is_ready(self._process.pid):
            with contextlib.suppress(subprocess.TimeoutExpired):
                # `wait` times out while the server is alive, and returns only if it has exited.
                self._process.wait(_POLL_SECONDS)
                raise ConfigurationError(f"{self.name} did not start: {self._failure_reason()}")
            if time.monotonic() > deadline:
                raise ConfigurationError(
                    f"{self.name} is not ready after {_STARTUP_SECONDS:.0f} s: see {self.log}"
                )

    def _failure_reason(self) -> str:
        """Explain a failed start: a full disk, or its last fatal error, or its last message."""
        if full_disk := files.describe_full_disk(self.folder):
            return full_disk
        messages = self.log.read_bytes()[self._log_offset :].decode(errors="replace")
        lines = messages.strip().splitlines()
        fatal_lines = [line for line in lines if _FATAL_ERROR.search(line)]
        candidates = fatal_lines or lines or ["no message"]
        return f"{candidates[-1][:_MAX_REASON_LENGTH]} (see {self.log})"
