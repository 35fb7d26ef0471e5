"""Wait until something is true."""

import time
from collections.abc import Callable

PATIENCE = 90.0
"""Seconds after which a wait counts as hung. It ends failing tests and measures no speed."""

_FIRST_PAUSE = 0.005
_MAX_PAUSE = 0.05


def wait_until[Value](
    predicate: Callable[[], Value], *, describe: str, timeout: float = PATIENCE, rest: float = 0
) -> Value:
    """Return the first true value of the predicate.

    Raise AssertionError with the description and the last value after the limit in seconds.
    Errors of the predicate are not caught. `rest` adds seconds to each pause, for a predicate that
    would keep a core busy because it opens a page or runs a command.
    """
    deadline, pause = time.monotonic() + timeout, _FIRST_PAUSE
    while True:
        is_last = time.monotonic() > deadline
        value = predicate()
        if value:
            return value
        if is_last:
            raise AssertionError(f"waited {timeout} s until {describe}; last value: {value!r}")
        time.sleep(pause + rest)
        pause = min(pause * 1.3, _MAX_PAUSE)
