"""The earlier release that benchmarks measure in turn with this checkout.

`BASELINE` names another commit. It runs on this checkout's libraries, through `PYTHONPATH`.
"""

import os
import subprocess

from tests.support.source import ROOT

BASELINE = os.environ.get("BASELINE", "de73b86c")


def unpack_baseline(folder):
    """Write the files of the baseline's commit into this folder, and return the folder."""
    tree = subprocess.check_output(["git", "archive", BASELINE], cwd=ROOT)
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", folder], input=tree, check=True)
    return folder
