"""Decide what happens to a file that has the name of a new backup, for `ppcfetch backup`.

Only an intact backup of the same database is replaced. Any other backup is renamed, because it may
be the last copy of a lost site. Databases are told apart by their *epoch*, a random ID that each
installation and each restore chooses anew.

`deploy/compose` applies the same rule in shell, because its containers cannot see the file.
"""

import gzip
import os
import zlib
from itertools import count
from pathlib import Path
from typing import IO

from ppcfetch.cli.files import holds_data
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database.backup import BLOCK_BYTES, HEADER_START, epoch_in_header

_GZIP_START = b"\x1f\x8b"
_NO_BACKUP = "this file is not a backup of ppcfetch, and stays as it is: choose another name"


class OlderBackup:
    """The file, if any, that has the name of a new backup."""

    def __init__(self, path: Path) -> None:
        """Read the file. Raises: OSError; PpcFetchError if it has content but is no backup."""
        self._path = Path(os.path.realpath(path))
        self._epoch: str | None = None
        self._modified_ns: int | None = None
        self.kept_as: Path | None = None
        """The file's new name, if `keep_unless_of` has renamed it."""
        if holds_data(path):
            self._modified_ns = path.stat().st_mtime_ns
            with path.open("rb") as file:
                self._epoch = _read_epoch(file)

    def keep_unless_of(self, epoch: str | None) -> None:
        """Rename the file, unless it is an intact backup of the database with this epoch.

        For example, `day-3` becomes `day-3.kept-1`, or `day-3.kept-2` if that name is taken.
        """
        if not holds_data(self._path):
            return
        # The nightly backup of another installation may have taken the name meanwhile.
        is_unchanged = self._path.stat().st_mtime_ns == self._modified_ns
        if is_unchanged and epoch is not None and epoch == self._epoch:
            return
        names = (f"{self._path}.kept-{number}" for number in count(1))
        self.kept_as = self._path.rename(next(name for name in names if not os.path.lexists(name)))


def _read_epoch(file: IO[bytes]) -> str | None:
    """Return a backup's epoch; None if the backup has none, or is damaged or uncompressed.

    Raises: PpcFetchError if the file is certainly no backup.
    """
    start = file.read(len(HEADER_START))
    if start == HEADER_START:
        return None
    if not start.startswith(_GZIP_START):
        raise PpcFetchError(_NO_BACKUP)
    file.seek(0)
    try:
        with gzip.GzipFile(fileobj=file) as lines:
            header = lines.readline(BLOCK_BYTES)
            while lines.read(BLOCK_BYTES):  # gzip compares its checksum at the end.
                pass
    except (gzip.BadGzipFile, EOFError, zlib.error):
        return None
    if not header.startswith(HEADER_START):
        raise PpcFetchError(_NO_BACKUP)
    return epoch_in_header(header)
