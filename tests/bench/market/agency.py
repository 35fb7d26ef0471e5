"""An agency that follows a market: a site, a worker and a mail server, on a clock that is set."""

import re
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, time, timedelta
from itertools import count
from math import inf
from urllib.parse import urlencode
from uuid import uuid4

from lxml import html

from fixtures.emulator.market.play import play
from fixtures.emulator.market.script import LAST_DAY
from ppcfetch.ad_content.transcribe import transcribe_next
from ppcfetch.errors import Retryable
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.pool import Pool
from ppcfetch.queue.outcome import outcome_for_error
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.sweep import sweep
from ppcfetch.settings import Settings
from ppcfetch.wiring.worker import open_worker
from ppcfetch.wiring.worker_handlers import build_handlers
from tests.bench.market.pictures import ON_A_SLOW_DAY, NumberedPictures
from tests.contract.database_rig import RealRig
from tests.contract.over_time.year.installation import Person, migrate_with_clock
from tests.support.archives.emulated import LoneRun
from tests.support.logins import as_login
from tests.support.servers.mail import mailbox
from tests.support.servers.plans import keeping_plans
from tests.support.site import open_test_site
from tests.support.waiting import wait_until

MONDAY = date(2024, 1, 1)
"""Day 0."""
CHECK_HOUR, MAIL_HOUR = 9, 12
"""In UTC. The archive's day has begun an hour before the check."""
REPORT_DAYS = 30
_LONG_AGO = LAST_DAY - 364

_WAITING_JOBS = "SELECT id FROM jobs WHERE state = 'queued'"
_WORK_LEFT = f"{_WAITING_JOBS} UNION ALL SELECT ads FROM preview_backlog WHERE ads > 0"  # noqa: S608
_DUE_JOBS = """
SELECT id, pool FROM jobs WHERE state = 'queued' AND admitted AND due_at <= clock_timestamp()
ORDER BY id
"""
_SKIP_BACKOFF = """
UPDATE simulated.clock SET ahead = ahead + wait
FROM (SELECT min(due_at) - clock_timestamp() AS wait FROM jobs WHERE state = 'queued') earliest
WHERE wait BETWEEN '1 second' AND '1 hour'
"""
_CHECKED = "SELECT count(*) FROM domains WHERE checked_at > now() - interval '12 hours'"


@dataclass(frozen=True)
class Told:
    """What the product has told about a market."""

    mails: dict[int, str]
    """The plain text of each weekly e-mail, by its day."""
    report: str
    """The page with the client report of the last 30 days, or since the first check."""
    offers: str = ""
    """Only of shops, like `histories`: the list's file of offers for the last year."""
    histories: tuple[tuple[str, str], ...] = ()
    """Every page of each rival's whole history, with the rival."""
    inboxes: tuple[tuple[int, str], ...] = ()
    """The day of each e-mail, with the page that it links for the updates that it only counts."""


class Agency:
    """One person, and a worker whose steps are taken one after the other."""

    def __init__(self, site, ports, *, engine, emulator, box):
        self.site, self.ports, self.engine = site, ports, engine
        self.emulator, self.box = emulator, box
        self._pictures_left = inf
        self.set_clock(0, CHECK_HOUR)
        self.person = Person(site, "ann", operator=False)

    def follow(self, seed, shops=None):
        """Make a list of a market, have it checked daily, and return what is told."""
        market = play(seed, shops)
        start, mails, inboxes = market.first_check, {}, ()
        self._begin_day(seed, shops, start)
        self.list_path = self.person.post(
            "/lists", name="Client", domains=market.client, rivals="\n".join(market.rivals), watch=1
        ).location
        self.work()
        self.set_clock(start, MAIL_HOUR + 1)
        self.person.post("/messages", time=1, hour=MAIL_HOUR, even_if_nothing=1)
        for day in range(start + 1, LAST_DAY + 1):
            self._begin_day(seed, shops, day)
            self.work()
            assert self.site.run(_CHECKED) == [(len(market.histories),)], f"on day {day}"
            if day % 7 == 0:
                self.set_clock(day, MAIL_HOUR)
                self.work()
                assert len(self.box.mails) == (day - start) // 7, f"no e-mail on day {day}"
                mails[day] = self.box.mails[-1].get_body(["plain"]).get_content()
                inboxes += ((day, self._get(re.search(r"/watch\?\S+", mails[day])[0])),)
        first = max(start, LAST_DAY - REPORT_DAYS) + 1
        report = self.report(f"{self.list_path}/report?{_period_from(first)}")
        if not shops:
            return Told(mails, report, inboxes=inboxes)
        offers = self._get(f"{self.list_path}/offers.csv?{_period_from(_LONG_AGO)}")
        pages = tuple((page, one) for one in market.rivals for page in self._history_of(one))
        return Told(mails, report, offers, pages, inboxes)

    def report(self, address):
        """Return a report whose author has ticked the unconfirmed rows too."""
        boxes = html.fromstring(self._get(address)).xpath(
            "//*[@id='changes']//*[@name='confirmed']"
        )
        return self._get(
            f"{address}&{urlencode([('confirmed', one.get('value')) for one in boxes])}"
        )

    def _begin_day(self, seed, shops, day):
        market = self.emulator.calls.archive.show_market(seed, day, shops)
        self._pictures_left = ON_A_SLOW_DAY if day in market.slow_days else inf
        self.set_clock(day, CHECK_HOUR)

    def _history_of(self, domain):
        for number in count(1):
            yield (page := self._get(f"/domains/{domain}/history?from=2018-01-01&page={number}"))
            if f"page={number + 1}" not in page:
                return

    def _get(self, address):
        answer = self.person.get(address)
        assert answer.status_code == 200, address
        return answer.text

    def set_clock(self, day, hour):
        then = datetime.combine(date_of(day), time(hour), UTC)
        self.site.run("UPDATE simulated.clock SET ahead = :then - pg_catalog.now()", then=then)

    def work(self):
        """Sweep, run jobs and read pictures until nothing is left to do."""
        while True:
            self._sweep()
            self._run_jobs()
            while self._pictures_left and transcribe_next(self.engine, self.emulator.read):
                self._pictures_left -= 1
            while self.ports.judge_wordings():  # the chore of the next sweeps, without the others
                pass
            if not self.site.run(_WORK_LEFT):
                return

    def _sweep(self):
        ports = self.ports
        sweep(
            ports.holder,
            store=ports.sweep_store,
            publisher=ports.publisher,
            maintenance=ports.maintenance,
            lock_ttl=timedelta(minutes=1),
            schedule=ports.schedule,
            queue_messages=ports.queue_messages,
            update_alerts=ports.update_alerts,
            judge_wordings=ports.judge_wordings,
            idle_tasks=ports.idle_tasks,
        )

    def _run_jobs(self):
        while self.site.run(_WAITING_JOBS):
            wait_until(self._run_due_jobs, describe="a waiting job is due")

    def _run_due_jobs(self):
        ports, has_run = self.ports, False
        self.site.run(_SKIP_BACKOFF)
        ports.wake_next()
        ports.sweep_store.admit()
        for job, pool in self.site.run(_DUE_JOBS):
            request = LeaseRequest(job, uuid4().hex)
            lease = ports.jobs.take_lease([request], holder=ports.holder, pool=Pool(pool))[job]
            run, has_run = LoneRun(lease.job), True
            run.lease = lease
            try:
                list(ports.handlers[lease.job.kind](run))
            except Retryable as error:
                outcome = outcome_for_error(error, run.lease.job, max_attempts=8, jitter=0)
                ports.jobs.settle([(run.lease, outcome)])
        return has_run


def date_of(day):
    return MONDAY + timedelta(days=day)


def _period_from(day):
    return f"from={date_of(day)}&to={date_of(LAST_DAY)}"


@contextmanager
def open_agency(empty_database_url, redis_url, emulator=None):
    """Yield an agency with the default settings, but for the pace of checks and requests."""
    migrate_with_clock(empty_database_url)
    with closing(RealRig(empty_database_url)) as postgres:
        name = postgres.engine.url.database
        postgres.run(f"ALTER DATABASE {name} SET synchronous_commit = off")
    emulator = emulator or NumberedPictures(date_of(LAST_DAY))
    with ExitStack() as stack:
        stack.enter_context(keeping_plans(empty_database_url))
        box = stack.enter_context(mailbox())
        workers_url = as_login(empty_database_url, "workers")
        settings = Settings(
            database_url=workers_url,
            redis_url=redis_url,
            archive_url="http://127.0.0.1:1",  # never connected to: the emulator is called
            archive_requests_per_second=10_000,
            previews_per_second=10_000,
            schedule_hours=18,  # with its spread, every domain is due a day later
            mail_url=f"smtp://127.0.0.1:{box.port}",
            mail_from="ads@agency.example",
            site_url="https://ppcfetch.agency.example",
            webhook_networks="127.0.0.1/32",
        )
        worker = open_worker(
            settings,
            pool=Pool.BULK,
            threads=1,
            make_handlers=lambda tools: build_handlers(replace(tools, connect=emulator.connect)),
        )
        engine = make_engine(workers_url, application="transcriber", pool_size=1)
        stack.callback(engine.dispose)
        site = stack.enter_context(open_test_site(empty_database_url, redis_url))
        site = site.variant(sends_mail=True)
        yield Agency(site, stack.enter_context(worker), engine=engine, emulator=emulator, box=box)
