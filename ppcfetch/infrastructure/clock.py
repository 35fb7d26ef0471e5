"""Time and chance inside one process. Tests replace them."""

import random
import time
from typing import Protocol


class Clock(Protocol):
    """Time inside one process; never compared between processes."""

    def monotonic(self) -> float:
        """Return seconds that only grow, counted from an unknown moment."""
        ...

    def sleep(self, seconds: float) -> None:
        """Wait."""
        ...

    def random(self) -> float:
        """Return a number from 0 to 1."""
        ...


class SystemClock:
    """Real time and chance."""

    monotonic = staticmethod(time.monotonic)
    sleep = staticmethod(time.sleep)
    random = staticmethod(random.SystemRandom().random)
