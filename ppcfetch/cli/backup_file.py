"""Write the file of `ppcfetch backup` without destroying another backup.

Only an intact backup of the same database is replaced. Any other backup is renamed, because it may
be the last copy of a lost site. Databases are told apart by their *epoch*, a random ID that each
installation, each restore and each `db go-live` chooses anew.

Backups into one folder lock it, wait up to ten minutes for each other, and delete what killed
backups have left.

`deploy/compose` applies the same rules in shell, because its containers cannot see the folder.
"""

import fcntl
import gzip
import os
import shutil
import time
import zlib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import IO, cast

import click

from ppcfetch.cli.files import (
    CountingWriter,
    atomic_write,
    holds_data,
    is_stream,
    new_file,
    open_folder,
)
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database.backup import (
    BLOCK_BYTES,
    HEADER_START,
    Backup,
    back_up,
    epoch_in_header,
)

UNFINISHED_PREFIX = "unfinished-ppcfetch-backup."
_ABANDONED_SECONDS = 3600
_MAX_WAIT_SECONDS = 600
_GZIP_START = b"\x1f\x8b"
_NO_BACKUP = "this file is not a backup of ppcfetch, and stays as it is: choose another name"


def write_backup(url: str, path: Path, *, min_free_bytes: int = 0) -> tuple[Backup, int]:
    """Write a backup to a file or a stream; return its metadata and its size in bytes.

    A backup to a file is abandoned as soon as it would leave less than `min_free_bytes` free.
    Raises: OSError, PpcFetchError.
    """
    if is_stream(path):
        with new_file(path) as out:
            return _write_to(url, out)
    target = Path(os.path.realpath(path))
    with _lock_folder(target.parent):
        _delete_unfinished(target.parent)
        older = OlderBackup(target)
        new_epoch: str | None = None  # It is known only once the backup has been written.

        def keep_older() -> None:
            older.keep_unless_same_database(new_epoch)

        with atomic_write(target, prefix=UNFINISHED_PREFIX, before_replacing=keep_older) as out:
            guarded = _FreeSpaceGuard(out, target.parent, min_free_bytes)
            summary, size = _write_to(url, guarded)
            new_epoch = summary.epoch
    if older.kept_as:
        click.echo(
            f"The older file is kept as {older.kept_as}, because it is from before release 0.17.0,"
            " a restore or a failover, or is of another database, or damaged. Delete it when you no"
            " longer need it.",
            err=True,
        )
    return summary, size


def _write_to(url: str, out: IO[bytes] | _FreeSpaceGuard) -> tuple[Backup, int]:
    # The wrappers are not whole files, but `back_up` only calls `write`.
    writer = CountingWriter(cast("IO[bytes]", out))
    return back_up(url, cast("IO[bytes]", writer)), writer.size


class _FreeSpaceGuard:
    """A file wrapper that refuses to fill the disk, because the database may need the space."""

    def __init__(self, file: IO[bytes], folder: Path, min_free_bytes: int) -> None:
        self._file = file
        self._folder = folder
        self._min_free_bytes = min_free_bytes

    def write(self, data: bytes) -> int:
        # The compressor holds most rows back, so most calls have nothing to write.
        if data and self._min_free_bytes:
            free_bytes = shutil.disk_usage(self._folder).free - len(data)
            if free_bytes < self._min_free_bytes:
                raise PpcFetchError(
                    f"the backup would leave less than {self._min_free_bytes / 2**20:,.0f} MiB of"
                    " the disk free"
                )
        return self._file.write(data)


@contextmanager
def _lock_folder(folder: Path) -> Iterator[None]:
    """Let backups into one folder take turns, but never let the lock prevent a backup."""
    with ExitStack() as stack:
        # A network drive may have no locks for folders, and a drop folder cannot be opened.
        with suppress(OSError):
            _wait_for_lock(stack.enter_context(open_folder(folder)), folder)
        yield


def _wait_for_lock(descriptor: int, folder: Path) -> None:
    """Lock the folder, or return without the lock after `_MAX_WAIT_SECONDS`.

    The lock's holder may hang, or be the script that has started us.
    """
    for seconds_waited in range(_MAX_WAIT_SECONDS):
        with suppress(BlockingIOError):
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return
        if seconds_waited == 0:
            click.echo(f"Waiting for another backup into {folder} to end.", err=True)
        time.sleep(1)


def _delete_unfinished(folder: Path) -> None:
    """Delete old unfinished backups. Another machine may still be writing a recent one."""
    for unfinished in folder.glob(f"{UNFINISHED_PREFIX}*"):
        # In a shared folder, the file may be another user's, or have been finished meanwhile.
        with suppress(PermissionError, FileNotFoundError):
            if time.time() - unfinished.stat().st_mtime > _ABANDONED_SECONDS:
                unfinished.unlink()


class OlderBackup:
    """The file, if any, that has the name of a new backup."""

    def __init__(self, path: Path) -> None:
        """Read the file. Raises: OSError; PpcFetchError if it has content but is no backup."""
        self._path = path
        self._epoch: str | None = None
        self._modified_ns: int | None = None
        self.kept_as: Path | None = None
        """The file's new name, if `keep_unless_same_database` has renamed it."""
        if holds_data(path):
            self._modified_ns = path.stat().st_mtime_ns
            with path.open("rb") as file:
                self._epoch = _read_epoch(file)

    def keep_unless_same_database(self, epoch: str | None) -> None:
        """Rename the file, unless it is an intact backup of the database with this epoch.

        For example, `day-3` becomes `day-3.kept-1`, or `day-3.kept-2` if that name is taken.
        """
        if not holds_data(self._path):
            return
        # On a network drive, another machine does not see our lock, and may have taken the name.
        is_unchanged = self._path.stat().st_mtime_ns == self._modified_ns
        if is_unchanged and epoch is not None and epoch == self._epoch:
            return
        names = (f"{self._path}.kept-{number}" for number in count(1))
        self.kept_as = self._path.rename(next(name for name in names if not os.path.lexists(name)))


def has_epoch(path: Path, epoch: str | None) -> bool:
    """Return whether a file begins as a backup of the database with this epoch."""
    try:
        with gzip.open(path) as lines:
            header = lines.readline(BLOCK_BYTES)
    except OSError, EOFError, zlib.error:
        return False
    return epoch is not None and epoch_in_header(header) == epoch


def is_intact(path: Path) -> bool:
    """Read a whole file, and return whether it is an undamaged backup that has an epoch."""
    try:
        with path.open("rb") as file:
            return _read_epoch(file) is not None
    except OSError, PpcFetchError:
        return False


def _read_epoch(file: IO[bytes]) -> str | None:
    """Return an intact backup's epoch, or None if the backup cannot be tied to a database.

    Raises: PpcFetchError if the file is certainly no backup.
    """
    start = file.read(len(HEADER_START))
    if start == HEADER_START:
        return None  # It is uncompressed, so no checksum shows that it is intact.
    if not start.startswith(_GZIP_START):
        raise PpcFetchError(_NO_BACKUP)
    file.seek(0)
    try:
        with gzip.GzipFile(fileobj=file) as lines:
            header = lines.readline(BLOCK_BYTES)
            while lines.read(BLOCK_BYTES):  # gzip compares its checksum at the end.
                pass
    except gzip.BadGzipFile, EOFError, zlib.error:
        return None  # It is damaged.
    if not header.startswith(HEADER_START):
        raise PpcFetchError(_NO_BACKUP)
    return epoch_in_header(header)  # None for a backup from before release 0.17.0.
