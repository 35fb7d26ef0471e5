"""The worker thread that runs the sweep, the queue's periodic maintenance round.

Every worker has this thread, but a lock in the database lets only one of them sweep. The others
just check whether Redis has lost its data. `ppcfetch.queue.sweep` lists the sweep's tasks.
"""

import threading
from collections.abc import Callable
from dataclasses import asdict
from datetime import timedelta

import structlog

from ppcfetch.errors import PpcFetchError
from ppcfetch.queue.sweep import (
    SWEEP_JITTER,
    SWEEP_LOCK_ROUNDS,
    TaskResult,
    rebuild_after_loss,
    sweep,
    try_task,
)
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.threads import Signal


class _BackgroundTask:
    """Runs a slow task in a separate thread, so that the sweep does not wait for it."""

    def __init__(self, name: str, task: Callable[[], int]) -> None:
        self._name = name
        self._task = task
        self._thread: threading.Thread | None = None
        self._last_result = TaskResult()

    def __call__(self) -> int:
        """Start the task unless it is running; return its last count, or raise its last error."""
        result = self._last_result
        if not _is_running(self._thread):
            # A count is reset once reported, but an error stays until a run succeeds.
            self._last_result = TaskResult(error=result.error)
            self._thread = threading.Thread(target=self._run, name=self._name, daemon=True)
            self._thread.start()
        if result.error is not None:
            raise PpcFetchError(result.error)
        return result.count

    def _run(self) -> None:
        self._last_result = try_task(self._name, self._task)


class Sweeper:
    """Tries to sweep at about the interval `every`. Errors are logged and never stop it."""

    def __init__(self, ports: WorkerPorts, *, every: timedelta) -> None:
        self._ports = ports
        self._judge_wordings = _BackgroundTask("wordings", ports.judge_wordings)
        self._expects_empty_redis = ports.is_first_start
        self._interval = every
        self._alarm_thread: threading.Thread | None = None

    def run(self, stopping: Signal) -> None:
        """Sweep until `stopping` is set. Runs in a daemon thread."""
        try_task("look for loss", self._rebuild_if_lost)
        while not stopping.wait(self._jittered_interval()):
            result = try_task("round", self._try_sweep)
            self._ports.report_database(result.error)
            has_swept = result.count > 0
            if has_swept:  # The sweep has already checked Redis for data loss.
                self._expects_empty_redis = False
                # Start after the sweep, so that the alarm thread needs no second connection.
                try_task("alarms", self._start_alarm_check)
            else:
                try_task("look for loss", self._rebuild_if_lost)

    def _jittered_interval(self) -> float:
        factor = 1 - SWEEP_JITTER + 2 * SWEEP_JITTER * self._ports.clock.random()
        return self._interval.total_seconds() * factor

    def _try_sweep(self) -> bool:
        ports = self._ports
        report = sweep(
            ports.holder,
            store=ports.sweep_store,
            publisher=ports.publisher,
            maintenance=ports.maintenance,
            lock_ttl=self._interval * SWEEP_LOCK_ROUNDS,
            schedule=ports.schedule,
            queue_messages=ports.queue_messages,
            update_alerts=ports.update_alerts,
            judge_wordings=self._judge_wordings,
            idle_tasks=ports.idle_tasks,
        )
        if report is None:
            return False
        counts = {name: count for name, count in asdict(report).items() if count}
        if counts:
            structlog.get_logger().info("sweep.done", **counts)
        return True

    def _start_alarm_check(self) -> None:
        """Check for alarms in another thread, so that a slow recipient cannot delay a sweep."""
        check_alarms = self._ports.check_alarms
        if check_alarms is None or _is_running(self._alarm_thread):
            return
        self._alarm_thread = threading.Thread(
            target=try_task, args=["alarms", check_alarms], name="alarms", daemon=True
        )
        self._alarm_thread.start()

    def _rebuild_if_lost(self) -> None:
        """Republish the due jobs if Redis has lost its data. This needs no lock."""
        ports = self._ports
        was_lost = rebuild_after_loss(
            store=ports.sweep_store, publisher=ports.publisher, maintenance=ports.maintenance
        )
        if was_lost:
            log = structlog.get_logger().bind(consumer=ports.holder.consumer)
            if self._expects_empty_redis:
                log.info("stream.created")
            else:
                log.warning("stream.rebuilt")
        self._expects_empty_redis = False


def _is_running(thread: threading.Thread | None) -> bool:
    return thread is not None and thread.is_alive()
