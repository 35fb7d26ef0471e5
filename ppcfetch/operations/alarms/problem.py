"""The interface between `Alarms` and its causes, the functions that detect problems."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta
from time import monotonic


@dataclass(frozen=True, slots=True)
class AlarmProblem:
    """A currently detected fault, which becomes an alarm if it outlasts the grace period."""

    message: str
    lasted: timedelta = timedelta(0)
    """The problem's minimum age when first detected. Counts towards the grace period."""


type Cause = Callable[[], AlarmProblem | None]
"""A detector that returns the current problem, or None. It raises if it cannot find out."""


def hourly_while_healthy(
    cause: Cause, is_stored: Callable[[], bool], clock: Callable[[], float] = monotonic
) -> Cause:
    """Throttle an expensive cause to once an hour for as long as it finds no problem.

    `is_stored` returns whether another process has recorded the problem, which lifts the throttle.
    """
    due_at = clock()

    def throttled_cause() -> AlarmProblem | None:
        nonlocal due_at
        if clock() < due_at and not is_stored():
            return None
        problem = cause()
        if problem is None:
            due_at = clock() + timedelta(hours=1).total_seconds()
        return problem

    return throttled_cause
