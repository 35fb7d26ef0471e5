"""Refuse to write a file that would vanish with the container of ppcfetch's image.

The Dockerfile marks the image with a variable. Other containers are not detected, because people
also run ordinary installations in containers whose files last.
"""

import os
import re
from pathlib import Path

from ppcfetch.errors import PpcFetchError

_IMAGE_VARIABLE = "PPCFETCH_IN_IMAGE"
_MOUNTS_FILE = Path("/proc/self/mountinfo")
_MEMORY_FILE_SYSTEMS = frozenset({"tmpfs", "ramfs", "devtmpfs"})
_EMPTY_DIR = "kubernetes.io~empty-dir"
"""The folder on a Kubernetes node that holds a pod's `emptyDir` volumes, which end with the pod."""
_ESCAPE_PATTERN = re.compile(r"\\([0-7]{3})")
r"""Matches a character that the table of mounts writes in octal, such as `\040` for a space."""
_VANISHES = (
    "this would be deleted with the container: choose a path in a persistent volume, or see"
    " docs/install.md; for a backup, run `deploy/compose backup FILE` on the host"
)


def require_lasting_folder(folder: Path) -> None:
    """Raise PpcFetchError if we run in the image, and `folder` is not in a persistent volume."""
    if not os.environ.get(_IMAGE_VARIABLE):
        return
    mounts = os.fsdecode(_MOUNTS_FILE.read_bytes())
    if not is_in_volume(Path(os.path.realpath(folder)), mounts):
        raise PpcFetchError(_VANISHES)


def is_in_volume(folder: Path, mounts: str) -> bool:
    """Return whether an absolute path is on a mounted disk that outlasts the container.

    `mounts` has lines such as `36 25 8:1 /srv/kept /backups rw shared:1 - ext4 /dev/sda1 rw`, which
    says that the folder `/srv/kept` of an ext4 disk is mounted at `/backups`.
    """
    is_lasting = {}
    for line in mounts.strip().split("\n"):
        mount, _, disk = line.partition(" - ")
        _id, _parent, _device, origin, escaped, *_options = mount.split(" ")
        file_system = disk.split(" ")[0]
        mount_point = Path(_ESCAPE_PATTERN.sub(lambda match: chr(int(match[1], 8)), escaped))
        # A later mount hides an earlier one.
        is_lasting[mount_point] = (
            mount_point != Path("/")
            and file_system not in _MEMORY_FILE_SYSTEMS
            and _EMPTY_DIR not in Path(origin).parts
        )
    for place in (folder, *folder.parents):
        if place in is_lasting:
            return is_lasting[place]
    return False
