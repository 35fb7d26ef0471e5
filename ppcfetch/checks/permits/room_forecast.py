"""Play the rule in `room` forward, to find how long a job waits for a provider's limits.

In each step, the jobs that have room send their searches, which takes no time. If no job has room,
the clock moves on until some searches are an hour old. `forecast` adds the time for responses.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import timedelta

from ppcfetch.archive.pace import PaceLimits
from ppcfetch.checks.permits.front_jobs import urgency_of_job
from ppcfetch.checks.permits.permit_queue import PermitQueue
from ppcfetch.checks.permits.queued_work import Work
from ppcfetch.checks.permits.room import Need, Room

_MAX_STEPS = 400
"""A forecast must be quick, so a long queue is cut short."""


@dataclass(slots=True)
class RoomWaits:
    """How long a job waits for room. A wait is None if the forecast does not reach its end."""

    until_requester_sends: timedelta | None = None
    until_next_search: timedelta | None = None
    until_last_search: timedelta | None = None
    searches: int = 0
    """The searches of all jobs until the job's last search."""
    exceeds_plan: bool = False
    """Whether the job cannot end until the plan has more searches."""


def forecast_room(
    job_id: int, work: Mapping[int, Work], queue: PermitQueue, *, room: Room, limits: PaceLimits
) -> RoomWaits:
    """Return how long a job waits for room, if no new jobs arrive."""
    needs = {}
    for other_id, other_work in work.items():
        backlog = Need(other_work.first_request, other_work.pages_left, room.now, is_known=False)
        needs[other_id] = queue.needs.get(other_id, backlog)
    pages_left = {other_id: other_work.pages_left for other_id, other_work in work.items()}
    requester = work[job_id].first_request.requester
    waits, waited = RoomWaits(), timedelta(0)

    for _step in range(_MAX_STEPS):
        reserved = room.set_aside(needs.values())
        if not reserved:
            if not room.hour.expiries:  # The whole hour is free, so only the plan is in the way.
                waits.exceeds_plan = True
                break
            delay, _searches = room.hour.expiries[0]
            room, waited = room.after_waiting(delay), waited + delay
        for sender, searches in reserved.items():
            need = needs.pop(sender)
            sent = min(searches, pages_left[sender])
            room = room.after_sending(sent)
            pages_left[sender] -= sent
            waits.searches += sent
            if need.request.requester == requester and waits.until_requester_sends is None:
                waits.until_requester_sends = waited
            if sender == job_id and waits.until_next_search is None:
                waits.until_next_search = waited
            if sender == job_id and not pages_left[sender]:
                waits.until_last_search = waited
                return waits
            if not pages_left[sender]:
                continue
            request, has_begun = need.request, sender in queue.jobs  # A backlog is many jobs.
            if has_begun:  # A look-up becomes less urgent as it reads on.
                pages = work[sender].pages_read + work[sender].pages_left - pages_left[sender]
                urgency = max(need.urgency, urgency_of_job(queue.jobs[sender], limits, pages))
                request = replace(request, urgency=urgency)
            needs[sender] = replace(
                need, request=request, searches=pages_left[sender], has_begun=has_begun
            )
    return waits
