"""Install RapidOCR from a lock file, while the site is already running.

It goes into a folder of its own, which appears only when it is complete. So an interrupted download
leaves nothing half installed, and no package changes under a running process.
"""

import fcntl
import os
import shutil
import signal
import sys
import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path

import structlog

from ppcfetch.ad_content.model import RAPID_FOLDER, TESSERACT, installed_engines
from ppcfetch.infrastructure.local_servers.process import start_child

RETRY_SECONDS = 300
COPY = "installed.lock"
"""The name of the lock file's copy, which records what is installed in the folder."""
_PIP_ARGS = (
    "-m pip install --quiet --no-input --disable-pip-version-check --no-compile --require-hashes"
    " --only-binary=:all:"
)


def ensure_engine(lock: Path, meanwhile: Callable[[], AbstractContextManager[None]]) -> None:
    """Block until an OCR engine exists, installing or updating RapidOCR if there is no other.

    Each installation attempt runs inside the context manager `meanwhile()`.
    """
    engines = installed_engines()
    if TESSERACT in engines or (engines and not RAPID_FOLDER.is_dir()):
        return
    while True:
        with meanwhile():
            if install(lock) or engines:
                return
        structlog.get_logger().warning("ocr.not_installed", again_in_seconds=RETRY_SECONDS)
        time.sleep(RETRY_SECONDS)


def install(lock: Path, folder: Path = RAPID_FOLDER) -> bool:
    """Install a lock file's packages unless already installed; return whether that succeeded.

    On failure, pip prints the reason.
    """
    with folder.with_suffix(".busy").open("w") as mutex_file:
        fcntl.flock(mutex_file, fcntl.LOCK_EX)
        if (folder / COPY).is_file() and (folder / COPY).read_bytes() == lock.read_bytes():
            return True
        staging = folder.with_suffix(".part")
        shutil.rmtree(staging, ignore_errors=True)
        staging.mkdir()
        new = staging / "new"
        pip = start_child(
            [
                sys.executable,
                *_PIP_ARGS.split(),
                "--no-deps",
                f"--target={new}",
                f"-r{lock.absolute()}",
            ],
            log=sys.stderr.buffer,
            environment={**os.environ, "TMPDIR": str(staging)},
            death_signal=signal.SIGTERM,
        )
        if pip.wait() == 0:
            shutil.copyfile(lock, new / COPY)
            if folder.exists():
                folder.rename(staging / "old")
            new.rename(folder)
        shutil.rmtree(staging)
        return pip.returncode == 0


if __name__ == "__main__":
    sys.exit(not install(Path(sys.argv[1])))
