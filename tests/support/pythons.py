"""The versions of Python that ppcfetch supports."""

import shutil
import sys

import pytest

from tests.support.programs import IS_BARE, require
from tests.support.source import ROOT

VERSIONS = ("3.11", "3.12", "3.13", "3.14", "3.15")
OLDEST, NEWEST = VERSIONS[0], VERSIONS[-1]
_NEWEST_PROGRAM = ROOT / f".venv/conda/python-{NEWEST}/bin/python"


def oldest_python():
    """Return the Python of Debian 12, on which servers run. Other systems get this Python."""
    return shutil.which(f"python{OLDEST}", path="/usr/bin") or sys.executable


def newest_python():
    """Return the program that `make package` takes from conda-forge, or skip the test."""
    program = _NEWEST_PROGRAM
    if IS_BARE or not (program.is_file() or shutil.which("micromamba")):
        # Also with REQUIRE_ALL=1, because Debian has no package of it.
        pytest.skip(f"micromamba is not installed, so Python {NEWEST} is not tested")
    require(f"Python {NEWEST}, which `make package` installs,", found=program.is_file())
    return program
