"""What really happened, noted beside the servers and compared with the promises."""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping
from copy import deepcopy
from dataclasses import dataclass, field
from datetime import datetime

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.checks.lifecycle.check import CheckTask
from ppcfetch.errors import ArchiveRejected, ArchiveUnavailable, ArchiveUnreadable
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job
from ppcfetch.queue.lease import Lease, LeaseLimits
from ppcfetch.queue.outcome import ATTEMPTS_IN_OUTAGE, Dead, Outcome

type Shown = tuple[datetime | None, datetime | None]

FACTS = (
    "progress", "starts", "reports", "retries", "calls", "answered_with_errors", "first_looks",
    "commits", "errors", "rejected", "newest", "unreported", "pages", "shown",
    "found", "fetch_pages", "useful", "rejected_cursors",
)  # fmt: skip
"""What is true only as long as the database remembers it."""


@dataclass
class Ledger:
    """The facts of one run; jobs are counted by ID."""

    limits: LeaseLimits
    now: Callable[[], float]
    cost: int = 0
    """How many starts the faults so far may have cost a job."""
    charges: list[tuple[float, int]] = field(default_factory=list)
    """The same fault by fault, each with the time until which it may act."""
    violations: list[str] = field(default_factory=list)
    faults: Counter[str] = field(default_factory=Counter)
    hits: Counter[str] = field(default_factory=Counter)
    """Faults that met running work."""
    acknowledged: set[int] = field(default_factory=set)
    unclear: int = 0
    refused_writes: int = 0
    expired: Counter[str] = field(default_factory=Counter)
    """Leases that were ended early, by what had become of their holder."""
    crashes: Counter[int] = field(default_factory=Counter)
    """How many workers each job has killed after progress."""
    crashed_at: dict[int, float] = field(default_factory=dict)
    complete: int = 0
    slowest: float = 0.0
    looks: dict[tuple[int, str], Mapping[str, datetime | None]] = field(default_factory=dict)
    """What the archive had when a lease asked it last, by job and request ID."""
    progress: dict[int, float] = field(default_factory=dict)
    """When the last page was stored, or the first lease taken."""
    starts: Counter[int] = field(default_factory=Counter)
    reports: Counter[int] = field(default_factory=Counter)
    retries: Counter[int] = field(default_factory=Counter)
    calls: Counter[int] = field(default_factory=Counter)
    answered_with_errors: Counter[int] = field(default_factory=Counter)
    rejected_cursors: Counter[int] = field(default_factory=Counter)
    first_looks: dict[tuple[int, str], frozenset[str]] = field(default_factory=dict)
    commits: Counter[int] = field(default_factory=Counter)
    errors: defaultdict[int, list[type[Exception]]] = field(
        default_factory=lambda: defaultdict(list)
    )
    """What the archive answered since the last page was stored."""
    rejected: set[int] = field(default_factory=set)
    newest: dict[int, Lease] = field(default_factory=dict)
    unreported: dict[int, float] = field(default_factory=dict)
    """When leases began whose end nobody has reported."""
    pages: set[tuple[int, int]] = field(default_factory=set)
    shown: dict[tuple[str, str], Shown] = field(default_factory=dict)
    found: dict[int, set[str]] = field(default_factory=dict)
    fetch_pages: Counter[int] = field(default_factory=Counter)
    useful: Counter[int] = field(default_factory=Counter)
    """The last page of a check that brought an ad new to it, or a date that calls for a lap."""

    def backup(self) -> Mapping[str, object]:
        """Return what is true of the database as it is now."""
        return deepcopy({name: getattr(self, name) for name in FACTS})

    def rewind(self, facts: Mapping[str, object], checks: Collection[int]) -> None:
        """Forget what the database has forgotten, requests as well."""
        for name, value in facts.items():
            setattr(self, name, value)
        self.acknowledged &= set(checks)

    def violation(self, what: str) -> None:
        """Note a broken promise; the run ends soon."""
        self.violations.append(what)

    def fault(self, kind: str, *, hit: bool = True, cost: int = 1, until: float) -> None:
        """Note a fault that happens, whether it met work in flight, and how long it may act."""
        self.faults[kind] += 1
        self.hits[kind] += hit
        self.cost += cost
        self.charges.append((until, cost))

    def left(self, process: str, *, began: float) -> None:
        """Note a process that ends itself because a handler does not stop (L3).

        It needs a cause, and then is one itself: for the starts of jobs that it did not hand back.
        """
        if not any(cost for until, cost in self.charges if until >= began):
            self.violation(f"L3: {process} left without a cause since {began:.2f}")
        self.cost += 1
        self.charges.append((self.now(), 1))

    def started(self, lease: Lease, pool: Pool) -> None:
        """Note a lease that was granted (I3, L3)."""
        job = lease.job
        self.starts[job.id] += 1
        before = self.newest.get(job.id)
        if before is not None and lease.fence <= before.fence:
            self.violation(f"I3: job {job.id} was leased under fence {lease.fence} twice")
        self.newest[job.id] = lease
        self._look_for_cause(job.id)
        since = self.progress.setdefault(job.id, self.now())
        faults = sum(cost for until, cost in self.charges if until >= since)
        if job.starts - 1 > faults:
            self.violation(f"L3: {faults} faults since its last page cost {job.starts - 1} starts")
        if job.pool is not pool:
            self.violation(f"a worker of pool {pool} runs job {job.id} of pool {job.pool}")

    def expired_early(self, job: Job) -> None:
        """L3: a job that keeps losing its workers uses up its starts no faster than leases pass."""
        if job.starts > 1:
            self.violation(f"L3: the lease of job {job.id} ended early at start {job.starts}")

    def crashed(self, culprit: Lease, running: Collection[Lease]) -> None:
        """L3: from its third crash in a row, a job costs no neighbour a second start."""
        job_id, now = culprit.job.id, self.now()
        is_known = (
            self.crashes[job_id] >= 2
            and now - self.crashed_at[job_id] < 10 * self.limits.lease.total_seconds()
            and culprit.lease_id == self.newest.get(job_id, culprit).lease_id
            and not (self.retries[job_id] or self.faults["database rewound"])
        )
        for lease in running:
            if is_known and lease.job.id != job_id and lease.job.starts > 1:
                self.violation(f"L3: job {job_id} cost job {lease.job.id} start {lease.job.starts}")
        self.crashes[job_id] += 1
        self.crashed_at[job_id] = now
        self.fault("crash after progress", until=now)

    def _look_for_cause(self, job_id: int) -> None:
        """L3: a lease ends with a report of its holder or by a fault."""
        before = self.unreported.get(job_id)
        if before is not None and not any(c for until, c in self.charges if until >= before):
            self.violation(f"L3: job {job_id} was leased again without a cause since {before:.2f}")
        self.unreported[job_id] = self.now()

    def reported(self, job_id: int, outcome: Outcome) -> None:
        """Note an outcome that is in the row."""
        self.reports[job_id] += 1
        self.unreported.pop(job_id, None)
        if not isinstance(outcome, Dead) or job_id in self.rejected:
            return
        errors = self.errors[job_id]
        is_outage = errors[-1:] == [ArchiveUnavailable]
        if len(errors) < (ATTEMPTS_IN_OUTAGE if is_outage else self.limits.max_attempts):
            self.violation(f"I7: job {job_id} died of {len(errors)} errors: {outcome.error}")

    def repeated(self, job_id: int) -> None:
        """Note a page of an archive without an end, for which a job may give up at once."""
        self.rejected.add(job_id)

    def retried(self, job_id: int) -> None:
        """Note that an operator wants a dead job to run again."""
        self.retries[job_id] += 1
        self.rejected.discard(job_id)

    def stored(self, lease: Lease, number: int, page: ArchivePage) -> None:
        """Note a page that was committed (I3, I4)."""
        job = lease.job
        if lease.lease_id != self.newest[job.id].lease_id:
            self.violation(f"I3: lease {lease.fence} of job {job.id} wrote, but is not its newest")
        if (job.id, number) in self.pages:
            self.violation(f"I3: page {number} of job {job.id} was stored twice")
        self.pages.add((job.id, number))
        self.commits[job.id] += 1
        self.progress[job.id] = self.now()
        self.errors[job.id] = []
        fetch_id = CheckTask.from_json(job.task).check_id
        self.fetch_pages[fetch_id] += 1
        known = self.found.get(fetch_id, set())
        if any(ad.creative_id not in known for ad in page.ads):
            self.useful[fetch_id] = self.fetch_pages[fetch_id]
        for ad in page.ads:
            key = (job.subject, ad.creative_id)
            self.found.setdefault(fetch_id, set()).add(ad.creative_id)
            first, last = self.shown.get(key, (ad.first_shown, ad.last_shown))
            if _later(last, ad.last_shown) != last:
                self.useful[fetch_id] = self.fetch_pages[fetch_id]
            self.shown[key] = _earlier(first, ad.first_shown), _later(last, ad.last_shown)

    def asked(self, job: Job, *, granted: bool) -> None:
        """Note a call to the archive (I7, I11)."""
        if not granted:
            self.violation(f"I11: job {job.id} asked the archive without a permit")
        self.calls[job.id] += 1

    def looked(self, lease: Lease, truth: Mapping[str, datetime | None] | None) -> None:
        """Note what was there to see when a run asked."""
        if truth is not None:
            self.first_looks.setdefault(_fetch_of(lease), frozenset(truth))
            self.looks[lease.job.id, lease.lease_id] = truth

    def completed(
        self, lease: Lease, held: Mapping[str, datetime | None], *, is_one_look: bool
    ) -> None:
        """Compare a check that is done with what the archive had (I4).

        Every ad that was there when it began must be held. If its last lap was a look at one
        moment, so must every ad of that moment, with the date that it had then.
        """
        truth = self.looks.get((lease.job.id, lease.lease_id))
        if truth is None:
            return
        self.complete += 1
        check = _fetch_of(lease)
        if missed := self.first_looks[check] - held.keys():
            self.violation(f"I4: fetch {check} is done without {sorted(missed)[:4]}")
        if is_one_look and held != truth:
            wrong = sorted(held.items() ^ truth.items(), key=str)[:4]
            self.violation(f"I4: fetch {check} is done and differs in {wrong}")

    def answered_badly(self, job_id: int, error: Exception) -> None:
        """Note an error that the archive gave."""
        self.errors[job_id].append(type(error))
        self.answered_with_errors[job_id] += 1
        is_again = self.errors[job_id].count(ArchiveUnreadable) > 1
        if is_again or isinstance(error, ArchiveRejected):
            self.rejected.add(job_id)


def _fetch_of(lease: Lease) -> tuple[int, str]:
    return CheckTask.from_json(lease.job.task).check_id, lease.job.subject


def _earlier(one: datetime | None, other: datetime | None) -> datetime | None:
    return min(one, other) if one and other else one or other


def _later(one: datetime | None, other: datetime | None) -> datetime | None:
    return max(one, other) if one and other else one or other
