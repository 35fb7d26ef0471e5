"""The earlier releases that benchmarks measure in turn with this checkout.

The variables `BASELINE` and `GUARDED_RELEASE` name other commits. A release runs on this checkout's
libraries, through `PYTHONPATH`.
"""

import os
import subprocess
import sys

from tests.support.source import ROOT

BASELINE = os.environ.get("BASELINE", "de73b86c")
"""Release 0.4.0, the last without events."""
GUARDED_RELEASE, MIN_SPEED = os.environ.get("GUARDED_RELEASE", "a78b3329"), 0.9
"""Release 0.7.0, and the part of its speed that pages and the queue must keep."""


def unpack_baseline(folder, commit=BASELINE):
    """Write the files of a commit into this folder, and return the folder."""
    tree = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", folder], input=tree, check=True)
    return folder


def run_release(folder, *arguments, **settings):
    """Run Python with the code of an unpacked release."""
    environment = os.environ | settings | {"PYTHONPATH": str(folder)}
    subprocess.run([sys.executable, *arguments], cwd=folder, env=environment, check=True)
