"""The database in memory answers any sequence of calls as PostgreSQL does."""

import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import AdFormat
from ppcfetch.checks.lifecycle.check import Check, CheckReason
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest, RequestedCheck
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import PpcFetchError
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job
from ppcfetch.queue.lease import Lease, LeaseHolder
from ppcfetch.queue.outcome import Dead, Done, HandBack, Outcome, Postpone, RetryLater, Spill
from ppcfetch.queue.ports import LeaseRequest
from tests.contract.database_rig import FakeRig, RealRig, Rig, an_ad
from tests.support.fakes.tables import ZERO

pytestmark = pytest.mark.proof

CALLS = 100
SEEDS = 4

STEP = timedelta(seconds=30)
DOMAINS = ["one.example", "two.example", "three.example"]
HOLDERS = [LeaseHolder(name, process) for name in ("anna", "bert") for process in ("p1", "p2")]
OUTCOMES: list[Outcome] = [
    *[RetryLater(STEP, "cut body")] * 3,
    *[Postpone(STEP * 3, "429")] * 2,
    *[HandBack()] * 3,
    Spill(),
    Dead("wrong shape"),
    Done(),
]

type Call = Callable[[Rig], object]


@dataclass(slots=True)
class Story:
    """Draws random calls about the jobs, checks and leases seen so far."""

    dice: random.Random
    checks: set[int] = field(default_factory=set)
    jobs: set[int] = field(default_factory=set)
    leases: list[Lease] = field(default_factory=list)

    def call(self) -> Call:
        """Return the next call."""
        acts = [*[self._ask] * 2, *[self._pass_time] * 2, self._sweep]
        if self.jobs:
            acts += [*[self._take] * 8, self._cancel, self._retry, self._look]
        if self.leases:
            acts += [*[self._settle] * 3, *[self._write] * 4, self._beat, self._give_back]
        return self.dice.choice(acts)()

    def learn(self, reply: object) -> None:
        """Remember the IDs and leases in a reply."""
        if isinstance(reply, RequestedCheck):
            self.checks.add(reply.check.id)
            self.jobs.update(job_id for job_id, _ in reply.jobs)
        if isinstance(reply, dict):
            self.leases += [answer for answer in reply.values() if isinstance(answer, Lease)]

    def _ask(self) -> Call:
        request = CheckRequest(
            DomainName(self.dice.choice(DOMAINS)),
            self.dice.choice(list(CheckReason)),
            asked_by=self.dice.choice([None, 1]),
            force=self.dice.random() < 0.5,
            limits=CheckLimits(max_age=STEP * 4, at_once=2),
        )
        return lambda rig: rig.checks.request(request)

    def _take(self) -> Call:
        newest = [*sorted(self.jobs)[-4:], 999]
        ids = self.dice.sample(newest, self.dice.randrange(1, len(newest) + 1))
        holder = self.dice.choice(HOLDERS)
        lease_requests = [
            # No two processes ever send the same request ID.
            LeaseRequest(job_id, f"{holder} {self.dice.randrange(5)}")
            for job_id in ids
        ]
        pool = self.dice.choice(list(Pool))
        return lambda rig: dict(rig.jobs.take_lease(lease_requests, holder=holder, pool=pool))

    def _settle(self) -> Call:
        reports = [(lease, self.dice.choice(OUTCOMES)) for lease in self._some_leases()]
        return lambda rig: rig.jobs.settle(reports)

    def _write(self) -> Call:
        lease = self.leases[-1 - min(self.dice.randrange(4), len(self.leases) - 1)]
        ads = [
            replace(
                an_ad(self.dice.randrange(8)),
                format=self.dice.choice(list(AdFormat)),
                first_shown=self.dice.choice([None, ZERO, ZERO + STEP]),
            )
            for _ in range(self.dice.randrange(5))
        ]
        last, late = self.dice.random() < 0.2, int(self.dice.random() < 0.2)

        def write(rig: Rig) -> object:
            # As after the last committed page, or as before it, when its answer was lost.
            pages = max(rig.row(lease.job.id).pages - late, 0)
            return rig.write(replace(lease, job=replace(lease.job, pages=pages)), ads, last=last)

        return write

    def _beat(self) -> Call:
        leases = self._some_leases()
        return lambda rig: rig.jobs.renew_leases(leases)

    def _give_back(self) -> Call:
        leases = self._some_leases()
        return lambda rig: rig.jobs.refund_starts(leases)

    def _cancel(self) -> Call:
        fetch_id = self._one(self.checks)
        return lambda rig: rig.checks.cancel(fetch_id)

    def _retry(self) -> Call:
        job_id = self._one(self.jobs)
        return lambda rig: rig.dead.retry(job_id)

    def _look(self) -> Call:
        return lambda rig: rig.jobs.actively_held(self.jobs)

    def _sweep(self) -> Call:
        holder = self.dice.choice(HOLDERS)
        return lambda rig: (
            rig.due.acquire_lock(holder, STEP * 2),
            rig.due.admit(self.jobs),
            rig.due.list_due_jobs(None, 100),
        )

    def _pass_time(self) -> Call:
        length = STEP * self.dice.randrange(1, 4)
        return lambda rig: rig.passes(length)

    def _one(self, ids: set[int]) -> int:
        return self.dice.choice(sorted(ids))

    def _some_leases(self) -> list[Lease]:
        """Return recent leases, at most one of each job."""
        recent = {lease.job.id: lease for lease in self.leases[-5:]}
        return self.dice.sample(list(recent.values()), self.dice.randrange(len(recent)) + 1)


@pytest.mark.ci_cases("2")
@pytest.mark.parametrize("seed", range(SEEDS))
def test_both_databases_give_the_same_replies(postgres: RealRig, seed: int) -> None:
    fake, story = FakeRig(), Story(random.Random(seed))
    for rig in (fake, postgres):
        rig.let_in(window=2)
    kinds = set()

    for number in range(CALLS):
        call = story.call()
        expected, real = reply(fake, call), reply(postgres, call)
        kinds.add(type(real))
        assert timeless(real) == timeless(expected), f"call {number} of seed {seed}"
        story.learn(real)
        assert everything(postgres, story) == everything(fake, story), f"call {number}"

    assert len(story.leases) > 2
    assert len(kinds) > 4


def reply(rig: Rig, call: Call) -> object:
    """Return the result of a call, or the type of its error."""
    try:
        return call(rig)
    except PpcFetchError as error:
        return type(error)


def timeless(value: object) -> object:
    """Return a reply without the times, because the clocks differ."""
    if isinstance(value, RequestedCheck):
        return timeless(value.check), value.jobs, value.joined
    if isinstance(value, Check):
        ended, started = value.finished_at is not None, value.started_at is not None
        bare = replace(value, asked_at=ZERO, started_at=None, finished_at=None)
        return bare, started, ended
    return list(value) if isinstance(value, tuple) else value


def everything(rig: Rig, story: Story) -> tuple[list[Job | None], list[object]]:
    """Return all rows that the story knows."""
    return (
        [rig.job(job_id) for job_id in sorted(story.jobs)],
        [timeless(rig.checks.get(fetch_id)) for fetch_id in sorted(story.checks)],
    )
