"""List the next requests to the ad archive, for the operators' console and `ppcfetch explain`."""

from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.archive.pace import read_pace_limits
from ppcfetch.checks.permits.permit_queue import read_permit_queue
from ppcfetch.checks.permits.queued_work import read_admitted_checks, read_work
from ppcfetch.checks.permits.rule import OPERATOR, Urgency
from ppcfetch.checks.permits.simulation import Simulation
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class Upcoming:
    """One of the next requests, and the job that will send it."""

    urgency: Urgency
    person: str
    """An e-mail address, or `OPERATOR`."""
    job: int
    kind: str
    subject: str


def read_upcoming(connection: Connection, count: int = 10) -> Sequence[Upcoming]:
    """Return the next requests in their order; none while no job waits for the rate limit."""
    limits = read_pace_limits(connection)
    if limits is None or not limits.search_rate:
        return []
    queue = read_permit_queue(connection, limits, read_admitted_checks(connection))
    if not any(job.needs_permit for job in queue.jobs.values()):
        return []

    work = read_work(connection, queue, limits)
    simulation = Simulation(work, queue, limits, interval=1 / limits.total_search_rate)
    requests = [simulation.step() for _ in range(count) if simulation.unfinished]

    user_ids = [int(request.user) for request in requests if request.user != OPERATOR]
    select_emails = t"""
        SELECT CAST(id AS text), email FROM users WHERE id = ANY(CAST({user_ids} AS bigint[]))
    """
    emails = {row.id: row.email for row in run_sql(connection, select_emails)}
    upcoming = []
    for request in requests:
        job, person = queue.jobs[request.job], emails.get(request.user, request.user)
        upcoming.append(Upcoming(request.urgency, person, job.id, job.kind, job.subject))
    return upcoming
