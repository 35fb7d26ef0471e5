"""Watch a run from outside, end it when everything is done, and compare it with the promises."""

from collections import Counter
from typing import TYPE_CHECKING

from ppcfetch.checks.lifecycle.check import CHECK_JOB, CheckState
from ppcfetch.checks.paging.run_job import MAX_BARREN_PAGES
from ppcfetch.queue.job import ACTIVE_JOB_STATES, JobState
from ppcfetch.queue.outcome import MAX_DELAY
from tests.simulation.process import Process
from tests.support.fakes.tables import JobRow

if TYPE_CHECKING:
    from tests.simulation.world import World

ROUND_IN_LEASES = 0.25
"""How often workers look for deliveries that nobody works on."""
MAX_LEASES_BEHIND_POISON = 3.0
MAX_PAGES_AGAIN = 3
"""How often a check may read as many pages as it needed to find all its ads."""
MAX_LEASES_TO_END = 60.0
MAX_LEASES_TO_FORGET = 6.0
LONGEST_REST = MAX_DELAY.total_seconds()
"""How long a job may rest after the last of many errors."""


class Judge:
    """The judge of one run; I, L and their numbers name the promises."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.is_over = False
        self.quiet_since: float | None = None
        self.patience = 0.0
        """By how many seconds the database's clock was set back."""
        self._lease = world.limits.lease.total_seconds()
        self._look = self._lease / 4
        self._waited: Counter[int] = Counter()
        self._seen: dict[int, object] = {}

    def watch(self) -> None:
        """Look every quarter of a lease; the body of an actor."""
        world = self.world
        while not self.is_over:
            world.scheduler.sleep(self._look)
            if world.ledger.violations:
                self.is_over = True
            elif world.fates.are_over and not world.asking:
                self.quiet_since = self.quiet_since or world.scheduler.now
                self._look_for_progress()
                self._look_for_end(self.quiet_since)

    def _look_for_end(self, since: float) -> None:
        if not self._leftovers():
            self.is_over = True
        elif self.world.scheduler.now - since > MAX_LEASES_TO_END * self._lease + LONGEST_REST:
            self._accuse(f"I6, I12: left over: {'; '.join(self._leftovers())}")

    def _look_for_progress(self) -> None:
        """I8: with a free slot in its pool no job waits longer than `_longest_wait`."""
        free = [one for one in self.world.processes if one.has_free_slot]
        for job_id, row in self.world.database.jobs.items():
            now = row.job, row.due_at
            idle = self._waits(row) and any(_may_run(one, row) for one in free)
            idle = idle and self._seen.get(job_id) == now
            self._waited[job_id] = self._waited[job_id] + 1 if idle else 0
            self._seen[job_id] = now
            waited = self._waited[job_id] * self._look - self.patience
            leases = max(waited / self._lease, 0)
            self.world.ledger.slowest = max(self.world.ledger.slowest, leases)
            if leases > self._longest_wait(row):
                self._accuse(f"I8: job {job_id} waited for {leases:.1f} leases: {row.job}")

    def _longest_wait(self, row: JobRow) -> float:
        """Return how many leases a job may wait: until its lease has expired and somebody looks.

        After the clock of Redis was set back, a worker has to see the delivery twice. A new group
        delivers it again in the next round, and its age begins anew. A suspect can wait for a job
        that keeps killing its workers.
        """
        faults = self.world.ledger.faults
        has_killer = faults["poison"] or faults["crash after progress"]
        if has_killer and self.world.database.is_suspect(row):
            return MAX_LEASES_BEHIND_POISON
        again = bool(faults["redis clock back"]) + bool(faults["group destroyed"])
        return 1 + ROUND_IN_LEASES * (1 + again)

    def _waits(self, row: JobRow) -> bool:
        if row.job.state is JobState.QUEUED:
            return row.due_at <= self.world.database.moment()
        held = [one.leases.get(row.job.id) for one in self.world.processes]
        fences = {one.lease.fence for one in held if one is not None}
        return row.job.state is JobState.RUNNING and row.job.fence not in fences

    def _leftovers(self) -> list[str]:
        """I6, I12: what is neither ended nor cleared away."""
        database, redis = self.world.database, self.world.redis
        left = [f"{row.job}" for row in self._walks() if row.job.state in ACTIVE_JOB_STATES]
        left += [f"{f}" for f in database.checks.values() if f.state is CheckState.ACTIVE]
        for pool, stream in redis.state.streams.items():
            pending = stream.group.pending if stream.group else {}
            if stream.entries or pending:
                left.append(f"{pool}: {stream.entries} {pending}")
        if redis.state.live:
            left.append(f"live: {redis.state.live}")
        return left

    def _walks(self) -> list[JobRow]:
        return [row for row in self.world.database.jobs.values() if row.job.kind == CHECK_JOB]

    def _accuse(self, what: str) -> None:
        self.world.ledger.violation(what)

    # At the end

    def audit(self) -> None:
        """Compare what is stored with what was served."""
        self._requests()
        self._ads()
        self._work()
        self._unknown()
        self._names()

    def _requests(self) -> None:
        database = self.world.database
        lost = self.world.ledger.acknowledged - database.checks.keys()
        if lost:
            self._accuse(f"I1: acknowledged fetches {lost} have no row")
        jobs = Counter(database.check_of(row.job).id for row in self._walks())
        if any(count != 1 for count in jobs.values()) or jobs.keys() != database.checks.keys():
            self._accuse(f"I2: a request made more than one job, or none: {jobs}")

    def _ads(self) -> None:
        ledger, database = self.world.ledger, self.world.database
        stored = {
            (domain, creative): (row.ad.first_shown, row.ad.last_shown)
            for (domain, _, creative), row in database.ads.items()
        }
        if stored != ledger.shown:
            wrong = stored.items() ^ ledger.shown.items()
            self._accuse(f"I4, I5: stored and served differ in {sorted(wrong, key=str)[:4]}")
        counts = Counter(domain for domain, _ in stored)
        for domain, known in database.domains.items():
            if known.ads != counts[domain]:
                self._accuse(f"I5: {domain} counts {known.ads} ads and holds {counts[domain]}")
        for check in database.checks.values():
            found = ledger.found.get(check.id, set())
            if (check.found, check.pages) != (len(found), ledger.fetch_pages[check.id]):
                self._accuse(f"I5: fetch {check} was served {len(found)} ads")
            if check.pages > MAX_PAGES_AGAIN * (ledger.useful[check.id] + MAX_BARREN_PAGES):
                self._accuse(f"I6: fetch {check.id} read {check.pages} pages for nothing new")
            whole = self.world.archive.creatives(check.domain.name)
            if self.world.archive.is_still and check.state is CheckState.DONE and found != whole:
                self._accuse(f"I4: fetch {check.id} is done without {whole ^ found}")
            row = database.job_of(check)
            if check.state is CheckState.DONE and (not row or row.job.state is not JobState.DONE):
                self._accuse(f"I4: fetch {check.id} is done although its job is {row}")

    def _work(self) -> None:
        """I7: each start has a cause, and each start asks for one page more than it stores."""
        ledger = self.world.ledger
        for row in self._walks():
            job_id = row.job.id
            causes = 1 + ledger.cost + ledger.reports[job_id] + ledger.retries[job_id]
            if ledger.starts[job_id] > causes:
                self._accuse(f"I7: job {job_id} started {ledger.starts[job_id]} of {causes} times")
            # A worker whose lease a promoted standby does not know asks for one more page.
            lost_leases = ledger.faults["database rewound"]
            pages = ledger.commits[job_id] + ledger.starts[job_id] + lost_leases
            if len(self.world.archive.ways) > 1:
                pages += ledger.answered_with_errors[job_id]  # requested again over another egress
            else:
                pages += ledger.rejected_cursors[job_id]  # the same run begins again at the top
            if ledger.calls[job_id] > pages:
                self._accuse(f"I7: job {job_id} asked {ledger.calls[job_id]} of {pages} times")
            worn_out = row.job.state is JobState.DEAD and "started" in str(row.job.error)
            poisoned = row.job.subject == self.world.archive.poison
            # A job that kills its workers may cost each of its neighbours one start.
            others = ledger.cost if poisoned else ledger.cost - max(ledger.faults["poison"] - 1, 0)
            if job_id not in ledger.crashes:  # One that saves pages is known after two crashes.
                others -= sum(max(crashes - 2, 0) for crashes in ledger.crashes.values())
            if worn_out and others < self.world.limits.max_starts:
                self._accuse(f"L3: {others} faults killed job {job_id}: {row.job.error}")
            if poisoned and row.job.state not in {JobState.DEAD, JobState.CANCELLED}:
                self._accuse(f"the poison job {job_id} is {row.job.state}")

    def _unknown(self) -> None:
        """A job that only a newer release can run waits for it, and costs nothing."""
        for row in self.world.database.jobs.values():
            touched = row.job.state is not JobState.QUEUED or row.job.starts or row.job.fence
            if row.job.kind != CHECK_JOB and touched:
                self._accuse(f"a job of an unknown kind was not left alone: {row.job}")

    def _names(self) -> None:
        """I12: no more names are owned than processes ever ran, and idle ones are forgotten."""
        redis, world = self.world.redis, self.world
        if world.ledger.faults["redis clock back"] or world.ledger.faults["redis clock forward"]:
            return  # name locks and idle times last as much longer as the clock went back
        owned = [name for name in redis.state.names if redis.owner(name) is not None]
        if len(owned) > world.posts + sum(world.ledger.faults.values()):
            self._accuse(f"I12: {len(owned)} names are owned")
        quiet = world.scheduler.now - (self.quiet_since or world.scheduler.now)
        for pool, stream in redis.state.streams.items():
            for name, seen in (stream.group.consumers if stream.group else {}).items():
                idle = (redis.now() - seen) / self._lease
                if idle > MAX_LEASES_TO_FORGET and quiet > MAX_LEASES_BEHIND_POISON * self._lease:
                    self._accuse(f"I12: {pool} still knows {name}, idle for {idle:.0f} leases")


def _may_run(process: Process, row: JobRow) -> bool:
    """Return whether a process with a free slot could run a job: of suspects only one at a time."""
    runs_suspect = any(held.is_suspect for held in process.leases.all())
    is_suspect = process.world.database.is_suspect(row)
    return process.post.pool is row.job.pool and not (is_suspect and runs_suspect)
