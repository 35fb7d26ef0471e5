"""Run the tests, and every program that they start, with the wall clock set to another time.

`make test WHEN=2028-01-01T12:00` compiles `clock.c` and preloads it, which needs Linux and `cc`. A
time without an offset is in UTC, and the clock goes on from there. Debian 12's libfaketime cannot
do this: it breaks either `time.sleep` or the timeouts of Python's locks. It also shows PostgreSQL's
signal handlers the real time, so that every pending timeout fires at once, and it hangs
Debian's Redis.
"""

import math
import os
import shutil
import subprocess
import sys
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

VARIABLE = "MOVED_CLOCK"
"""Holds the seconds by which the clock of this run is ahead of the machine's."""
COMPILER = shutil.which("cc") if sys.platform == "linux" else None


def compile_clock(folder, shift, *options):
    """Build the library that adds `shift` seconds to the machine's clock, and return its path."""
    library, source = Path(folder, "clock.so"), Path(__file__).with_name("clock.c")
    values = [f"-DSHIFT={shift}L", f'-DLIBRARY="{library}"', *options]
    subprocess.run([COMPILER, "-shared", "-fPIC", *values, "-o", library, source], check=True)
    return library


@contextmanager
def moved_to(moment):
    """Yield the environment variables with which a program's clock goes on from a moment."""
    ahead = moment.replace(tzinfo=moment.tzinfo or UTC) - datetime.now(UTC)
    shift = math.ceil(ahead.total_seconds()) + int(os.environ.get(VARIABLE, "0"))
    with TemporaryDirectory() as folder:
        library = compile_clock(folder, shift)
        for path in (library.parent, library):
            path.chmod(0o755)  # PostgreSQL may run as another user.
        yield {"LD_PRELOAD": str(library), VARIABLE: str(shift)}


def needs_the_real_clock(reason):
    """Return a mark that skips a test under a moved clock, and only there."""
    return pytest.mark.skipif(VARIABLE in os.environ, reason=f"the clock is moved, but {reason}")
