"""What is known about a job (`Situation`), and the same in words (`Explanation`)."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import NamedTuple

from ppcfetch.catalogue.backlog import Backlog
from ppcfetch.checks.permits.forecast import Forecast
from ppcfetch.checks.permits.upcoming import Upcoming
from ppcfetch.operations.jobs import JobView
from ppcfetch.operations.servers import Diagnosis
from ppcfetch.operations.stream_inspector import MessageLocation
from ppcfetch.queue.lease import LeaseLimits
from ppcfetch.queue.pause import Pause


class Reason(NamedTuple):
    """Why a job is delayed, and what will end the delay."""

    why: str
    next_step: str


@dataclass(frozen=True, slots=True)
class Situation:
    """Everything that is known about a job at one moment."""

    job: JobView
    now: datetime
    """The time of the database."""
    limits: LeaseLimits
    max_sweep_gap: timedelta
    """The longest time until the next sweep."""
    ahead: int = 0
    """How many jobs are ahead in the queue, up to `reading._MAX_JOBS_AHEAD`."""
    admitted: bool = True
    """Whether the job's turn has come, so that it may be published to Redis."""
    pause: Pause | None = None
    """The current pause of the job's pool, if any."""
    server_outages: tuple[Diagnosis, ...] = ()
    """The diagnoses of servers that are unreachable or refuse writes."""
    sweep_errors: tuple[str, ...] = ()
    """Why sweeps fail to admit or publish jobs at the moment."""
    workers: int | None = None
    """The pool's number of live workers. None without Redis, as are `message` and `owner`."""
    message: MessageLocation | None = None
    owner: str | None = None
    """The process that now uses the lease holder's consumer name, such as `bulk.1`."""
    cooldown: timedelta = timedelta(0)
    """The remaining cooldown, during which no request may be sent to the ad archive."""
    needs_permit: bool = False
    """Whether the job's admission depends on the rate limit."""
    is_holder_dead: bool = False
    """Whether the worker that holds the job's lease has crashed, or reaches neither server."""
    is_holder_cut_off: bool = False
    is_suspect: bool = False
    """Whether the job recently lost a worker. Each worker runs only one such job at a time."""
    live_consumers: frozenset[str] = frozenset()
    budget_reason: Reason | None = None
    """Why the provider's plan or the daily budget allows none of the job's requests, if so."""

    @property
    def last_heartbeat_at(self) -> datetime:
        """The time of the job's last heartbeat, or else of its creation."""
        return self.job.beat_at or self.job.created_at

    @property
    def lease_ends_at(self) -> datetime:
        """When the job's lease expires, unless a heartbeat renews it."""
        return self.last_heartbeat_at + self.limits.lease

    @property
    def last_progress_at(self) -> datetime | None:
        """When the job last saved a page or was leased, whichever is later."""
        times = [time for time in (self.job.progressed_at, self.job.taken_at) if time]
        return max(times, default=None)

    @property
    def has_redis(self) -> bool:
        """Whether Redis has answered, so that the workers and the job's message are known."""
        return self.workers is not None


@dataclass(frozen=True, slots=True)
class Explanation:
    """A job's status in words: where it is (`place`), why, and what happens next."""

    job: JobView
    place: str
    since: datetime | None
    """When the job reached this status, as far as its row shows."""
    why: tuple[str, ...]
    """The reasons why the job is delayed or has stopped."""
    what_next: str
    holder: str | None = None
    """The worker that runs the job. The two ages below refer to its lease."""
    beat_age: timedelta | None = None
    progress_age: timedelta | None = None
    backlog: Backlog | None = None
    """The ads of the job's domain whose text and pictures have yet to be read."""
    forecast: Forecast | None = None
    """Set, like `upcoming`, only by `explain_job` for a job that waits for the rate limit."""
    upcoming: Sequence[Upcoming] = ()
    waits_for_budget: bool = False
    """Whether the job waits for the provider's plan or the daily budget, not the rate limit."""
