"""The worker thread that runs the sweep, the queue's periodic maintenance round.

Every worker has this thread, but a lock in the database lets only one of them sweep. The others
just check whether Redis has lost its data. The sweep's tasks, called chores, are listed in
`ppcfetch.queue.sweep`. `try_chore` runs a task, and returns its result or its error message.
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
    rebuild_after_loss,
    sweep,
    try_chore,
)
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.threads import Signal


class _BackgroundChore:
    """Runs a slow chore in a separate thread, so that the sweep does not wait for it."""

    def __init__(self, name: str, chore: Callable[[], int]) -> None:
        self._name, self._chore = name, chore
        self._thread: threading.Thread | None = None
        self._last_result: int | str = 0

    def __call__(self) -> int:
        """Start the chore unless it is running; return its last count, or raise its last error."""
        result = self._last_result
        if self._thread is None or not self._thread.is_alive():
            # A count is reset once reported, but an error (a string) stays until a run succeeds.
            self._last_result = result if isinstance(result, str) else 0
            self._thread = threading.Thread(target=self._run, name=self._name, daemon=True)
            self._thread.start()
        if isinstance(result, str):
            raise PpcFetchError(result)
        return result

    def _run(self) -> None:
        self._last_result = try_chore(self._name, self._chore)


class Sweeper:
    """Tries to sweep at about the interval `every`. Errors are logged and never stop it."""

    def __init__(self, ports: WorkerPorts, *, every: timedelta) -> None:
        self._holder = ports.holder
        self._store = ports.due
        self._publisher = ports.publisher
        self._maintenance = ports.maintenance
        self._schedule = ports.schedule
        self._queue_messages = ports.queue_messages
        self._update_alerts = ports.update_alerts
        self._judge_wordings = _BackgroundChore("wordings", ports.judge_wordings)
        self._idle_chores = ports.idle_chores
        self._check_alarms = ports.watch
        self._report_database_status = ports.note_database
        self._expects_empty_redis = ports.is_first_start
        self._interval = every
        self._clock = ports.clock
        self._alarm_thread: threading.Thread | None = None

    def run(self, stopping: Signal) -> None:
        """Sweep until `stopping` is set. Runs in a daemon thread."""
        try_chore("look for loss", self._rebuild_if_lost)
        while not stopping.wait(self._jittered_interval()):
            # The result is True after a sweep, 0 without the lock, or an error message.
            result = try_chore("round", self._try_sweep)
            self._report_database_status(result if isinstance(result, str) else None)
            if result is True:  # The sweep has already checked Redis for data loss.
                self._expects_empty_redis = False
                # Start after the sweep, so that the alarm thread needs no second connection.
                try_chore("alarms", self._start_alarm_check)
            else:
                try_chore("look for loss", self._rebuild_if_lost)

    def _jittered_interval(self) -> float:
        return self._interval.total_seconds() * (
            1 - SWEEP_JITTER + 2 * SWEEP_JITTER * self._clock.random()
        )

    def _try_sweep(self) -> bool:
        """Sweep if this worker gets the lock, and return whether it did."""
        report = sweep(
            self._holder,
            due=self._store,
            publisher=self._publisher,
            maintenance=self._maintenance,
            turn=self._interval * SWEEP_LOCK_ROUNDS,
            schedule=self._schedule,
            queue_messages=self._queue_messages,
            update_alerts=self._update_alerts,
            judge_wordings=self._judge_wordings,
            idle_chores=self._idle_chores,
        )
        if report is None:
            return False
        if counts := {name: count for name, count in asdict(report).items() if count}:
            structlog.get_logger().info("sweep.done", **counts)
        return True

    def _start_alarm_check(self) -> None:
        """Check for alarms in another thread, so that a slow recipient cannot delay a sweep."""
        if self._check_alarms is None or (
            self._alarm_thread is not None and self._alarm_thread.is_alive()
        ):
            return
        self._alarm_thread = threading.Thread(
            target=try_chore, args=["alarms", self._check_alarms], name="alarms", daemon=True
        )
        self._alarm_thread.start()

    def _rebuild_if_lost(self) -> None:
        """Republish the due jobs if Redis has lost its data. This needs no lock."""
        if rebuild_after_loss(
            due=self._store, publisher=self._publisher, maintenance=self._maintenance
        ):
            log = structlog.get_logger().bind(consumer=self._holder.consumer)
            if self._expects_empty_redis:
                log.info("stream.created")
            else:
                log.warning("stream.rebuilt")
        self._expects_empty_redis = False
