"""Run a command at another time: `python -m tests.support.moved_clock WHEN COMMAND...`."""

import os
import shutil
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.support.moved_clock import VARIABLE


def _seconds_until(when):
    try:
        wanted = datetime.fromisoformat(when)
    except ValueError:
        sys.exit(f"WHEN={when} is not a time like 2028-01-01T12:00")
    moved = wanted.replace(tzinfo=wanted.tzinfo or UTC) - datetime.now(UTC)
    return round(moved.total_seconds()) + int(os.environ.get(VARIABLE, "0"))


def _main(when, *command):
    shift, compiler = _seconds_until(when), shutil.which("cc")
    if compiler is None or sys.platform != "linux":
        sys.exit("WHEN needs Linux and a C compiler. On Debian: apt-get install gcc libc6-dev")
    with TemporaryDirectory() as folder:
        library, source = Path(folder, "clock.so"), Path(__file__).with_name("clock.c")
        values = [f"-DSHIFT={shift}L", f'-DLIBRARY="{library}"']
        subprocess.run([compiler, "-shared", "-fPIC", *values, "-o", library, source], check=True)
        for path in (library.parent, library):
            path.chmod(0o755)  # PostgreSQL may run as another user.
        moved = {"LD_PRELOAD": str(library), VARIABLE: str(shift)}
        return subprocess.call(command, env=os.environ | moved)


sys.exit(_main(*sys.argv[1:]))
