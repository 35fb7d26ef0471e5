"""The earlier release that benchmarks measure in turn with this checkout.

The variable `GUARDED_RELEASE` names another commit; `HEAD` shows the noise of the machine. A
release runs on this checkout's libraries and schema, through `PYTHONPATH`.
"""

import os
import subprocess
import sys

from tests.support.source import ROOT

GUARDED_RELEASE = os.environ.get("GUARDED_RELEASE", "d0849366")
"""Release 0.19.0, for later releases too: a baseline that moves lets small losses add up unseen.

Change it only with a changelog entry that gives the reason.
"""


def unpack_baseline(folder, commit=GUARDED_RELEASE):
    """Write the files of a commit into this folder, and return the folder."""
    tree = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", folder], input=tree, check=True)
    return folder


def session_cookies(token, port):
    """Return a session's cookie under both releases' names. The newer name includes the port."""
    return {"session": token, f"session-{port}": token}


def run_release(folder, *arguments, **settings):
    """Run Python with the code of an unpacked release."""
    environment = os.environ | settings | {"PYTHONPATH": str(folder)}
    subprocess.run([sys.executable, *arguments], cwd=folder, env=environment, check=True)
