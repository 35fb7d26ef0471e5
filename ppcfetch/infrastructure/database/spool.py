"""Buffer a download in a temporary file, so that a slow client does not hold up its producer."""

import os
from collections.abc import Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from tempfile import TemporaryFile, gettempdir
from threading import Condition
from typing import IO

from ppcfetch.errors import Unavailable

MAX_READ_BYTES = 1_048_576


def spooled(parts: Generator[bytes]) -> Generator[bytes]:
    """Yield the bytes of `parts`, which runs in a thread and never waits for the reader.

    An error in `parts` is raised after the bytes that preceded it. Closing this generator also
    closes `parts`.
    Raises: Unavailable if the temporary file cannot be written.
    """
    with TemporaryFile() as file, ThreadPoolExecutor(1, "spool") as pool:
        spool = _Spool(file)
        producer = pool.submit(spool.write, parts)
        try:
            yield from spool.read()
        finally:
            spool.is_abandoned = True
        producer.result()


class _Spool:
    """A file that one thread appends to while another thread reads it."""

    def __init__(self, file: IO[bytes]) -> None:
        self.is_abandoned = False
        self._file = file
        self._size = 0
        self._is_complete = False
        self._changed = Condition()

    def write(self, parts: Generator[bytes]) -> None:
        try:
            with closing(parts):
                for part in parts:
                    if self.is_abandoned:
                        return
                    self._append(part)
        finally:
            with self._changed:
                self._is_complete = True
                self._changed.notify()

    def read(self) -> Iterator[bytes]:
        offset = 0
        while True:
            with self._changed:
                while self._size == offset and not self._is_complete:
                    self._changed.wait()
                size = min(self._size - offset, MAX_READ_BYTES)
            if not size:
                return
            yield os.pread(self._file.fileno(), size, offset)
            offset += size

    def _append(self, part: bytes) -> None:
        try:
            self._file.write(part)
            self._file.flush()
        except OSError as error:
            raise Unavailable(f"{gettempdir()} cannot be written: {error.strerror}") from error
        with self._changed:
            self._size += len(part)
            self._changed.notify()
