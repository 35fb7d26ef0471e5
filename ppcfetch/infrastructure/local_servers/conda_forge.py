"""Install programs from conda-forge into the Python environment with micromamba, and find them.

Only `make` installs them, and `make clean` removes them. A package is named with its version, such
as `postgresql-18`. It gets a folder of that name, and beside it a stamp file once it is complete.
Run as a program, this module installs one package, and fails if it cannot.
"""

import fcntl
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.infrastructure.local_servers.wheels import POSTGRES_MAJOR

FOLDER = Path(sys.prefix, "conda").resolve()
# Both have the major version of their wheel, so that either build can open the other's data.
POSTGRES = f"postgresql-{POSTGRES_MAJOR}"
VALKEY = "valkey-server-9"
_TIMEOUT_SECONDS = 120.0
_CREATE_ARGUMENTS = "create --yes --override-channels --channel conda-forge --prefix"


def find_bin_dir(package: str, folder: Path = FOLDER) -> Path | None:
    """Return the folder with a package's programs, or None if the package is not installed.

    A package that was moved or copied does not count, because its programs contain their old path.
    """
    installed_at = files.read(folder / f"{package}.stamp")
    prefix = (folder / package).resolve()
    return prefix / "bin" if installed_at and Path(installed_at).resolve() == prefix else None


def fetch_servers(
    packages: Sequence[str], folder: Path = FOLDER, *, seconds: float = _TIMEOUT_SECONDS
) -> None:
    """Install the packages that are missing, within `seconds` for all of them.

    A failure is reported in one line, and leaves a log whose presence prevents further attempts.
    """
    log_file, failure_file = folder / "install.log", folder / "failed.log"
    with _locked(folder):
        deadline = time.monotonic() + seconds
        for package in packages:
            if failure_file.exists() or find_bin_dir(package, folder):
                continue
            with log_file.open("w", encoding="utf-8") as log:
                try:
                    _install(package, folder, log=log, seconds=deadline - time.monotonic())
                except (OSError, subprocess.SubprocessError) as error:
                    log.write(f"{error}\n")
                    log_file.rename(failure_file)
                    _print_line(
                        f"conda-forge did not deliver {package}, so wheels are used instead until"
                        f" you delete {failure_file}, which says why."
                    )


@contextmanager
def _locked(folder: Path) -> Iterator[None]:
    """Wait until no other `make` is installing into the folder."""
    folder.mkdir(exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _install(
    package: str, folder: Path, *, log: IO[str] | None = None, seconds: float | None = None
) -> None:
    _print_line(f"Installing {package} from conda-forge ...")
    prefix, stamp = folder / package, folder / f"{package}.stamp"
    stamp.unlink(missing_ok=True)
    shutil.rmtree(prefix, ignore_errors=True)
    name, _, version = package.rpartition("-")
    # This is the order of `deploy/python.sh`, which says why MAMBA_EXE is needed.
    micromamba = shutil.which("micromamba") or os.environ.get("MAMBA_EXE") or "micromamba"
    subprocess.run(
        [micromamba, *_CREATE_ARGUMENTS.split(), str(prefix), f"{name}={version}"],
        stdin=subprocess.DEVNULL,
        stdout=log,
        stderr=log,
        timeout=seconds,
        check=True,
    )
    stamp.write_text(str(prefix), encoding="utf-8")


def _print_line(line: str) -> None:
    print(line, flush=True)  # noqa: T201 - a part of make's output


if __name__ == "__main__":
    with _locked(FOLDER):
        try:
            _install(sys.argv[1], FOLDER)
        except subprocess.CalledProcessError as failure:  # micromamba has printed the reason.
            sys.exit(failure.returncode)
