"""The Redis servers that the stream and the rate limit are tested on.

`make test` uses the server that `chosen` selects. `make proof` adds Debian's Redis, if that is
another, and the program that `EXTRA_REDIS` names. `make servers`, a part of `make soak`, tests
further versions from conda-forge.
"""

import os
import shutil
from pathlib import Path

import pytest

from tests.support.programs import IS_BARE, require
from tests.support.servers.chosen import (
    stream_program,
)
from tests.support.source import ROOT

CHOSEN = "valkey"
"""The server of the fixture `valkey_server`, which may also be a Redis."""
SPARE = "spare"
"""A second server of the same build, for tests that need two."""
DEBIAN_REDIS = Path("/usr/bin/redis-server")
CONDA_FORGE = ("redis-server-6.2", "redis-server-8", "valkey-server-9.0")
EXTRA_REDIS = os.environ.get("EXTRA_REDIS")

_OTHERS = [
    *(["debian"] if stream_program().resolve() != DEBIAN_REDIS.resolve() else []),
    *(CONDA_FORGE if os.environ.get("ALL_SERVERS") == "1" else ()),
    *(["extra"] if EXTRA_REDIS else []),
]
REAL = [CHOSEN, *(pytest.param(name, marks=pytest.mark.proof) for name in _OTHERS)]


def program_of(name: str) -> Path:
    """Return the program of a server; skip the test if it is missing."""
    if name == SPARE:
        return stream_program()
    if name == "extra":
        return Path(str(EXTRA_REDIS))
    if name == "debian":
        require("Debian's redis-server", found=DEBIAN_REDIS.is_file())
        return DEBIAN_REDIS
    program = ROOT / ".venv/conda" / name / "bin" / name.rpartition("-")[0]
    if IS_BARE or not (program.is_file() or shutil.which("micromamba")):
        # Also with REQUIRE_ALL=1, because Debian has no package of it.
        pytest.skip(f"micromamba is not installed, so {', '.join(CONDA_FORGE)} are not tested")
    require(f"{name}, which `make servers` takes from conda-forge,", found=program.is_file())
    return program
