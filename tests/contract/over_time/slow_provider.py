"""Several workers at a provider whose responses take time, on a clock that tests move.

Each job runs in a thread, but only one thread runs at a time. A thread gives way while it waits for
a response, and between getting a permit and paying for it, which is where workers can overshoot a
limit together.
"""

import heapq
from datetime import timedelta
from itertools import count
from threading import Semaphore, Thread, current_thread
from uuid import uuid4

from ppcfetch.errors import PpcFetchError
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.outcome import Done, Leave, Spill, outcome_for_error
from ppcfetch.queue.ports import LeaseRequest
from tests.contract.archive.paced_rig import DUE_IN, PacedWorker
from tests.contract.database_rig import ANNA
from tests.support.archives.emulated import LoneRun

RESPONSE_SECONDS = 1.5
THREADS_PER_POOL = 4
_READY_JOBS = """
SELECT id, pool FROM jobs WHERE state = 'queued' AND admitted AND due_at <= clock_timestamp()
ORDER BY due_at, id
"""
_REQUEUE = "UPDATE jobs SET state = 'queued', starts = 0 WHERE id = :job AND state = 'running'"


class _Killed(BaseException):
    """Ends a job's thread as the death of its worker would."""


class _Worker(PacedWorker):
    """A worker with one thread, whose clock is that of all the others."""

    def __init__(self, workers, pool):
        main = workers.site.worker
        super().__init__(main.postgres, workers.site.product.redis_url, main.emulator, main.engine)
        self.pool, self.is_busy, self._workers = pool, False, workers
        main.stack.enter_context(self.stack)
        self.start(**main.settings.model_dump(exclude_unset=True))

    def monotonic(self):
        self._workers.wait(0)
        return self._workers.site.worker.now

    def sleep(self, seconds):
        self._workers.wait(seconds)


class Workers:
    """Runs the jobs of a `BilledSite`. `sent_at` has the time of each search that was billed."""

    def __init__(self, site):
        self.site, self.sent_at = site, []
        self.crashes = lambda: False
        """Asked before and after the provider receives a search; true kills the worker."""
        self._waiting, self._order, self._gave_way = [], count(), Semaphore(0)
        self._threads, self._errors, self._stream = set(), [], {}
        self._workers = [_Worker(self, pool) for pool in Pool for _ in range(THREADS_PER_POOL)]
        self._answer, site.emulator.answer = site.emulator.answer, self._answer_slowly
        site.worker.stack.callback(self._stop)

    def run(self, *, until=lambda: False, seconds=float("inf")):
        """Work until a condition holds, the time is over or no job is left; return how long."""
        began, main = self.site.now, self.site.worker
        end = main.now + seconds
        while True:
            poll = self._start_jobs()
            while self._waiting and self._waiting[0][0] <= main.now:
                self._resume(heapq.heappop(self._waiting)[2])
                poll = timedelta(0)
            if until() or main.now >= end:
                break
            waits = [poll, self.site.postgres.run(DUE_IN)[0][0]]
            times = [main.now + wait.total_seconds() for wait in waits if wait and wait.days >= 0]
            times += [time for time, *_ in self._waiting[:1]]
            if poll == timedelta(0):
                continue
            if not times:
                break
            main.passes(timedelta(seconds=min(*times, end) - main.now + 1e-6))
        return self.site.now - began

    def wait(self, seconds):
        """Let the other threads run, for so many seconds of the moved clock."""
        if current_thread() in self._threads:
            turn = Semaphore(0)
            heapq.heappush(self._waiting, (self.site.worker.now + seconds, next(self._order), turn))
            self._gave_way.release()
            turn.acquire()

    def _resume(self, turn):
        turn.release()
        self._gave_way.acquire()
        if self._errors:
            raise self._errors.pop()

    def _start_jobs(self):
        """Give the ready jobs to free workers; return when to look for more."""
        main = self.site.worker
        if self._waiting and self._waiting[0][0] <= main.now:
            return None
        main.postgres.due.admit()
        poll = main.gate.wake_next(main)
        # As in a stream, jobs start in the order in which they were published.
        ready = dict(main.postgres.run(_READY_JOBS))
        self._stream = {job: pool for job, pool in (self._stream | ready).items() if job in ready}
        for job_id, pool in list(self._stream.items()):
            for worker in [one for one in self._workers if one.pool == pool and not one.is_busy][
                :1
            ]:
                request = LeaseRequest(job_id, uuid4().hex)
                lease = worker.jobs.take_lease([request], holder=ANNA, pool=worker.pool)[job_id]
                assert isinstance(lease, Lease), lease
                worker.is_busy = True
                del self._stream[job_id]
                thread = Thread(target=self._run_job, args=[worker, lease], daemon=True)
                self._threads.add(thread)
                thread.start()
                self._gave_way.acquire()
        return poll

    def _run_job(self, worker, lease):
        run = LoneRun(lease.job)
        run.lease = lease
        try:
            outcome = self._read_pages(worker, run)
            if not isinstance(outcome, Done | Leave):
                worker.jobs.settle([(run.lease, outcome)])
        except _Killed:
            self.site.postgres.run(_REQUEUE, job=lease.job.id)
        except Exception as error:  # noqa: BLE001 - the test's own thread raises it
            self._errors.append(error)
        finally:
            worker.is_busy = False
            self._gave_way.release()

    def _read_pages(self, worker, run):
        budget, began, pages = worker.settings.budget_of(worker.pool), worker.monotonic(), 0
        try:
            for progress in filter(None, worker.handlers[run.lease.job.kind](run)):
                pages += 1
                spent = timedelta(seconds=self.site.worker.now - began)
                if not progress.ended and budget.is_exhausted(pages=pages, spent=spent):
                    return Spill()
        except PpcFetchError as error:
            return outcome_for_error(error, run.lease.job, max_attempts=8, jitter=0.5)
        return Done()

    def _answer_slowly(self, request):
        if "engine=" not in request.url or current_thread() not in self._threads:
            return self._answer(request)
        if self.crashes():
            raise _Killed
        billed, reply = self.site.billed, self._answer(request)
        self.sent_at += [self.site.now] * (self.site.billed - billed)
        self.wait(RESPONSE_SECONDS)
        if self.crashes():
            raise _Killed
        return reply

    def _stop(self):
        self.crashes = lambda: True
        while self._waiting:
            self._resume(heapq.heappop(self._waiting)[2])
