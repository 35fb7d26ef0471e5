"""Open the file arguments of commands: regular files, pipes, devices, symlinks or `-`."""

import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import IO

import click

from ppcfetch.errors import PpcFetchError

STDIO_PATH = Path("-")
"""The path that means standard input or standard output."""
FILE = click.Path(path_type=Path, dir_okay=False, allow_dash=True)


def refuse_dash(
    _context: click.Context, _option: click.Parameter, path: Path | None
) -> Path | None:
    """Reject `-` as a path. Use as the Click callback of options that need a real path."""
    if path == STDIO_PATH:
        raise click.BadParameter("- means standard output, which cannot be used here")
    return path


def is_standard_output(path: Path) -> bool:
    """Return whether the path refers to standard output, as `-` and `/dev/stdout` do."""
    try:
        return path == STDIO_PATH or os.path.samestat(path.stat(), os.fstat(sys.stdout.fileno()))
    except (OSError, AttributeError):  # no such file, or no standard output
        return False


def holds_data(path: Path) -> bool:
    """Return whether `new_file` would replace something: a regular file that is not empty."""
    return not is_standard_output(path) and path.is_file() and path.stat().st_size > 0


@contextmanager
def open_input(path: Path) -> Iterator[IO[bytes]]:
    """Open a file for binary reading; `-` is standard input."""
    if path != STDIO_PATH:
        with path.open("rb") as file:
            yield file
    elif sys.stdin:
        yield sys.stdin.buffer
    else:
        raise PpcFetchError("standard input is closed")


@contextmanager
def new_file(
    path: Path, *, before_replacing: Callable[[], None] = lambda: None
) -> Iterator[IO[bytes]]:
    """Open a file for binary writing. Raises: PpcFetchError if it is a terminal.

    A regular file, or the target of a symlink, is replaced atomically, and only its owner can read
    it. `before_replacing` runs once the new content is on disk. Pipes and devices are written to
    directly.
    """
    with ExitStack() as stack:
        if is_standard_output(path):
            if not sys.stdout:
                raise PpcFetchError("standard output is closed")
            file: IO[bytes] = sys.stdout.buffer
        elif path.exists() and not path.is_file():
            file = stack.enter_context(path.open("wb"))
        else:
            target = Path(os.path.realpath(path))
            file = stack.enter_context(_atomic_write(target, before_replacing))
        if file.isatty():
            raise PpcFetchError("this is a terminal: name a file, or add a pipe")
        yield file
        file.flush()


class CountingWriter:
    """A file wrapper that counts the bytes written, since a pipe has no size to query."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self.size = 0

    def write(self, data: bytes) -> int:
        """Write the data and add its length to `size`."""
        self.size += len(data)
        return self._file.write(data)


@contextmanager
def _atomic_write(path: Path, before_replacing: Callable[[], None]) -> Iterator[IO[bytes]]:
    """Yield a temporary file that replaces `path` on success and is deleted on failure."""
    with ExitStack() as stack:
        if threading.current_thread() is threading.main_thread():
            # Turn SIGTERM into SystemExit, so that the unfinished file is deleted.
            previous = signal.signal(signal.SIGTERM, lambda signum, _frame: sys.exit(128 + signum))
            stack.callback(signal.signal, signal.SIGTERM, previous)
        file = stack.enter_context(
            NamedTemporaryFile(
                dir=path.parent, prefix=f"{path.name}.", suffix=".part", delete=False
            )
        )
        stack.callback(Path(file.name).unlink, missing_ok=True)
        yield file
        file.flush()
        os.fsync(file.fileno())
        before_replacing()
        Path(file.name).replace(path)
