"""The main loop of a worker process, its helper threads, and its shutdown.

A worker serves one pool of jobs, interactive or bulk. The main loop receives job messages
(deliveries) from Redis, leases the jobs in PostgreSQL, and runs each in a free thread (a slot).
Helper threads renew the leases (heartbeat), record outcomes (settler), publish waiting jobs
(admitter), wake rate-limited jobs (caller) and do periodic maintenance (sweeper).
"""

import os
import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from pathlib import Path

import structlog

from ppcfetch.errors import Unavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseLimits, RunBudget
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLeases
from workers.admitter import Admitter
from workers.caller import run_wake_loop
from workers.consumer import JobRunner
from workers.health import AliveFile, report_problems
from workers.heartbeat import EXIT_STUCK, Heartbeat, beat_until
from workers.leases import Leasing
from workers.login_watcher import LoginWatcher
from workers.pause_watcher import PauseWatcher
from workers.receiver import Receiver
from workers.settler import Settler
from workers.sign_of_life import SignOfLife
from workers.signals import notify_systemd
from workers.slots import Slots
from workers.sweeper import Sweeper
from workers.threads import Signal, Threads

WAIT_FOR_SLOT_SECONDS = 0.5
WAIT_FOR_SETTLING_SECONDS = 0.02
WAIT_WHILE_PAUSED_SECONDS = 0.1
FIRST_PAUSE_SECONDS = 0.1
MAX_PAUSE_SECONDS = 2.0
EXIT_OK = 0
EXIT_THREAD_DIED = 71


@dataclass(frozen=True, slots=True)
class WorkerConfig:
    """The configuration of a worker process."""

    pool: Pool
    threads: int
    limits: LeaseLimits
    sweep: timedelta
    """The interval between the sweeper's maintenance rounds."""
    budget: RunBudget | None = None
    """How long a job may run before it yields to other jobs."""
    poll: timedelta = timedelta(seconds=0.5)
    """How often to ask whether the pool is paused."""
    alive_file: Path | None = None
    """Touched in each round of the main loop, for health checks."""


class WorkerPool:
    """A worker process, which runs up to `WorkerConfig.threads` jobs concurrently."""

    def __init__(
        self,
        ports: WorkerPorts,
        work: WorkerConfig,
        threads: Threads,
        stopping: Signal | None = None,
    ) -> None:
        """Prepare everything but start nothing; `stopping` may be set by a signal handler."""
        self.stopping = stopping or threads.signal()
        self.leases = ActiveLeases()
        self._finished = threads.signal()
        self._ports = ports
        self._config = work
        self._threads = threads
        self._exit_code = EXIT_OK
        self._alive_file = AliveFile(work.alive_file) if work.alive_file else None
        # Watch for operators' pauses and refused logins. A `Signal` is a `threading.Event`.
        paused = threads.signal()
        self._pause_watcher = PauseWatcher(ports.pauses, pool=work.pool, paused=paused)
        self._login_watcher = LoginWatcher(
            ports.log_in, lease=work.limits.lease, now=ports.clock.monotonic
        )
        # Obtain jobs, and keep their leases.
        self._admitter = Admitter(ports, woken=threads.signal())
        self._heartbeat = Heartbeat(ports, leases=self.leases, limits=work.limits)
        self._receiver = Receiver(ports, leases=self.leases, limits=work.limits)
        self._sign_of_life = SignOfLife(
            ports,
            leases=self.leases,
            limits=work.limits,
            woken=threads.signal(),
            is_cut_off=self._pause_watcher.has_failed,
        )
        self._leasing = Leasing(
            ports,
            leases=self.leases,
            pool=work.pool,
            limits=work.limits,
            admitter=self._admitter,
            showing_life=self._sign_of_life.leasing,
        )
        # Run the jobs, and record their outcomes.
        self._permit_wakeup = threads.signal()
        self._settler = Settler(
            ports,
            leases=self.leases,
            admitter=self._admitter,
            ended=threads.mailbox(),
            caller=self._permit_wakeup,
        )
        runner = JobRunner(
            handlers=ports.handlers,
            clock=ports.clock,
            stopping=self.stopping,
            paused=paused,
            budget=work.budget,
            max_attempts=work.limits.max_attempts,
            has_waiting_suspects=lambda: bool(self.leases.suspects),
        )
        self.slots = Slots(work.threads, consumer=runner, settler=self._settler, threads=threads)

    def run(self) -> int:
        """Run jobs until `stopping` is set, requeue the running jobs, and return the exit code."""
        holder, config = self._ports.holder, self._config
        log = structlog.get_logger().bind(consumer=holder.consumer, pool=str(config.pool))
        self._start_threads()
        log.info("worker.started", threads=config.threads, pid=os.getpid(), process=holder.process)
        self._main_loop()
        log.info("worker.draining", running=len(self.leases.all()))
        self._ports.hurry()  # Makes the handlers cut long waits short.
        self._drain()
        self._finished.set()
        log.info("worker.stopped", code=self._exit_code)
        return self._exit_code

    def _start_threads(self) -> None:
        send_heartbeats = partial(
            beat_until,
            self._finished,
            heartbeat=self._heartbeat,
            stopping=self.stopping,
            limits=self._config.limits,
            leave=self._shut_down,
        )
        sweeper = Sweeper(self._ports, every=self._config.sweep)
        self.slots.open(self._start_thread)
        self._start_thread("admitter", self._admitter.run)
        if call_next := self._ports.call_next:
            wake_jobs = partial(
                run_wake_loop, call_next, woken=self._permit_wakeup, idle=self._config.sweep
            )
            self._start_thread("caller", wake_jobs)
        self._start_thread("settler", self._settler.run)
        self._start_thread("sweeper", partial(sweeper.run, self.stopping))
        self._start_thread("heartbeat", send_heartbeats)
        self._start_thread("sign-of-life", self._sign_of_life.run)
        watch_pauses = partial(
            self._pause_watcher.watch,
            self.stopping,
            self._config.poll,
            is_idle=lambda: not (self.leases.all() or self.leases.suspects),
            while_idle=self._config.limits.renew,
        )
        self._start_thread("pause-watcher", watch_pauses)
        self._start_thread("end", self._enforce_shutdown_timeout)
        if file := self._config.alive_file:
            self._start_thread("login-watcher", partial(self._login_watcher.watch, self.stopping))
            self._start_thread(
                "health", partial(report_problems, self.stopping, self._health_problem, file)
            )
        self._admitter.wake(())  # there may be jobs that nothing has admitted yet

    def _main_loop(self) -> None:
        delay, max_delay = 0.0, min(MAX_PAUSE_SECONDS, self._config.limits.renew.total_seconds())
        while not self.stopping.wait(delay):
            self._report_alive()
            if self._pause_watcher.paused.is_set():
                delay = WAIT_WHILE_PAUSED_SECONDS
                continue
            try:
                self._fill_slots()
            except Unavailable as error:
                self.leases.needs_repair = True  # A failed lease request leaves messages pending.
                delay = min(max(delay * 2, FIRST_PAUSE_SECONDS), max_delay)
                structlog.get_logger().warning("receiver.paused", error=str(error), seconds=delay)
            except Exception:  # noqa: BLE001 - one odd delivery must not stop the whole pool
                delay = MAX_PAUSE_SECONDS
                structlog.get_logger().exception("receiver.failed", seconds=delay)
            else:
                delay = 0.0

    def _report_alive(self) -> None:
        if self._alive_file:
            self._alive_file.touch()
        if not self._heartbeat.is_blocked():
            with suppress(OSError):
                notify_systemd()

    def _health_problem(self) -> str:
        """Return why this worker is unhealthy, or an empty string if it is healthy."""
        if cause := self._pause_watcher.database_problem(self._config.limits.lease):
            return f"it can renew no lease: {cause}; it continues when the database lets it in"
        if cause := self._login_watcher.refusal:
            return f"it cannot log in: {cause}; after a change of password, start it again"
        if self._heartbeat.is_blocked():
            return "its heartbeat is blocked; ppcfetch doctor says whether the servers answer"
        return ""

    def _fill_slots(self) -> None:
        """Start jobs in the free slots. A job suspected of crashing workers is tried first."""
        free_slots = self.slots.wait(WAIT_FOR_SLOT_SECONDS)
        if not free_slots:
            return
        leased = self._leasing.lease_suspect()
        if not leased:
            deliveries = self._receiver.receive(free_slots)
            if not deliveries:
                self._leasing.offer_suspects()  # Let other workers take the suspected jobs.
            elif self.stopping.is_set() or self._pause_watcher.is_paused():
                # The jobs are not leased yet, so republishing is enough to hand them to others.
                self._ports.acks.move(deliveries, self._config.pool)
                return
            leased = self._leasing.lease(deliveries)
        for active in leased:
            self.slots.start(active)

    def _drain(self) -> None:
        """Wait until every running job has ended or been requeued, except unresponsive jobs."""
        while any(not active.is_unresponsive() for active in self.leases.all()):
            self._finished.wait(WAIT_FOR_SETTLING_SECONDS)

    def _enforce_shutdown_timeout(self) -> None:
        """Force an exit if shutdown hangs, as it does when a server never responds.

        The timeout is the stall limit, after which a handler would lose its lease anyway.
        """
        self.stopping.wait()
        if not self._finished.wait(self._config.limits.stall.total_seconds()):
            running = [active.lease.job.id for active in self.leases.all()]
            structlog.get_logger().error("worker.stuck", running=running)
            self._threads.dump()
            self._threads.exit(self._exit_code or EXIT_STUCK)

    def _shut_down(self, code: int) -> None:
        """Begin a shutdown with this exit code, and force the exit after one lease period."""
        self._exit_code = code
        if code == EXIT_STUCK:
            self._threads.dump()
        self.stopping.set()
        self._threads.start("leave", self._exit_after_lease_period)

    def _exit_after_lease_period(self) -> None:
        self._ports.clock.sleep(self._config.limits.lease.total_seconds())
        self._threads.exit(self._exit_code)

    def _start_thread(self, name: str, body: Callable[[], object]) -> None:
        """Start a thread whose crash shuts the worker down, so it cannot falsely look healthy."""

        def guarded() -> None:
            try:
                body()
            except Exception as error:  # noqa: BLE001 - whatever it is, the process has to end
                structlog.get_logger().error("thread.died", thread=name, error=repr(error))
                traceback.print_exception(error)
                # Count this as a crash of the running jobs. Otherwise a job that kills a thread
                # would do so in every worker, and never be given up.
                self._heartbeat.keep_starts()
                self._shut_down(EXIT_THREAD_DIED)

        self._threads.start(name, guarded)
