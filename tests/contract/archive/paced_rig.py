"""A worker's real handlers and rate limits on real servers, with a clock that tests move."""

from contextlib import ExitStack
from datetime import timedelta
from uuid import uuid4

from ppcfetch.ad_content.request import fill_preview_slots
from ppcfetch.archive.pace import RequestKind, read_pace
from ppcfetch.archive.rate_limit.billed import update_quota
from ppcfetch.checks.permits.hourly_limit import WINDOW
from ppcfetch.checks.permits.permit_queue import read_permit_queue
from ppcfetch.errors import LeaseLost, PpcFetchError
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.infrastructure.local_servers.running import Addresses
from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.infrastructure.redis.keys import PICTURE_KEYS, SCRIPT_KEYS, Keys
from ppcfetch.pool import Pool
from ppcfetch.queue.outcome import outcome_for_error
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.jobs import PostgresJobs
from ppcfetch.settings import Settings
from ppcfetch.wiring.connections import open_client
from ppcfetch.wiring.kinds import KINDS
from ppcfetch.wiring.pacing import build_pace_limits, open_gate, open_limiters
from ppcfetch.wiring.worker_handlers import build_handlers
from ppcfetch.wiring.worker_tools import Tools
from tests.contract.database_rig import ANNA
from tests.support.archives.emulated import InProcess, LoneRun
from tests.support.logins import as_login
from tests.support.stage import StageClock

NEXT = """
SELECT id, pool FROM jobs WHERE state = 'queued' AND admitted AND due_at <= clock_timestamp()
ORDER BY kind <> 'walk', due_at, id LIMIT 1
"""
DUE_IN = """
SELECT min(due_at) - clock_timestamp() FROM jobs WHERE state = 'queued' AND NOT needs_permit
"""
LOOKS = 3
LARGE = ("ad_content", "pictures", "page_log")
"""Moving all their rows for the seconds between two permits would take most of the time."""
MOVE = """
for _, key in ipairs(KEYS) do
  for _, name in ipairs({'at', 'opened', 'trial', 'waited_bulk', 'waited_interactive'}) do
    if tonumber(redis.call('HGET', key, name) or 0) > 0 then
      redis.call('HINCRBYFLOAT', key, name, ARGV[1])
    end
  end
end
"""


class PacedWorker(StageClock):
    """One thread of a worker, and its clock. Time passes by moving stored times into the past."""

    def __init__(self, postgres, redis_url, emulator=None, engine=None):
        super().__init__()
        self.postgres = postgres
        self.emulator = emulator or InProcess()
        self.stack = ExitStack()
        self.engine = engine or make_engine(
            as_login(postgres.url, "workers"), application="paced", pool_size=3
        )
        self.redis = connect(redis_url, block=timedelta(0))
        if engine is None:
            self.stack.callback(self.engine.dispose)
        self.stack.callback(self.redis.close)

    def start(self, **settings):
        """Start as a new process would, by default with the pace of the real archive."""
        self.settings = Settings(**{"archive_url": "http://127.0.0.1:1", **settings})
        addresses = Addresses(
            database="", redis="", archive=self.settings.archive_url, emulated=False
        )
        parts = self.engine, self.redis, self
        self.handlers = build_handlers(
            Tools(
                self.stack, self.settings, addresses, *parts, "bulk.1", KINDS, self.emulator.connect
            )
        )
        self.limiters = open_limiters(self.settings, *parts, consumer="bulk.1")
        self.gate = open_gate(self.settings, *parts, consumer="bulk.1")
        self.jobs = PostgresJobs(
            self.engine, self.settings.limits, KINDS, runnable_kinds=set(self.handlers)
        )
        return self

    def read_account(self):
        """Learn the plan if the source is a provider, as a worker does in the background."""
        if self.settings.is_billed:
            address, connect = self.settings.source_address, self.emulator.connect
            client = open_client(self.stack, self.settings, address, connect=connect)
            update_quota(self.engine, client.account, force=True)
        return self

    def sleep(self, seconds):
        self.now += seconds
        keys = [
            kind_keys.pace(egress)
            for kind_keys in (Keys(), PICTURE_KEYS, SCRIPT_KEYS)
            for egress in self.settings.egresses
        ]
        self.redis.general.eval(MOVE, len(keys), *keys, f"{-seconds * 1000:.3f}")

    def passes(self, length):
        """Let time pass in the database as well."""
        self.sleep(length.total_seconds())
        self.postgres.passes(length)

    def pace(self, request_kind=RequestKind.SEARCHES, pool=Pool.BULK):
        with self.engine.connect() as connection:
            return read_pace(connection, request_kind, pool)

    def work(self):
        """Run jobs until none is due; return when the next one is, None if there is none."""
        fill_preview_slots(self.engine, 2)
        while self._run_next() or self._wait_for_permit():
            pass
        free = self.gate.wake_next(self) and self.gate.buckets.free_permits()
        permit_wait = free and max(free[Pool.BULK].wait, self._hourly_wait())
        waits = [self.postgres.run(DUE_IN)[0][0], permit_wait]
        return min((wait for wait in waits if wait is not None), default=None)

    def _hourly_wait(self):
        """Return when a provider's hourly limit next allows one of the waiting jobs a search."""
        with self.engine.connect() as connection:
            queue = read_permit_queue(connection, build_pace_limits(self.settings))
        if not queue.needs or queue.room.set_aside(queue.needs.values()):
            return timedelta(0)
        hour = queue.room.hour
        next_expiry = hour.expiries[0][0] if hour.expiries else WINDOW
        first_room = min(hour.wait_for(1, need.urgency) for need in queue.needs.values())
        return first_room or next_expiry

    def publish(self, jobs):
        return len(jobs)

    def _wait_for_permit(self):
        """Call the next job in line, unless that takes long; return whether there is one."""
        for _ in range(LOOKS):
            wait = self.gate.wake_next(self)
            if wait is None or self.postgres.run(NEXT):
                return wait is not None
            self.sleep(wait.total_seconds())
            self.postgres.passes(wait, but=LARGE)
        return False

    def finish(self):
        while (wait := self.work()) is not None:
            self.passes(max(wait, timedelta(0)))

    def _run_next(self):
        self.postgres.due.admit()
        for job_id, pool in self.postgres.run(NEXT):
            request = LeaseRequest(job_id, uuid4().hex)
            lease = self.jobs.take_lease([request], holder=ANNA, pool=Pool(pool))[job_id]
            run = LoneRun(lease.job)
            run.lease = lease
            try:
                list(self.handlers[lease.job.kind](run))
            except LeaseLost:
                pass  # The job was cancelled during a request, and has no outcome to write.
            except PpcFetchError as error:
                outcome = outcome_for_error(error, run.lease.job, max_attempts=8, jitter=0.5)
                self.jobs.settle([(run.lease, outcome)])
            return True
        return False
