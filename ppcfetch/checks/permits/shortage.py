"""Say why a provider's hourly limit or plan holds a job up, without predicting for how long.

Ada's check needs 20 searches, and the hour is used up. When it continues depends on the sizes of
other checks and on what other users ask for, which nobody knows. So her page says only what the
check needs, and when its next search can be sent at the earliest.
"""

from dataclasses import dataclass, replace
from datetime import UTC, datetime

from ppcfetch.archive.pace import PaceLimits
from ppcfetch.checks.permits.front_jobs import FrontJob, urgency_of_job
from ppcfetch.checks.permits.room import Need, Room
from ppcfetch.checks.permits.rule import Urgency
from ppcfetch.formatting import _
from ppcfetch.pool import Pool


@dataclass(frozen=True, slots=True)
class Shortage:
    """A lack of free searches, which may keep a job from ending at our own request rate."""

    hourly_limit: int | None
    """The limit, if it is the hour that lacks searches; None if it is the plan."""
    searches: int | None
    """How many more searches the job needs; None if its size is unknown."""
    is_waiting: bool
    """Whether the job has no room now. Otherwise it may run out of room before it ends."""
    earliest: datetime | None = None
    """The earliest time of the job's next search; None if the hour does not rule out any time."""


def explain_shortage(
    job: FrontJob, need: Need, room: Room, limits: PaceLimits, *, is_waiting: bool
) -> Shortage:
    """Return which of a provider's limits is in the way of a job."""
    searches = need.searches if need.is_known else None
    waits_for_renewal = need.searches > room.plan_left and room.is_worth_waiting(need)
    if waits_for_renewal or room.plan_left < room.hour.room_for(need.urgency):
        return Shortage(None, searches, is_waiting)

    # At any moment, a user may ask for a background check, which then counts as a look-up.
    best_urgency = urgency_of_job(replace(job, pool=Pool.INTERACTIVE), limits, job.pages)
    if job.state == "running":  # To finish a page, the meter lets it use the whole hour.
        best_urgency = Urgency.FIRST
    return Shortage(room.hour.limit, searches, is_waiting, room.earliest_search(best_urgency))


def describe_earliest_search(earliest: datetime | None) -> str:
    """Name the minute before which no search is sent; empty if there is none."""
    if earliest is None:
        return ""
    template = _("The next search can be sent at {} UTC at the earliest.")
    return template.format(f"{earliest.astimezone(UTC):%H:%M}")
