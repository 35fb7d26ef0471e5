"""The versions of Python that ppcfetch supports."""

import os
import shutil
import sys
from pathlib import Path

import pytest

from ppcfetch.infrastructure.local_servers.system_user import reachable
from tests.support.programs import IS_BARE, require
from tests.support.source import ROOT

OLDEST, NEWEST = "3.14", "3.15"
_NEWEST_PROGRAM = ROOT / f".venv/conda/python-{NEWEST}/bin/python"


def python_for(account):
    """Return a Python of this version that another system user can run, or skip the test."""
    name = f"python3.{sys.version_info.minor}"
    for program in (sys.executable, f"/usr/local/bin/{name}", f"/usr/bin/{name}"):
        if reachable(Path(program).resolve(), account):
            return Path(program).resolve()
    # Also with REQUIRE_ALL=1, because Debian has no package of it.
    return pytest.skip(f"the only {name} is in a folder that other users cannot enter")


def path_without_python(folder):
    """Return a PATH with this machine's programs, except for its Pythons and micromamba."""
    folder.mkdir()
    for place in os.get_exec_path():
        for program in Path(place).absolute().glob("*"):
            link = folder / program.name
            if not program.name.startswith(("python", "micromamba")) and not link.is_symlink():
                link.symlink_to(program)
    return str(folder)


def newest_python():
    """Return the program that `make package` takes from conda-forge, or skip the test."""
    program = _NEWEST_PROGRAM
    if IS_BARE or not (program.is_file() or shutil.which("micromamba")):
        # Also with REQUIRE_ALL=1, because Debian has no package of it.
        pytest.skip(f"micromamba is not installed, so Python {NEWEST} is not tested")
    require(f"Python {NEWEST}, which `make package` installs,", found=program.is_file())
    return program
