"""One crash of a worker: another worker finishes its jobs, and the result is compared."""

import signal
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import mkdtemp
from time import monotonic

from redis import Redis

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, request_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.settings import load_settings
from ppcfetch.wiring.site import Services, open_site
from tests.e2e.crash_points import Point
from tests.e2e.crashing_worker import REACHED, VARIABLE
from tests.e2e.deployment import Deployment, Process, assert_truth
from tests.e2e.fork_server import ForkServer
from tests.e2e.true_events import wrong_events
from tests.support.tiers import IS_SOAK
from tests.support.waiting import PATIENCE, wait_until

LEASE_SECONDS = 1.0
SLEEP_LEASES = 3
MAX_LEASES = 12 if IS_SOAK else PATIENCE / LEASE_SECONDS
"""On an idle machine everything ends within five. Only `make soak` expects such a machine."""
MAX_STARTS = 5
MAX_LEASES_OF_A_JOB = 6
CAUSES = ("job.handed_back", "job.spilled", "job.waited", "lease.lost")
"""What ends a lease of a healthy worker early, also missed heartbeats on a busy machine."""
INTERACTIVE = ("interactive",)
STREAM = "{ppcfetch}:interactive"
GROUP = "workers"
SETTINGS = {
    "PPCFETCH_LEASE_SECONDS": str(LEASE_SECONDS),
    "PPCFETCH_SWEEP_SECONDS": "0.5",
    "PPCFETCH_STALL_SECONDS": "60",
    "PPCFETCH_MAX_STARTS": str(MAX_STARTS),
}


class NotReached(AssertionError):
    """The worker did not reach the point: another thread was faster, or the machine too slow."""


class Late(AssertionError):
    """The jobs took too long or too many leases: something is wrong, or the machine is too busy."""


@dataclass(frozen=True)
class Lane:
    """Cases in the same lane run one after the other; each lane has its own part of the servers."""

    number: int
    archive: str
    redis: str
    fork_server: ForkServer
    folder: Path
    database: Callable[[], str]


@dataclass
class Case:
    """One kind of crash at one point."""

    point: Point
    action: str
    domain: str
    lane: Lane = field(init=False)
    deployment: Deployment = field(init=False)
    _others: list[Process] = field(default_factory=list)

    @property
    def unpublished_domain(self) -> str:
        """Return the domain whose job has no message."""
        return f"ads-{self.lane.number}.example"

    @property
    def name(self) -> str:
        """Return the name of the case."""
        point = self.point
        kind = ":advertiser" if DomainName(self.domain).advertiser_id else ""
        return f"{point.name}:{point.setting}:{point.count}:{self.action}{kind}"

    def run(self) -> None:
        """Let a worker crash, and compare everything when another one has finished its jobs."""
        folder = Path(mkdtemp(prefix=self.name.replace("/", "-"), dir=self.lane.folder))
        self.deployment = Deployment(folder, self.lane.database(), self.lane.redis, dict(SETTINGS))
        self.deployment.archive, self.deployment.fork_server = (
            self.lane.archive,
            self.lane.fork_server,
        )
        with Redis.from_url(self.deployment.redis) as redis:
            redis.flushdb()
        try:
            self._run()
        finally:
            self.deployment.stop()

    def _run(self) -> None:
        before = self._asked()
        settings = load_settings(
            database_url=self.deployment.database, redis_url=self.deployment.redis
        )
        with open_site(settings, threads=1) as site:
            self._ask(site)
        crashing = self._meet_the_crash()
        self._start_others()
        if self.action == "stop":
            began = monotonic()
            wait_until(
                lambda: monotonic() - began > SLEEP_LEASES * LEASE_SECONDS,
                describe="the worker has slept for three leases",
            )
            crashing.signal(signal.SIGCONT)
        self._wait_for_ends()
        self._check(crashing)
        self._check_work(asked_before=before)

    def _ask(self, site: Services) -> None:
        """Request one domain, and another one whose job has no message."""
        request_check(_request(self.domain), checks=site.checks, publisher=site.publisher)
        site.checks.request(_request(self.unpublished_domain))
        setting = self.point.setting
        if setting == "exhausted":
            self._change("UPDATE jobs SET starts = %s WHERE id = 1", MAX_STARTS)
        if setting == "failed chore":
            self._change("INSERT INTO failed_chores (chore, error) VALUES (%s, 'away')", "pruned")
        if setting in {"restarted", "abandoned"}:
            # The crashing worker takes the first name; names of an older release began with a host.
            owner = "interactive.1" if setting == "restarted" else "gone.interactive.1"
            self._deliver_to(owner)
        if setting == "spill":
            self.deployment.settings["PPCFETCH_INTERACTIVE_PAGES"] = "2"

    def _deliver_to(self, consumer: str) -> None:
        """Deliver the message to a consumer that has been idle for long."""
        with Redis.from_url(self.deployment.redis) as redis:
            redis.xgroup_create(STREAM, GROUP, id="0")
            ((_, messages),) = redis.xreadgroup(GROUP, consumer, {STREAM: ">"}, count=1)
            ids = [message_id for message_id, _ in messages]
            redis.xclaim(STREAM, GROUP, consumer, 0, ids, idle=60_000, justid=True)

    def _meet_the_crash(self) -> Process:
        at = f"{self.point.name}:{self.action}:{self.point.count}"
        if self.point.setting == "lost":
            at = f"after/deliveries.receive:lose,{at}"
        arguments = ("worker", "--pool", "interactive", "--threads", "2")
        crashing = self.deployment.command(*arguments, **{VARIABLE: at})
        if self.point.setting == "asked":
            self.deployment.wait_for_pages(self.domain, 1)
            crashing.signal(signal.SIGTERM)
        wait_until(
            lambda: _has_met(crashing, self.action),
            describe=f"{self.point.name} is reached; see {crashing.log}",
        )
        return crashing

    def _start_others(self) -> None:
        # The check of an advertiser is followed by a bulk job for its profile.
        needs_bulk = self.point.setting == "spill" or DomainName(self.domain).advertiser_id
        pools = ("interactive", "bulk") if needs_bulk else INTERACTIVE
        self._others = [self._start_other(pool) for pool in pools]
        wait_until(
            lambda: all(worker.events("worker.started") for worker in self._keep_others()),
            describe=f"the other workers have started; see {self.deployment.folder}",
        )

    def _start_other(self, pool: str) -> Process:
        return self.deployment.command("worker", "--pool", pool, "--threads", "2")

    def _keep_others(self) -> list[Process]:
        """Restart workers that have exited, as a supervisor does."""
        self._others = [
            worker
            if worker.popen.poll() is None
            else self._start_other("bulk" if number else "interactive")
            for number, worker in enumerate(self._others)
        ]
        return self._others

    def _wait_for_ends(self) -> None:
        active = (
            "SELECT j.*, f.state AS fetch FROM jobs j LEFT JOIN fetches f ON f.job_id = j.id"
            " WHERE f.state = 'active' OR j.state IN ('queued', 'running')"
        )
        slept = SLEEP_LEASES if self.action == "stop" else 0
        try:
            wait_until(
                lambda: self._keep_others() and not self.deployment.query(active),
                describe=f"all jobs have ended; see {self.deployment.folder}",
                timeout=(MAX_LEASES + slept) * LEASE_SECONDS,
            )
            wait_until(
                lambda: self.deployment.messages() == 0,
                describe=f"no message is left; see {self.deployment.folder}",
                timeout=MAX_LEASES * LEASE_SECONDS,
            )
        except AssertionError as late:
            raise Late(str(late)) from None

    def _check(self, crashing: Process) -> None:
        deployment, exhausted = self.deployment, self.point.setting == "exhausted"
        assert_truth(deployment, self.unpublished_domain)
        states = deployment.query(
            "SELECT subject, kind, state, starts, fence FROM jobs ORDER BY id"
        )
        ends = [row["state"] for row in states if row["kind"] == "walk"]
        assert ends == ["dead" if exhausted else "done", "done"], states
        with Redis.from_url(deployment.redis) as letters:
            # A worker killed after updating the row leaves no dead letter.
            assert letters.xlen("{ppcfetch}:dead") <= int(exhausted)
        if not exhausted:
            assert_truth(deployment, self.domain)
            assert bool(deployment.stored(self.domain)) == (self.point.setting != "no ads")
            assert max(row["starts"] for row in states) == 0, states
        self._check_pages()
        complete = [self.unpublished_domain, *([] if exhausted else [self.domain])]
        assert wrong_events(deployment, complete) == []
        if self.action == "term" and self.point.setting != "asked":
            assert crashing.wait() == 0

    def _asked(self) -> int:
        """Count the pages that were ever requested of this case's domains."""
        domains = (self.domain, self.unpublished_domain)
        return sum(int(self.deployment.requests(domain=name)["total"]) for name in domains)

    def _check_work(self, *, asked_before: int) -> None:
        """Compare the requested pages with the leases: each but a job's first may repeat one page.

        The crash ends one lease of a job; each further one must have a reason.
        """
        events = [e for process in self.deployment.processes for e in process.events()]
        assert not [e for e in events if e["event"] == "handler.failed"]
        leases = {
            row["id"]: row["fence"] for row in self.deployment.query("SELECT id, fence FROM jobs")
        }
        stored = int(self.deployment.one("SELECT count(*) FROM page_log"))
        # Without ads, the last step is no search, but the first step asks twice.
        repeats = self._asked() - asked_before - stored
        searches_per_step = 2 if self.point.setting == "no ads" else 1
        most = sum(fence - 1 for fence in leases.values()) * searches_per_step
        assert 0 <= repeats <= most, (repeats, leases)
        for job, fence in leases.items():
            causes = sum(e["event"] in CAUSES and e["job"] == job for e in events)
            if fence > 2 + causes or (IS_SOAK and fence > MAX_LEASES_OF_A_JOB):
                raise Late(f"job {job} had {fence} leases, and {causes} ended for a known reason")

    def _check_pages(self) -> None:
        pages = self.deployment.query("SELECT * FROM page_log ORDER BY job_id, page")
        for job in {row["job_id"] for row in pages}:
            own = [row for row in pages if row["job_id"] == job]
            assert [row["page"] for row in own] == list(range(1, len(own) + 1))
            assert [row["fence"] for row in own] == sorted(row["fence"] for row in own)
            # Each page was requested with the cursor of the one before.
            assert [row["cursor_in"] for row in own[1:]] == [row["cursor_out"] for row in own[:-1]]
        counts = self.deployment.query("SELECT sum(found) AS found, sum(new) AS new FROM fetches")
        held = self.deployment.one("SELECT count(*) FROM ads")
        assert counts == [{"found": held, "new": held}]

    def _change(self, statement: str, *values: object) -> None:
        self.deployment.query(f"{statement} RETURNING 1", *values)


def _request(domain: str) -> CheckRequest:
    return CheckRequest(parse_target(domain), CheckReason.COMMAND)


def _has_met(crashing: Process, action: str) -> bool:
    if not any(event["action"] != "lose" for event in crashing.events(REACHED)):
        if crashing.popen.poll() is not None:
            raise NotReached(crashing.log.read_text())
        return False
    match action:
        case "kill":
            return crashing.popen.poll() is not None
        case "stop":
            return crashing.is_suspended()
        case _:
            return True
