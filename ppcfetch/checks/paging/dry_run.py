"""Send the requests of a domain's first check as a worker would, without a queue or a database.

`cli.recording` uses this to record the ad archive's responses. No ads are stored.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import timedelta

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.archive.egress import Permit
from ppcfetch.archive.ports import Archive
from ppcfetch.archive.sources.source import Source
from ppcfetch.checks.lifecycle.check import CHECK_JOB, CheckTask
from ppcfetch.checks.paging.billing import CheckHistory, Provider
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.run_job import Progress, run_job
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnreadable, Retryable
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job, JobState
from ppcfetch.queue.lease import Lease, LeaseHolder


def dry_run(
    domain: DomainName, archive: Archive, source: Source, take_turn: Callable[[], str]
) -> None:
    """Read all pages of a domain's ads.

    `take_turn` waits for the rate limit, and returns the egress (proxy or direct route) to use.
    Raises: the first error that would interrupt a worker's job.
    """
    job = Job(
        id=0,
        kind=CHECK_JOB,
        pool=Pool.INTERACTIVE,
        subject=domain.name,
        state=JobState.RUNNING,
        fence=1,
        starts=1,
        attempts=0,
        pages=0,
        task=CheckTask(0, domain).to_json(),
        checkpoint={},
    )
    run = _RunInMemory(Lease(job, job.fence, LeaseHolder("", ""), lease_id=""))
    provider = None
    if source.is_billed:
        provider = Provider(source.name, lambda _task: CheckHistory())
    for _progress in run_job(
        run,
        archive=archive,
        pages=run,
        rate_limiter=_BlockingRateLimiter(take_turn),
        clock=SystemClock(),
        max_wait=timedelta(0),
        provider=provider,
    ):
        pass


@dataclass(slots=True)
class _RunInMemory:
    """Implements `JobRun` and `Pages`, with just enough state to detect an endless listing."""

    lease: Lease
    found: set[str] = field(default_factory=set)
    barren: int = 0
    """The number of consecutive pages without a new ad."""

    def check(self) -> None:
        """Do nothing, since nobody can take this lease away."""

    def advanced(self, job: Job) -> None:
        self.lease = replace(self.lease, job=job)

    def write_page(self, lease: Lease, page: ArchivePage, checkpoint: Checkpoint) -> Progress:
        new_ids = {ad.creative_id for ad in page.ads} - self.found
        self.found |= new_ids
        if new_ids:
            self.barren = 0
        else:
            self.barren += 1
        job = lease.job.advanced(checkpoint.to_json(), ended=checkpoint.ended)
        return Progress(job, len(new_ids), changed=0, found=len(self.found), barren=self.barren)


@dataclass(frozen=True, slots=True)
class _BlockingRateLimiter:
    """A `RateLimiter` without cooldowns, so that any failure ends the dry run."""

    take_turn: Callable[[], str]

    def acquire(self, _pool: Pool) -> Permit:
        return Permit(self.take_turn())

    def succeeded(self, permit: Permit) -> None: ...

    def failed(self, permit: Permit, error: Retryable) -> None: ...

    def suspect(self, permit: Permit, error: ArchiveUnreadable) -> None: ...
