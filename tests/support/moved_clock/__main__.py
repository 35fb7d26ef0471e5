"""Run a command at another time: `python -m tests.support.moved_clock WHEN COMMAND...`."""

import os
import subprocess
import sys
from datetime import datetime

from tests.support.moved_clock import COMPILER, moved_to


def _main(when, *command):
    try:
        moment = datetime.fromisoformat(when)
    except ValueError:
        sys.exit(f"WHEN={when} is not a time like 2028-01-01T12:00")
    if COMPILER is None:
        sys.exit("WHEN needs Linux and a C compiler. On Debian: apt-get install gcc libc6-dev")
    with moved_to(moment) as variables:
        return subprocess.call(command, env=os.environ | variables)


sys.exit(_main(*sys.argv[1:]))
