"""What the cause of an alarm reports."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta


@dataclass(frozen=True, slots=True)
class Problem:
    """What is wrong now."""

    message: str
    lasted: timedelta = timedelta(0)
    """For how long at least, if that can be told; else it begins when it is first seen."""


Cause = Callable[[], Problem | None]
"""Returns what is wrong, or None. An error means that this cannot be said at the moment."""
