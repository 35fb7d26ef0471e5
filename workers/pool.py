"""The main loop of a worker process, its helper threads, and its shutdown.

A worker serves one pool of jobs, interactive or bulk. The main loop receives job messages
(deliveries) from Redis, leases the jobs in PostgreSQL, and runs each in a free thread (a slot).
`WorkerPool._start_threads` lists the helper threads and what they do.

When an operator stops the worker, it takes no more jobs, and waits until each running job has ended
or been requeued. Two timers end the process if that hangs. Every shutdown is limited to the time
after which a job counts as stalled. After a crashed thread or a stuck handler, the limit is one
lease period.

A *suspect* is a job that may have crashed earlier workers. A worker runs only one at a time.
"""

import os
import traceback
from collections.abc import Callable, Sequence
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
from workers.active_leases import ActiveLease, ActiveLeases
from workers.admitter import Admitter
from workers.health import AliveFile, report_problems
from workers.heartbeat import EXIT_STUCK, Heartbeat, beat_until
from workers.job_runner import JobRunner
from workers.leasing import Leasing
from workers.login_watcher import LoginWatcher
from workers.pause_watcher import PauseWatcher
from workers.permit_waker import run_wake_loop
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
FIRST_BACKOFF_SECONDS = 0.1
MAX_BACKOFF_SECONDS = 2.0
EXIT_OK = 0
EXIT_THREAD_DIED = 71


@dataclass(frozen=True, slots=True)
class WorkerConfig:
    """The configuration of a worker process."""

    pool: Pool
    threads: int
    limits: LeaseLimits
    sweep_interval: timedelta
    budget: RunBudget | None = None
    """How long a job may run before it yields to other jobs."""
    pause_poll_interval: timedelta = timedelta(seconds=0.5)
    alive_file: Path | None = None
    """Touched in each round of the main loop, for health checks."""


class WorkerPool:
    """A worker process, which runs up to `WorkerConfig.threads` jobs concurrently."""

    def __init__(
        self,
        ports: WorkerPorts,
        config: WorkerConfig,
        threads: Threads,
        stopping: Signal | None = None,
    ) -> None:
        """Build the components; `run` starts them. Setting `stopping` begins a shutdown."""
        self.stopping = stopping or threads.signal()
        self.leases = ActiveLeases()
        self._finished = threads.signal()
        self._ports = ports
        self._config = config
        self._threads = threads
        self._exit_code = EXIT_OK
        self._alive_file = AliveFile(config.alive_file) if config.alive_file else None

        # Watch for operators' pauses and refused logins. A `Signal` is a `threading.Event`.
        paused = threads.signal()
        self._pause_watcher = PauseWatcher(ports.pauses, pool=config.pool, paused=paused)
        self._login_watcher = LoginWatcher(
            ports.try_login, lease=config.limits.lease, now=ports.clock.monotonic
        )

        # The admitter publishes waiting jobs to Redis when their turn has come.
        self._admitter = Admitter(ports, woken=threads.signal())
        # The heartbeat renews the leases of running jobs, and the receiver finds further jobs.
        self._heartbeat = Heartbeat(ports, leases=self.leases, limits=config.limits)
        self._receiver = Receiver(ports, leases=self.leases, limits=config.limits)
        # The sign of life is a Redis key that keeps other workers from declaring this one dead.
        self._sign_of_life = SignOfLife(
            ports,
            leases=self.leases,
            limits=config.limits,
            woken=threads.signal(),
            is_database_down=self._pause_watcher.has_last_poll_failed,
        )
        self._leasing = Leasing(
            ports,
            leases=self.leases,
            pool=config.pool,
            limits=config.limits,
            admitter=self._admitter,
            keep_alive=self._sign_of_life.leasing,
        )

        # The runner runs each job in a slot. The settler then stores the outcome, and acknowledges
        # the job's message.
        self._permit_wakeup = threads.signal()
        self._settler = Settler(
            ports,
            leases=self.leases,
            admitter=self._admitter,
            ended=threads.mailbox(),
            permit_wakeup=self._permit_wakeup,
        )
        runner = JobRunner(
            handlers=ports.handlers,
            clock=ports.clock,
            stopping=self.stopping,
            paused=paused,
            budget=config.budget,
            max_attempts=config.limits.max_attempts,
            has_waiting_suspects=lambda: bool(self.leases.suspects),
        )
        self.slots = Slots(config.threads, runner=runner, settler=self._settler, threads=threads)

    def run(self) -> int:
        """Run jobs until `stopping` is set, requeue the running jobs, and return the exit code."""
        holder, config = self._ports.holder, self._config
        log = structlog.get_logger().bind(consumer=holder.consumer, pool=str(config.pool))
        self._start_threads()
        log.info("worker.started", threads=config.threads, pid=os.getpid(), process=holder.process)
        self._main_loop()
        log.info("worker.draining", running=len(self.leases.all()))
        self._ports.interrupt_waits()
        self._drain()
        self._finished.set()
        log.info("worker.stopped", code=self._exit_code)
        return self._exit_code

    def _start_threads(self) -> None:
        config = self._config
        # Run the jobs, publish waiting jobs, wake rate-limited jobs, and record outcomes.
        self.slots.open(self._start_thread)
        self._start_thread("admitter", self._admitter.run)
        wake_next = self._ports.wake_next
        if wake_next:
            wake_jobs = partial(
                run_wake_loop, wake_next, woken=self._permit_wakeup, idle=config.sweep_interval
            )
            self._start_thread("caller", wake_jobs)
        self._start_thread("settler", self._settler.run)
        # Do the periodic maintenance.
        sweeper = Sweeper(self._ports, every=config.sweep_interval)
        self._start_thread("sweeper", partial(sweeper.run, self.stopping))
        # Renew the leases, and show other workers that this one is alive.
        self._start_thread("heartbeat", self._send_heartbeats)
        self._start_thread("sign-of-life", self._sign_of_life.run)
        # Notice operators' pauses, and a shutdown that hangs.
        self._start_thread("pause-watcher", self._watch_pauses)
        self._start_thread("end", self._enforce_shutdown_timeout)
        if config.alive_file:
            self._start_health_threads(config.alive_file)
        self._admitter.wake()  # There may be jobs that nothing has admitted yet.

    def _start_health_threads(self, alive_file: Path) -> None:
        self._start_thread("login-watcher", partial(self._login_watcher.watch, self.stopping))
        report = partial(report_problems, self.stopping, self._health_problem, alive_file)
        self._start_thread("health", report)

    def _send_heartbeats(self) -> None:
        beat_until(
            self._finished,
            heartbeat=self._heartbeat,
            stopping=self.stopping,
            limits=self._config.limits,
            shut_down=self._shut_down,
        )

    def _watch_pauses(self) -> None:
        self._pause_watcher.watch(
            self.stopping,
            self._config.pause_poll_interval,
            is_idle=self._is_idle,
            idle_interval=self._config.limits.renew,
        )

    def _is_idle(self) -> bool:
        return not self.leases.all() and not self.leases.suspects

    def _main_loop(self) -> None:
        delay = 0.0
        max_delay = min(MAX_BACKOFF_SECONDS, self._config.limits.renew.total_seconds())
        while not self.stopping.wait(delay):
            self._report_alive()
            if self._pause_watcher.paused.is_set():
                delay = WAIT_WHILE_PAUSED_SECONDS
                continue
            try:
                self._fill_slots()
            except Unavailable as error:
                # A failed lease request leaves messages pending, which the receiver must recover.
                self.leases.needs_repair = True
                delay = min(max(delay * 2, FIRST_BACKOFF_SECONDS), max_delay)
                structlog.get_logger().warning("receiver.paused", error=str(error), seconds=delay)
            except Exception:  # noqa: BLE001 - one odd delivery must not stop the whole pool
                delay = MAX_BACKOFF_SECONDS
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
        cause = self._pause_watcher.database_problem(self._config.limits.lease)
        if cause:
            return f"it can renew no lease: {cause}; it continues when the database lets it in"
        cause = self._login_watcher.refusal
        if cause:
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
            leased = self._receive_and_lease(free_slots)
        for active in leased:
            self.slots.start(active)

    def _receive_and_lease(self, limit: int) -> Sequence[ActiveLease]:
        deliveries = self._receiver.receive(limit)
        if not deliveries:
            self._leasing.offer_suspects()  # Let other workers take the suspected jobs.
            return ()
        if self.stopping.is_set() or self._pause_watcher.is_paused():
            # The jobs are not leased yet, so republishing is enough to hand them to others.
            self._ports.acks.move(deliveries, self._config.pool)
            return ()
        return self._leasing.lease(deliveries)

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
                # A normal shutdown refunds the start that each running job has used. This one must
                # not, or a job that kills a thread would do so in every worker, and never end.
                self._heartbeat.disable_refunds()
                self._shut_down(EXIT_THREAD_DIED)

        self._threads.start(name, guarded)
