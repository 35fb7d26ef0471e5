"""Work out a job's claim on the ad archive: how urgent its next page is, and what it may spend.

If Ada waits for a check, its first page has the highest priority, and its next pages the second
highest. After `PaceLimits.interactive_pages` it counts as background work, like an import.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from sqlalchemy import Row

from ppcfetch.archive.pace import PaceLimits
from ppcfetch.checks.billing.allowance import job_ceiling
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.permits.front_jobs import FrontJob
from ppcfetch.checks.permits.rule import PermitRequest, Urgency, user_of
from ppcfetch.pool import Pool

type _JobRow = FrontJob | Row[Any]
"""`billing.meter` passes a row of its own, with the columns that are needed."""

_AUTOMATIC_PREFIXES = frozenset({"suggestions", "countries", "profile"})
"""The requester prefixes of bulk jobs that no user has requested."""


def permit_requests(
    job: FrontJob, limits: PaceLimits, pages: int | None = None
) -> Sequence[PermitRequest]:
    """Return a job's permit requests, now or after it has read `pages` pages.

    The job has one urgent request for each user who waits for it. If no user waits, or the job has
    used up its priority pages, it has a single background request.
    """
    if pages is None:
        pages = job.pages
    urgency = urgency_of_job(job, limits, pages)
    if urgency is not Urgency.BACKGROUND:
        waiters = {str(user): f"user:{user}" for user in job.followers}
        if job.pool == Pool.INTERACTIVE:
            waiters[user_of(job.requester)] = job.requester
        return [
            PermitRequest(job.id, user, requester, urgency, job.turn)
            for user, requester in waiters.items()
        ]
    user = user_of(job.requester)
    request = PermitRequest(job.id, user, job.requester, Urgency.BACKGROUND, job.turn)
    # Page 1 of one new domain may overtake page 2 of another; see `rule`. At a provider, that would
    # leave many checks half done at the end of the hour.
    if job.begins_first_check and pages <= 1 and not limits.is_billed:
        request = replace(request, first_check_pages=pages)
    return [request]


def urgency_of_job(job: _JobRow, limits: PaceLimits, pages: int) -> Urgency:
    """Return the priority class of a job's request after it has read `pages` pages."""
    is_awaited = job.followers or job.pool == Pool.INTERACTIVE
    if not is_awaited or pages >= limits.interactive_pages:
        return Urgency.BACKGROUND
    if pages > 0:
        return Urgency.LOOK_UP
    # A provider's last searches in an hour are for ads, and not for names or an ad's details.
    if limits.is_billed and job.kind != CHECK_JOB:
        return Urgency.LOOK_UP
    return Urgency.FIRST


def ceiling_of_job(job: _JobRow, limits: PaceLimits) -> int:
    """Return the most searches that a job may use at a provider."""
    return job_ceiling(job.max_searches, limits.ordinary_searches)


def is_automatic(job: _JobRow) -> bool:
    """Return whether a job is charged to the part of a provider's quota for automatic work."""
    if job.reason:
        return job.reason == "schedule" and job.payer is None
    return job.pool == Pool.BULK and job.requester.partition(":")[0] in _AUTOMATIC_PREFIXES
