"""The database in memory: rows, a virtual clock, faults, and the end of checks.

What the SQL does in one transaction is one call under one lock here. Nothing is changed before
everything was checked, so that a refusal leaves no trace.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from threading import RLock

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.check import CHECK_JOB, Check, CheckKind, CheckState, CheckTask
from ppcfetch.checks.lifecycle.coverage import assess
from ppcfetch.checks.lifecycle.ending import EndedCheck, decide_ending
from ppcfetch.checks.lifecycle.remainder import EarlierChecks
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.page_changes import AdRow
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.job import ACTIVE_JOB_STATES, Job
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseLimits
from ppcfetch.queue.pause import Pause
from tests.support.builders import a_limits

ZERO = datetime(2026, 1, 1, tzinfo=UTC)
LIMITS = a_limits(max_starts=3, max_attempts=5)


@dataclass(slots=True)
class JobRow:
    """A job and what only the database knows of it."""

    job: Job
    due_at: datetime
    holder: LeaseHolder | None = None
    request: str | None = None
    recovered_from: str | None = None
    recoveries: tuple[datetime, ...] = ()
    start_given_back: bool = False
    beat_at: datetime = ZERO
    progressed_at: datetime | None = None
    finished_at: datetime | None = None
    taken_at: datetime | None = None
    discarded: bool = False
    at_ceiling: bool = False
    admitted: bool = True
    requester: str = ""
    turn: int = 0
    locked_on: int | None = None
    """The run of the server in which its holder had a session; None without evidence."""

    def is_under(self, lease: Lease) -> bool:
        """Return whether a lease is the row's newest."""
        return self.request == lease.lease_id

    def change(self, **values: object) -> None:
        """Write columns of the job."""
        self.job = replace(self.job, **values)  # type: ignore[arg-type]


@dataclass(slots=True)
class DomainRow:
    """A domain's marks and counters."""

    checked_at: datetime | None = None
    attempted_at: datetime | None = None
    complete_fetch_id: int | None = None
    total: TotalRange | None = None
    ads: int = 0
    mark: datetime | None = None
    walked_at: datetime | None = None
    walked_ads: int | None = None


@dataclass(frozen=True, slots=True)
class LoggedPage:
    """A line of the page log."""

    fence: int
    holder: LeaseHolder
    new: int
    changed: int
    written_at: datetime


STORED = (
    "jobs", "checks", "barren", "start_marks", "domains", "ads", "page_log", "turn", "errors",
    "numbers",
)  # fmt: skip
"""What a backup holds; pauses are left out, since an operator repeats what was lost of them."""


@dataclass(slots=True)
class Tables:
    """Everything that is stored, and the server's faults."""

    limits: LeaseLimits = LIMITS
    runs: frozenset[str] = frozenset({CHECK_JOB})
    now: Callable[[], float] = lambda: 0.0
    """Return seconds; `advance` adds to them."""
    down: bool = False
    read_only: bool = False
    full: bool = False
    """Whether there is no room for pages; everything else still fits."""
    lose_next_reply: bool = False
    jobs: dict[int, JobRow] = field(default_factory=dict)
    checks: dict[int, Check] = field(default_factory=dict)
    barren: Counter[int] = field(default_factory=Counter)
    """By check, the pages since the last one with an ad that was new to it."""
    start_marks: dict[int, datetime | None] = field(default_factory=dict)
    domains: dict[str, DomainRow] = field(default_factory=dict)
    ads: dict[tuple[str, str, str], AdRow] = field(default_factory=dict)
    page_log: dict[tuple[int, int], LoggedPage] = field(default_factory=dict)
    window: int = 8
    turn: tuple[LeaseHolder, datetime] | None = None
    errors: dict[str, str] = field(default_factory=dict)
    pauses: dict[Pool, Pause] = field(default_factory=dict)
    numbers: Counter[str] = field(default_factory=Counter)
    server_run: int = 0
    """Rises with each restart and failover."""
    absent: set[str] = field(default_factory=set)
    """Processes without a session."""
    pooled: set[str] = field(default_factory=set)
    """Processes whose sessions show nothing."""
    _ahead: timedelta = timedelta(0)
    _one_at_a_time: RLock = field(default_factory=RLock)

    def advance(self, length: timedelta) -> None:
        """Let time pass; a negative length sets the clock back."""
        self._ahead += length

    def backup(self) -> Mapping[str, object]:
        """Return a copy of all rows and sequences."""
        return deepcopy({name: getattr(self, name) for name in STORED})

    def rewind(self, backup: Mapping[str, object]) -> None:
        """Continue from a backup, as a standby does that was promoted some commits behind."""
        for name, value in backup.items():
            setattr(self, name, value)
        self.server_run += 1

    def moment(self) -> datetime:
        """The database's clock."""
        return ZERO + timedelta(seconds=self.now()) + self._ahead

    def next(self, sequence: str) -> int:
        """Return the next number of a sequence."""
        self.numbers[sequence] += 1
        return self.numbers[sequence]

    @contextmanager
    def call(self, *, writes: bool = True) -> Iterator[None]:
        """One transaction."""
        with self._one_at_a_time:
            if self.down:
                raise DatabaseUnavailable("the database is unavailable")
            if self.read_only and writes:
                raise DatabaseUnavailable("the database is read-only")
            yield
            if self.lose_next_reply:
                self.lose_next_reply = False
                raise DatabaseUnavailable("the database's answer was lost")

    def check_of(self, job: Job) -> Check:
        """Return the check that a job belongs to."""
        return self.checks[CheckTask.from_json(job.task).check_id]

    def job_of(self, check: Check) -> JobRow | None:
        """Return the job of a check, None when it was deleted."""
        return self.jobs.get(check.job_id or 0)

    def close(self, job_ids: Collection[int], *, saw_all: bool = False) -> int:
        """End the active checks whose jobs have ended; return how many."""
        over = [
            check
            for check in self.checks.values()
            if check.job_id in job_ids
            and check.state is CheckState.ACTIVE
            and not ((row := self.job_of(check)) and row.job.state in ACTIVE_JOB_STATES)
        ]
        for check in over:
            self._note_end(check, saw_all=saw_all)
        return len(over)

    def _note_end(self, fetch: Check, *, saw_all: bool) -> None:
        """End a check. The fake compares it with no earlier check: only PostgreSQL does that."""
        moment, row = self.moment(), self.job_of(fetch)
        reading = Checkpoint.from_json(row.job.checkpoint if row else {}).reading
        check = EndedCheck(
            id=fetch.id,
            domain=fetch.domain.name,
            kind=fetch.kind,
            pages=fetch.pages,
            found=fetch.found,
            coverage=assess(
                reading, now=moment, found=fetch.found, total=fetch.total, earlier=EarlierChecks()
            ),
            job_state=row.job.state if row else None,
            error=row.job.error if row else None,
            needs_consent=row is not None and row.at_ceiling,
        )
        ending = decide_ending(check)
        domain = self.domains[fetch.domain.name]
        complete = ending.state is CheckState.DONE
        unseen = max(domain.ads - fetch.found, 0) if saw_all and complete else None
        self.checks[fetch.id] = replace(
            fetch,
            state=ending.state,
            finished_at=moment,
            error=ending.error,
            unseen=unseen,
            needs_consent=check.at_ceiling,
            broke_off=check.coverage.broke_off,
            has_recent_gap=check.coverage.has_recent_gap,
        )
        if complete and fetch.id >= (domain.complete_fetch_id or 0):
            domain.mark = self.start_marks.get(fetch.id) if fetch.in_order else None
            if fetch.kind is CheckKind.FULL:
                domain.walked_at, domain.walked_ads = moment, fetch.found
        domain.attempted_at = moment
        domain.total = fetch.total or domain.total
        if complete:
            domain.checked_at = moment
            domain.complete_fetch_id = max(domain.complete_fetch_id or 0, fetch.id)
