"""What the cause of an alarm reports."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta
from time import monotonic


@dataclass(frozen=True, slots=True)
class Problem:
    """What is wrong now."""

    message: str
    lasted: timedelta = timedelta(0)
    """For how long at least, if that can be told; else it begins when it is first seen."""


Cause = Callable[[], Problem | None]
"""Returns what is wrong, or None. An error means that this cannot be said at the moment."""


def hourly_while_well(
    cause: Cause, is_stored: Callable[[], bool], clock: Callable[[], float] = monotonic
) -> Cause:
    """Return a cause that rests for an hour whenever the given, costly cause finds no problem.

    `is_stored` tells whether another process has found the problem since, which ends the rest.
    """
    due_at = clock()

    def look() -> Problem | None:
        nonlocal due_at
        if clock() < due_at and not is_stored():
            return None
        if (problem := cause()) is None:
            due_at = clock() + timedelta(hours=1).total_seconds()
        return problem

    return look
