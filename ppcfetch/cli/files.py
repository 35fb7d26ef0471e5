"""Open the file arguments of commands: regular files, pipes, devices, symlinks or `-`."""

import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import IO

import click

from ppcfetch.cli.volumes import require_lasting_folder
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
    except OSError, AttributeError:  # no such file, or no standard output
        return False


def is_stream(path: Path) -> bool:
    """Return whether the path is standard output, a pipe or a device, which store nothing."""
    return is_standard_output(path) or (path.exists() and not path.is_file())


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
def new_file(path: Path) -> Iterator[IO[bytes]]:
    """Open a file for binary writing. Raises: PpcFetchError if it is a terminal, or would vanish.

    A regular file, or the target of a symlink, is replaced as in `atomic_write`. Pipes and devices
    are written to directly.
    """
    with ExitStack() as stack:
        if is_standard_output(path):
            if not sys.stdout:
                raise PpcFetchError("standard output is closed")
            file: IO[bytes] = sys.stdout.buffer
        elif is_stream(path):
            file = stack.enter_context(path.open("wb"))
        else:
            target = Path(os.path.realpath(path))
            file = stack.enter_context(atomic_write(target, prefix=f"{target.name}."))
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
def atomic_write(
    path: Path, *, prefix: str, before_replacing: Callable[[], None] = lambda: None
) -> Iterator[IO[bytes]]:
    """Yield a temporary file that replaces `path` on success and is deleted on failure.

    The temporary file's name begins with `prefix`, and only its owner can read it.
    `before_replacing` runs once the new content is on disk.
    Raises: PpcFetchError if the file would vanish with its container.
    """
    require_lasting_folder(path.parent)
    with ExitStack() as stack:
        stack.enter_context(_exit_on_signals())
        file = stack.enter_context(
            NamedTemporaryFile(dir=path.parent, prefix=prefix, suffix=".part", delete=False)
        )
        stack.callback(Path(file.name).unlink, missing_ok=True)
        yield file
        file.flush()
        os.fsync(file.fileno())
        before_replacing()
        Path(file.name).replace(path)
    # Make the new name survive a power cut. Some file systems cannot sync a folder.
    with suppress(OSError), open_folder(path.parent) as folder:
        os.fsync(folder)


@contextmanager
def open_folder(path: Path) -> Iterator[int]:
    """Yield a descriptor with which a folder can be locked or synced."""
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def _exit_on_signals() -> Iterator[None]:
    """Turn SIGTERM and SIGHUP into SystemExit, so that an unfinished file is deleted."""
    with ExitStack() as stack:
        if threading.current_thread() is threading.main_thread():
            for number in (signal.SIGTERM, signal.SIGHUP):
                if signal.getsignal(number) is signal.SIG_IGN:  # as under `nohup`
                    continue
                previous = signal.signal(number, lambda signum, _frame: sys.exit(128 + signum))
                stack.callback(signal.signal, number, previous)
        yield
