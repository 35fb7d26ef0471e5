"""The small files in a server's folder: lock, password, log, and the name of the socket folder."""

import contextlib
import fcntl
import os
import secrets
import stat
import tempfile
from pathlib import Path

from ppcfetch.errors import ConfigurationError

_LOG_BYTES = 5_000_000
# Not the default of `tempfile`: TMPDIR may be a long path.
_SOCKETS = Path("/tmp")  # noqa: S108 - the folders made in it have mode 0700 and a checked owner
_SOCKETS_PREFIX = "ppcfetch-"
SOCKET_FOLDERS = f"{_SOCKETS}/{_SOCKETS_PREFIX}"
"""How the path of every socket folder begins."""


def lock(folder: Path) -> int:
    """Return a descriptor that locks the folder for this process until it is closed.

    The kernel also closes it when this process dies. Child processes do not inherit it.
    """
    file = os.open(folder / "lock", os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError as exc:
        holder = os.read(file, 32).decode(errors="replace").strip() or "unknown"
        os.close(file)
        raise ConfigurationError(
            f"{folder} is in use by process {holder}: stop it, or choose another PPCFETCH_DATA_DIR"
        ) from exc
    with contextlib.suppress(OSError):  # On a full disk, the lock holds without its holder's ID.
        os.ftruncate(file, 0)
        os.write(file, str(os.getpid()).encode())
    return file


def write(path: Path, text: str) -> None:
    """Write a file that only its owner can read, completely or not at all."""
    new = path.with_name(f"{path.name}.new")
    new.unlink(missing_ok=True)
    file = os.open(new, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW, 0o600)
    with os.fdopen(file, "w", encoding="utf-8") as stream:
        stream.write(text)
        stream.flush()
        os.fsync(stream.fileno())
    new.replace(path)


def read(path: Path) -> str | None:
    """Return the text of a small file, or None if it is empty or missing."""
    try:
        return path.read_text(encoding="utf-8", errors="replace").strip() or None
    except FileNotFoundError:
        return None


def password(folder: Path) -> str:
    """Return the server's password, which is created once. It needs no escaping in a URL."""
    kept = read(folder / "password")
    if kept is None:
        kept = secrets.token_urlsafe(24)
        write(folder / "password", kept)
    return kept


def open_log(path: Path) -> int:
    """Return a descriptor that appends to the log. A long old log is first renamed to ``….1``."""
    if path.is_file() and path.stat().st_size > _LOG_BYTES:
        path.replace(path.with_name(f"{path.name}.1"))
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_NOFOLLOW, 0o600)


def socket_folder(folder: Path, *, uid: int) -> Path:
    """Return a private folder for the server's socket, the same at every start if possible.

    The path of a socket is limited to 107 bytes, which a path in the data folder easily exceeds.
    Only the server's user and root can enter, so no other user can listen there instead.
    """
    kept = read(folder / "socket")
    if kept is not None and _usable(Path(kept), uid):
        return Path(kept)
    new = Path(tempfile.mkdtemp(prefix=_SOCKETS_PREFIX, dir=_SOCKETS))
    os.chown(new, uid, -1)
    write(folder / "socket", str(new))
    return new


def remove_socket_folder(path: Path) -> None:
    """Delete the folder and the sockets in it. The next start creates it again."""
    with contextlib.suppress(FileNotFoundError):
        for file in path.iterdir():
            file.unlink()
        path.rmdir()


def _usable(path: Path, uid: int) -> bool:
    if path.parent != _SOCKETS or not path.name.startswith(_SOCKETS_PREFIX):
        return False
    try:
        path.mkdir(mode=0o700)
    except FileExistsError:
        entry = path.lstat()
        # Another user may have created it in the meantime: then do not listen there.
        private = stat.S_ISDIR(entry.st_mode) and not entry.st_mode & 0o077
        return private and entry.st_uid == uid
    os.chown(path, uid, -1)
    return True
