"""Valid sample values; any field can be changed."""

from datetime import UTC, datetime, timedelta
from typing import Any

from ppcfetch.archive.ad import Ad, AdFormat, ArchivePage, Preview, PreviewKind
from ppcfetch.checks.lifecycle.check import CHECK_JOB, CheckTask
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job, JobState
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseLimits

NOON = datetime(2026, 11, 30, 12, tzinfo=UTC)
BLUEBIRD = DomainName("bluebird.example")
HOLDER = LeaseHolder("interactive.1", "process 7")


def a_limits(**changes: Any) -> LeaseLimits:
    """Return limits with a lease of a minute."""
    values: dict[str, Any] = {
        "lease": timedelta(seconds=60),
        "renew": timedelta(seconds=15),
        "stall": timedelta(seconds=180),
        "max_starts": 5,
        "max_attempts": 8,
    }
    return LeaseLimits(**{**values, **changes})


def a_job(**changes: Any) -> Job:
    """Return a running interactive job that has not saved a page yet."""
    values: dict[str, Any] = {
        "id": 1,
        "kind": CHECK_JOB,
        "pool": Pool.INTERACTIVE,
        "subject": BLUEBIRD.name,
        "task": CheckTask(1, BLUEBIRD).to_json(),
        "state": JobState.RUNNING,
        "fence": 1,
        "starts": 1,
        "attempts": 0,
        "pages": 0,
        "checkpoint": {},
    }
    return Job(**{**values, **changes})


def a_lease(job: Job | None = None, **changes: Any) -> Lease:
    """Return a lease of a job."""
    leased = job or a_job()
    values: dict[str, Any] = {
        "job": leased,
        "fence": leased.fence,
        "holder": HOLDER,
        "lease_id": "r1",
    }
    return Lease(**{**values, **changes})


def an_ad(number: int = 1, **changes: Any) -> Ad:
    """Return a text ad; each number is another ad, shown an hour earlier than the one before."""
    values: dict[str, Any] = {
        "advertiser_id": "AR00000000000000000001",
        "creative_id": f"CR{number:020d}",
        "advertiser_name": "Bluebird Outdoor GmbH",
        "format": AdFormat.TEXT,
        "first_shown": NOON - timedelta(days=30),
        "last_shown": NOON - timedelta(hours=number),
        "days_shown": 20,
        "preview": Preview(PreviewKind.NONE),
    }
    return Ad(**{**values, **changes})


def a_page(*ads: Ad, next_cursor: str | None = None, **changes: Any) -> ArchivePage:
    """Return an archive page; without a next cursor it is the last one."""
    values: dict[str, Any] = {"ads": ads, "next_cursor": next_cursor, "total": None}
    return ArchivePage(**{**values, **changes})
