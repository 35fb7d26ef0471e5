"""The records that describe a job, the queue's unit of work.

The queue never interprets a job's task or checkpoint. Each kind of job supplies a handler that does
(see `worker_ports`), and may add hooks that run when a job ends (see `postgres.kinds`).

The keys of `jobs.task` and `jobs.checkpoint` are documented for each kind, where they are read:

- `walk`: `checks.lifecycle.check.CheckTask` and `checks.paging.checkpoint.Checkpoint`
- `previews`: `ad_content.previews.read_previews`
- `countries`: `ad_content.countries.read_countries`, or `ad_content.details.read_many_details` if
  the task has the key `creatives`
- `details`: `ad_content.details.read_details`
- `profile`: `ad_content.profile.read_profile`
- `suggestions`: `name_search.job.fetch_suggestions`
- `message`: `notifications.delivery.send_notification`
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Any

from ppcfetch.errors import WaitReason
from ppcfetch.pool import Pool


class JobState(StrEnum):
    """A job's life-cycle state. Done and cancelled are final; a dead job can be retried."""

    QUEUED = "queued"
    RUNNING = "running"
    DONE = "done"
    DEAD = "dead"
    CANCELLED = "cancelled"


ACTIVE_JOB_STATES = frozenset({JobState.QUEUED, JobState.RUNNING})


@dataclass(frozen=True, slots=True)
class NewJob:
    """A job to be queued."""

    kind: str
    task: Mapping[str, Any] = field(hash=False)
    """What to do, as JSON that only its kind reads."""
    subject: str
    """A label for lists and logs, such as the domain to check."""
    requester: str
    """Who requested the job, such as ``user:7``. Requesters are served round-robin."""
    pool: Pool
    checkpoint: Mapping[str, Any] = field(default_factory=dict, hash=False)
    id: int | None = None
    """An ID reserved from the jobs' sequence, if another row has to refer to the job."""
    max_searches: int | None = None
    """The job's limit of billed requests, if that is higher than the default."""


@dataclass(frozen=True, slots=True)
class Job:
    """The columns of a job's row that a worker needs."""

    id: int
    kind: str
    pool: Pool
    subject: str
    state: JobState
    fence: int
    """How many leases the job has had."""
    starts: int
    """Leases since the last saved step whose outcome no worker has reported."""
    attempts: int
    """Errors since the last stored step."""
    pages: int
    """The number of saved steps. When a domain is checked, a step is an archive page."""
    task: Mapping[str, Any] = field(hash=False)
    checkpoint: Mapping[str, Any] = field(hash=False)
    """Where to resume, as JSON that only the job's kind reads."""
    error: str | None = None
    wait_reason: WaitReason | None = None
    """The code of that error, if it has one."""

    def advanced(self, checkpoint: Mapping[str, Any], *, ended: bool = False) -> Job:
        """Return the job as it is after one more stored step."""
        return replace(
            self,
            checkpoint=checkpoint,
            pages=self.pages + 1,
            starts=0,
            attempts=0,
            error=None,
            wait_reason=None,
            state=JobState.DONE if ended else self.state,
        )
