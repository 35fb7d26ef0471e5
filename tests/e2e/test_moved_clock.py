"""A program still works under the clock that `make test WHEN=…` gives it."""

import subprocess
import sys
from datetime import datetime

import pytest

from tests.support.moved_clock import COMPILER, moved_to
from tests.support.programs import require
from tests.support.waiting import PATIENCE

pytestmark = pytest.mark.proof

WAIT_AND_PRINT_YEAR = (
    "import threading, time; threading.Event().wait(0.01); print(time.gmtime().tm_year)"
)


def test_a_timed_wait_ends_although_the_clock_is_years_ahead():
    require("a C compiler for Linux", found=COMPILER)
    command = [sys.executable, "-c", WAIT_AND_PRINT_YEAR]

    with moved_to(datetime.fromisoformat("2090-06-01")) as variables:
        year = subprocess.check_output(command, env=variables, text=True, timeout=PATIENCE)

    assert year == "2090\n"
