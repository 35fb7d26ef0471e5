"""Refuse to write a file that would vanish with the container of ppcfetch's image.

The Dockerfile marks the image with a variable. Other containers are not detected, because people
also run ordinary installations in containers whose files last.
"""

import os
import re
from pathlib import Path

from ppcfetch.errors import PpcFetchError

_IMAGE_VARIABLE = "PPCFETCH_IN_IMAGE"
_MOUNTS_FILE = Path("/proc/self/mounts")
_MEMORY_FILE_SYSTEMS = frozenset({"tmpfs", "ramfs", "devtmpfs"})
_ESCAPE_PATTERN = re.compile(r"\\([0-7]{3})")
r"""Matches a character that the table of mounts writes in octal, such as `\040` for a space."""
_VANISHES = (
    "this would be deleted with the container: choose a path in a mounted volume, or see"
    " docs/install.md; for a backup, run `deploy/compose backup FILE` on the host"
)


def require_lasting_folder(folder: Path) -> None:
    """Raise PpcFetchError if we run in the image, and `folder` is not in a mounted volume."""
    if not os.environ.get(_IMAGE_VARIABLE):
        return
    mounts = os.fsdecode(_MOUNTS_FILE.read_bytes())
    if not is_in_volume(Path(os.path.realpath(folder)), mounts):
        raise PpcFetchError(_VANISHES)


def is_in_volume(folder: Path, mounts: str) -> bool:
    """Return whether an absolute path is on a mounted disk other than the root file system.

    `mounts` has lines such as `/dev/sda1 /backups ext4 rw 0 0`.
    """
    file_systems = {}
    for line in mounts.strip().split("\n"):
        _device, escaped, file_system, *_options = line.split(" ")
        mount_point = _ESCAPE_PATTERN.sub(lambda match: chr(int(match[1], 8)), escaped)
        file_systems[Path(mount_point)] = file_system  # A later mount hides an earlier one.
    for place in (folder, *folder.parents):
        if place in file_systems:
            return place != Path("/") and file_systems[place] not in _MEMORY_FILE_SYSTEMS
    return False
