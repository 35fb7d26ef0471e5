"""Requests, admission, leases and rate limits on real servers whose clocks the test sets.

Threads are actors of the simulation. Mailboxes stand for the streams, and the archive has two ads
on each page.
"""

import random
from collections import defaultdict
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from math import ceil
from uuid import uuid4

from redis.commands.core import Script

from ppcfetch.archive.ad import ArchivePage, TotalRange
from ppcfetch.archive.pace import RequestKind
from ppcfetch.archive.suggestions import Suggestions
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.lifecycle.request import CheckLimits
from ppcfetch.checks.paging.fetch_page import ArchiveAccess
from ppcfetch.checks.paging.run_job import run_job
from ppcfetch.checks.permits.forecast import read_forecast
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveBlocked
from ppcfetch.infrastructure.database.driver import borrow_raw
from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.name_search.job import fetch_suggestions
from ppcfetch.name_search.request import (
    SUGGESTIONS,
    SuggestionRequests,
    request_suggestions,
)
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.outcome import WaitForPermit
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.jobs import PostgresJobs
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.sweep import admit_and_publish
from ppcfetch.settings import Settings
from ppcfetch.watches.requests import UserActions
from ppcfetch.watches.schedule import schedule
from ppcfetch.wiring.kinds import KINDS
from ppcfetch.wiring.pacing import open_gate, open_limiters
from tests.contract.archive.rate_limit_rig import SERVER_TIME
from tests.contract.checks.permits.mix import HUGE
from tests.contract.database_rig import ANNA, RealRig
from tests.simulation.process import ActorMailbox, ProcessClock
from tests.simulation.scheduler import Scheduler, Signal
from tests.support import builders
from tests.support.servers.embedded import flush, migrate
from workers.active_leases import ActiveLease
from workers.job_runner import JobRunner
from workers.permit_waker import run_wake_loop

BEGINNING = datetime(2026, 3, 2, 9, tzinfo=UTC)
LATENCY = 0.2
THREADS = 4
PEOPLE = 12

# Names are looked for here before pg_catalog, so the product's statements run unchanged.
_CLOCK = """
CREATE SCHEMA stopped;
CREATE UNLOGGED TABLE stopped.clock AS SELECT now() AS at;
CREATE FUNCTION stopped.now() RETURNS timestamptz STABLE LANGUAGE plpgsql
    AS 'BEGIN RETURN (SELECT at FROM stopped.clock); END';
CREATE FUNCTION stopped.clock_timestamp() RETURNS timestamptz STABLE RETURN stopped.now();
CREATE FUNCTION stopped.statement_timestamp() RETURNS timestamptz STABLE RETURN stopped.now();
ALTER DATABASE {name} SET search_path = public, stopped, pg_catalog;
ALTER DATABASE {name} SET plan_cache_mode = force_generic_plan
"""
_BACKGROUND_WAITS = """
SELECT FROM jobs WHERE pool = 'bulk' AND state = 'queued' AND due_at <= now() LIMIT 1
"""


@contextmanager
def stopped_database(url):
    """Yield the ports on an empty database, after giving it a clock that stands still."""
    postgres = RealRig(url)
    with postgres.engine.begin() as connection:
        name = connection.exec_driver_sql("SELECT current_database()").scalar()
        connection.exec_driver_sql(_CLOCK.format(name=name))
    postgres.engine.dispose()
    migrate(url)
    yield postgres
    postgres.close()


def total_of(ads):
    """Return the range that the archive gives."""
    step = 10 ** (len(str(ads)) - 1)
    return (
        TotalRange(ads, ads)
        if ads < 100
        else TotalRange(ads // step * step, (ads // step + 1) * step)
    )


@dataclass(frozen=True)
class Sent:
    at: float
    ask: object
    egress: str
    background_waits: bool


class PacedSite(Scheduler):
    """A site with a worker in each pool, at the default pace of the real archive."""

    def __init__(self, postgres, redis_url, mix, *, has_gate=True, **settings):
        postgres.empty()
        with borrow_raw(postgres.engine) as raw:  # or each mix would be slower than the last
            raw.execute("VACUUM jobs, fetches, followers, domains, ads, page_log, revisions")
        flush(redis_url)
        self.postgres, self.mix, self.has_gate = postgres, mix, has_gate
        self.stack, self._now = ExitStack(), None
        self.redis = connect(redis_url, block=timedelta(0))
        self.stack.callback(self.redis.close)
        self.stack.callback(self.close)
        client, time = self.redis.general, "{tonumber(redis.call('GET', 'now')), 0}"
        client.register_script = lambda text: Script(client, text.replace(SERVER_TIME, time))
        dice = random.Random(0)
        super().__init__(dice)
        self.clock = ProcessClock(self, dice.random)
        proxies = " ".join(f"http://127.0.0.1:{port + 1}" for port in range(mix.egresses))
        defaults = {"archive_url": "http://127.0.0.1:1", "proxies": proxies, "lease_seconds": 3600}
        self.settings = Settings(**{**defaults, **settings})
        self.asks = {ask.name: ask for ask in mix.asks}
        self.sent, self.served, self.blocked_at = [], defaultdict(list), None
        self.caller = None
        self.streams = {pool: ActorMailbox(self) for pool in Pool}
        for person in range(1, PEOPLE + 1):
            postgres.person(person)

    @property
    def now(self):
        return self._now

    @now.setter
    def now(self, seconds):
        if seconds != self._now:
            self._now, moment = seconds, BEGINNING + timedelta(seconds=seconds)
            self.postgres.run("UPDATE stopped.clock SET at = :at", at=moment)
            self.redis.general.set("now", moment.timestamp())

    def start(self, pools=tuple(Pool)):
        for pool in pools:
            self.start_worker(pool)
        self.spawn(self._people)
        self.spawn(self._sweep)
        return self

    def has_served(self, ask):
        return len(self.served[ask]) >= ask.requests

    def finish(self, asks=None, limit=7200):
        """Run until these, or all but the huge domain, are done."""
        asks = asks or [ask for ask in self.mix.asks if ask.ads < HUGE]
        self.run(lambda: all(map(self.has_served, asks)), limit=limit)
        return self

    def forecasts(self):
        """Return what each running check is told."""
        jobs = self.postgres.run("SELECT domain, job_id FROM fetches WHERE state = 'active'")
        with self.postgres.engine.connect() as connection:
            return {self.asks[domain]: read_forecast(connection, job) for domain, job in jobs}

    # The archive

    def page(self, query, cursor, *, via):
        ask, page = self._request(query.domain.name, via), int(cursor or 0)
        ads = tuple(
            builders.an_ad(number, last_shown=BEGINNING - timedelta(minutes=number))
            for number in (2 * page + 1, 2 * page + 2)
        )
        following = str(page + 1) if page + 1 < ceil(ask.ads / 100) else None
        return ArchivePage(ads, following, total_of(ask.ads))

    def suggestions(self, text, *, via, expects_some):
        self._request(text, via)
        return Suggestions()

    def _request(self, name, egress):
        ask, block_at = self.asks[name], self.mix.block_at
        self.sent.append(Sent(self.now, ask, egress, bool(self.postgres.run(_BACKGROUND_WAITS))))
        is_first_egress = egress == self.settings.egresses[0]
        if block_at and self.now >= block_at and is_first_egress and not self.blocked_at:
            self.blocked_at = self.now
            raise ArchiveBlocked("403")
        self.served[ask].append(self.now)
        self.sleep(LATENCY)
        return ask

    # The streams

    def publish(self, jobs):
        for job_id, pool in jobs:
            self.streams[pool].put(job_id)
        return len(jobs)

    # The workers

    def start_worker(self, pool):
        engine, settings = self.postgres.engine, self.settings
        parts = settings, engine, self.redis, self.clock
        limiter = open_limiters(*parts, consumer=f"{pool}.1")[RequestKind.SEARCHES]
        gate = open_gate(*parts, consumer=f"{pool}.1")
        access = ArchiveAccess(
            self, limiter, self.clock, timedelta(minutes=1), gate if self.has_gate else None
        )
        steps = JobStepStore(engine, self.clock, KINDS)
        handlers = {
            CHECK_JOB: partial(
                run_job,
                archive=self,
                pages=self.postgres.pages,
                rate_limiter=limiter,
                clock=self.clock,
                max_wait=access.max_wait,
                gate=access.gate,
            ),
            SUGGESTIONS: partial(
                fetch_suggestions, names=self, access=access, database=engine, steps=steps
            ),
        }
        # One caller is enough and much quicker; with several proxies, each worker has its own.
        shared = self.caller if self.mix.egresses == 1 else None
        never, caller = Signal(self), shared or Signal(self)
        consumer = JobRunner(handlers, self.clock, never, never, settings.budget_of(pool), 8)
        jobs = PostgresJobs(engine, settings.limits, KINDS, runnable_kinds=set(handlers))
        for _ in range(THREADS):
            self.spawn(partial(self._slot, pool, jobs, consumer, caller))
        wake_next = partial(gate.wake_next, self)
        if not shared:
            self.caller = caller
            self.spawn(partial(run_wake_loop, wake_next, woken=caller, idle=settings.sweep_every))

    def _slot(self, pool, jobs, consumer, caller):
        while True:
            job_id = self.streams[pool].get()
            request = LeaseRequest(job_id, uuid4().hex)
            lease = jobs.take_lease([request], holder=ANNA, pool=pool)[job_id]
            if not isinstance(lease, Lease):
                continue
            admit_and_publish(store=self.postgres.due, publisher=self)
            limits = self.settings.limits
            held = ActiveLease(
                lease, None, limits=limits, now=self.clock.monotonic, requested_at=self.now
            )
            outcome = consumer.run(held)
            jobs.settle([(held.lease, outcome)])
            if isinstance(outcome, WaitForPermit):
                caller.set()
            else:
                admit_and_publish(store=self.postgres.due, publisher=self)

    def _sweep(self):
        while True:
            self.sleep(self.settings.sweep_seconds)
            admit_and_publish(store=self.postgres.due, publisher=self)

    # The people

    def _people(self):
        together = defaultdict(list)
        for ask in self.mix.asks:
            together[ask.at, ask.person, ask.how].append(ask)
        for (at, person, how), asks in together.items():
            self.sleep(at - self.now)
            self.ask(person, how, asks)

    def ask(self, person, how, asks):
        """Request as the site does."""
        postgres, settings = self.postgres, self.settings
        domains = [DomainName(ask.name) for ask in asks]
        requests = UserActions(
            catalogue=Catalogue(postgres.engine),
            lists=postgres.lists,
            watches=postgres.watches,
            checks=postgres.checks,
            imports=postgres.imports,
            publisher=self,
            limits=CheckLimits(
                max_age=settings.stale_after,
                depth=settings.depth,
                at_once=settings.fetches_at_once,
                pages_per_day=None,
            ),
        )
        if how in {"list", "schedule"}:
            self._were_seen(asks)
        if how == "look-up":
            requests.check_now(domains, person)
        elif how == "list":
            requests.check_in_bulk(domains, person)
        elif how == "rivals and client":
            requests.create_list("Shops", domains, person, rivals=domains[:-1])
        elif how == "watch":
            requests.watch(domains, person)
        elif how == "schedule":
            self._schedule(person, domains)
        elif how == "name":
            for ask in asks:
                names = SuggestionRequests(postgres.engine, self, window=settings.window)
                names.request(ask.name, person, pages_per_day=None)
        else:
            with postgres.engine.begin() as connection:
                for ask in asks:
                    request_suggestions(connection, ask.name, user_id=person)
            admit_and_publish(store=postgres.due, publisher=self)

    def _were_seen(self, asks):
        """Store the totals that earlier checks would have left."""
        for ask in asks:
            total = total_of(ask.ads)
            self.postgres.run(
                "INSERT INTO domains (domain, total_lower, total_upper) VALUES (:name, :low, :high)"
                " ON CONFLICT DO NOTHING",
                name=ask.name,
                low=total.lower,
                high=total.upper,
            )

    def _schedule(self, person, domains):
        postgres = self.postgres
        for domain in domains:
            postgres.watches.add(person, domain)
        postgres.run("UPDATE watches SET created_at = now() - interval '2 days'")
        while schedule(
            timedelta(days=1),
            watches=postgres.watches,
            bulk_checks=postgres.imports,
            publisher=self,
            pauses=postgres.pauses,
            depth=self.settings.depth,
        ):
            pass
