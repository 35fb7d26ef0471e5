"""The files that commands read and write, which may also be pipes, devices, links or `-`."""

import os
import signal
import sys
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import IO

import click

from ppcfetch.errors import PpcFetchError

STANDARD = Path("-")
"""Standard input or output."""
FILE = click.Path(path_type=Path, dir_okay=False, allow_dash=True)


def refuse_dash(
    _context: click.Context, _option: click.Parameter, path: Path | None
) -> Path | None:
    """Check an option whose path cannot stand for standard output."""
    if path == STANDARD:
        raise click.BadParameter("- means standard output, which cannot be used here")
    return path


def is_standard_output(path: Path) -> bool:
    """Return whether writing there is printing, as with `-` and `/dev/stdout`."""
    try:
        return path == STANDARD or os.path.samestat(path.stat(), os.fstat(sys.stdout.fileno()))
    except (OSError, AttributeError):  # no such file, or no standard output
        return False


@contextmanager
def source(path: Path) -> Iterator[IO[bytes]]:
    """Open a file to read; `-` is standard input."""
    if path != STANDARD:
        with path.open("rb") as file:
            yield file
    elif sys.stdin:
        yield sys.stdin.buffer
    else:
        raise PpcFetchError("standard input is closed")


@contextmanager
def new_file(path: Path) -> Iterator[IO[bytes]]:
    """Open a file to write binary data. Raises: PpcFetchError if that would go to a terminal.

    A regular file, also behind a link, is written completely or not at all, and only its owner can
    read it. Anything else stays what it is and gets the bytes as they come.
    """
    with ExitStack() as stack:
        if is_standard_output(path):
            if not sys.stdout:
                raise PpcFetchError("standard output is closed")
            file: IO[bytes] = sys.stdout.buffer
        elif path.exists() and not path.is_file():
            file = stack.enter_context(path.open("wb"))
        else:
            file = stack.enter_context(_replacing(Path(os.path.realpath(path))))
        if file.isatty():
            raise PpcFetchError("this is a terminal: name a file, or add a pipe")
        yield file
        file.flush()


class Counted:
    """A file that knows how much was written to it, which a pipe cannot tell."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self.size = 0

    def write(self, data: bytes) -> int:
        """Write all of the data."""
        self.size += len(data)
        return self._file.write(data)


@contextmanager
def _replacing(path: Path) -> Iterator[IO[bytes]]:
    with ExitStack() as stack:
        if threading.current_thread() is threading.main_thread():
            # A plain kill would leave the unfinished file behind.
            before = signal.signal(signal.SIGTERM, lambda number, _frame: sys.exit(128 + number))
            stack.callback(signal.signal, signal.SIGTERM, before)
        file = stack.enter_context(
            NamedTemporaryFile(
                dir=path.parent, prefix=f"{path.name}.", suffix=".part", delete=False
            )
        )
        stack.callback(Path(file.name).unlink, missing_ok=True)
        yield file
        file.flush()
        os.fsync(file.fileno())
        Path(file.name).replace(path)
