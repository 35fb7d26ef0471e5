"""An interface to time and randomness, so that tests can replace both."""

import random
import time
from typing import Protocol


class Clock(Protocol):
    """A source of time and randomness. Its times are never compared between processes."""

    def monotonic(self) -> float:
        """Return monotonic seconds since an arbitrary starting point."""
        ...

    def sleep(self, seconds: float) -> None:
        """Block for this many seconds."""
        ...

    def random(self) -> float:
        """Return a random number from 0 to 1."""
        ...


class SystemClock:
    """The real clock and random number generator."""

    monotonic = staticmethod(time.monotonic)
    sleep = staticmethod(time.sleep)
    random = staticmethod(random.SystemRandom().random)
