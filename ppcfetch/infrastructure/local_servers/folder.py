"""Manage the small files in an embedded server's folder: lock, password, log and socket path.

The embedded servers are the PostgreSQL and Valkey that `ppcfetch up` runs as child processes.
"""

import contextlib
import fcntl
import os
import secrets
import shutil
import stat
import tempfile
from pathlib import Path

from ppcfetch.errors import ConfigurationError

DISK_FULL_ADVICE = "the disk is full: make room"
_MIN_FREE_BYTES = 16 * 1024 * 1024  # PostgreSQL writes its write-ahead log in files of this size
_MAX_LOG_BYTES = 5_000_000
# Not the default of `tempfile`: TMPDIR may be a long path.
_SOCKETS_ROOT = Path("/tmp")  # noqa: S108 - the folders made in it have mode 0700 and a checked owner
_SOCKETS_PREFIX = "ppcfetch-"
SOCKET_FOLDERS = f"{_SOCKETS_ROOT}/{_SOCKETS_PREFIX}"
"""The path of every socket folder begins with this prefix."""


def describe_full_disk(folder: Path) -> str | None:
    """Return advice if a folder's disk is full. A failed program's log then lacks the reason."""
    is_full = shutil.disk_usage(folder).free < _MIN_FREE_BYTES
    return f"{DISK_FULL_ADVICE} in {folder}" if is_full else None


def lock(folder: Path) -> int:
    """Return a descriptor that locks the folder for this process until it is closed.

    The kernel also closes it when this process dies. Child processes do not inherit it.
    """
    descriptor = os.open(folder / "lock", os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError as exc:
        holder = os.read(descriptor, 32).decode(errors="replace").strip() or "unknown"
        os.close(descriptor)
        raise ConfigurationError(
            f"{folder} is in use by process {holder}: stop it, or choose another PPCFETCH_DATA_DIR"
        ) from exc
    with contextlib.suppress(OSError):  # On a full disk, the lock holds without its holder's ID.
        os.ftruncate(descriptor, 0)
        os.write(descriptor, str(os.getpid()).encode())
    return descriptor


def write(path: Path, text: str) -> None:
    """Atomically write a file that only its owner can read."""
    descriptor, name = tempfile.mkstemp(dir=path.parent, prefix=f"{path.name}.", suffix=".part")
    try:
        with os.fdopen(descriptor, "w", encoding="utf-8") as stream:
            stream.write(text)
            stream.flush()
            os.fsync(stream.fileno())
        Path(name).replace(path)
    finally:
        Path(name).unlink(missing_ok=True)


def read(path: Path) -> str | None:
    """Return the text of a small file, or None if it is empty or missing."""
    try:
        return path.read_text(encoding="utf-8", errors="replace").strip() or None
    except FileNotFoundError:
        return None


def password(folder: Path) -> str:
    """Return the server's password, which is created once. It needs no escaping in a URL."""
    secret = read(folder / "password")
    if secret is None:
        secret = secrets.token_urlsafe(24)
        write(folder / "password", secret)
    return secret


def open_log(path: Path) -> int:
    """Return a descriptor that appends to the log. A long old log is first renamed to ``….1``."""
    if path.is_file() and path.stat().st_size > _MAX_LOG_BYTES:
        path.replace(path.with_name(f"{path.name}.1"))
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_NOFOLLOW, 0o600)


def socket_folder(folder: Path, *, uid: int) -> Path:
    """Return a private folder for the server's socket, the same at every start if possible.

    The path of a socket is limited to 107 bytes, which a path in the data folder easily exceeds.
    Only the server's user and root can enter, so no other user can listen there instead.
    """
    stored_path = read(folder / "socket")
    if stored_path is not None and _try_reuse_socket_folder(Path(stored_path), uid):
        return Path(stored_path)
    new_folder = Path(tempfile.mkdtemp(prefix=_SOCKETS_PREFIX, dir=_SOCKETS_ROOT))
    os.chown(new_folder, uid, -1)
    write(folder / "socket", str(new_folder))
    return new_folder


def remove_socket_folder(path: Path) -> None:
    """Delete the folder and the sockets in it. The next start creates it again."""
    with contextlib.suppress(FileNotFoundError):
        for file in path.iterdir():
            file.unlink()
        path.rmdir()


def _try_reuse_socket_folder(path: Path, uid: int) -> bool:
    """Recreate an earlier socket folder if it is missing, and return whether it is safe to use."""
    if path.parent != _SOCKETS_ROOT or not path.name.startswith(_SOCKETS_PREFIX):
        return False
    try:
        path.mkdir(mode=0o700)
    except FileExistsError:
        status = path.lstat()
        # Another user may have created it in the meantime: then do not listen there.
        is_private = stat.S_ISDIR(status.st_mode) and not status.st_mode & 0o077
        return is_private and status.st_uid == uid
    os.chown(path, uid, -1)
    return True
