"""Run the tests, and every program that they start, with the wall clock set to another time.

`make test WHEN=2028-01-01T12:00` compiles `clock.c` and preloads it, which needs Linux and `cc`. A
time without an offset is in UTC, and the clock goes on from there. Debian 12's libfaketime cannot
do this: it breaks either `time.sleep` or the timeouts of Python's locks.
"""

import os

import pytest

VARIABLE = "MOVED_CLOCK"
"""Holds the seconds by which the clock of this run is ahead of the machine's."""


def needs_the_real_clock(reason):
    """Return a mark that skips a test under a moved clock, and only there."""
    return pytest.mark.skipif(VARIABLE in os.environ, reason=f"the clock is moved, but {reason}")
