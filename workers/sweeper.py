"""Sweep at regular intervals, one worker at a time."""

import threading
from collections.abc import Callable
from dataclasses import asdict
from datetime import timedelta

import structlog

from ppcfetch.errors import PpcFetchError
from ppcfetch.queue.sweep import JITTER, TURN_IN_ROUNDS, attempt, rebuild_after_loss, sweep
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.threads import Signal


class _InBackground:
    """A chore in a thread of its own, so that no sweep waits for it."""

    def __init__(self, name: str, chore: Callable[[], int]) -> None:
        self._name, self._chore = name, chore
        self._thread: threading.Thread | None = None
        self._outcome: int | str = 0

    def __call__(self) -> int:
        """Begin a run unless one is under way; return what the last run did, or raise its error."""
        outcome = self._outcome
        if self._thread is None or not self._thread.is_alive():
            self._outcome = outcome if isinstance(outcome, str) else 0
            self._thread = threading.Thread(target=self._run, name=self._name, daemon=True)
            self._thread.start()
        if isinstance(outcome, str):
            raise PpcFetchError(outcome)
        return outcome

    def _run(self) -> None:
        self._outcome = attempt(self._name, self._chore)


class Sweeper:
    """The sweeper of one process. Errors never end it."""

    def __init__(self, ports: WorkerPorts, *, every: timedelta) -> None:
        """Prepare to sweep at about this interval."""
        self._holder = ports.holder
        self._due = ports.due
        self._publisher = ports.publisher
        self._maintenance = ports.maintenance
        self._schedule = ports.schedule
        self._queue_messages = ports.queue_messages
        self._update_alerts = ports.update_alerts
        self._judge_wordings = _InBackground("wordings", ports.judge_wordings)
        self._idle_chores = ports.idle_chores
        self._watch = ports.watch
        self._note_database = ports.note_database
        self._expects_empty_redis = ports.is_first_start
        self._every = every
        self._clock = ports.clock
        self._watching: threading.Thread | None = None

    def run(self, stopping: Signal) -> None:
        """Sweep until asked to stop; the body of a daemon thread."""
        attempt("look for loss", self._look_for_loss)
        while not stopping.wait(self._pause_seconds()):
            done = attempt("round", self._round)
            self._note_database(done if isinstance(done, str) else None)
            if done is True:  # The sweep's first chore has looked for a loss.
                self._expects_empty_redis = False
                # Last, so that its thread needs no second connection.
                attempt("alarms", self._start_watching)
            else:
                attempt("look for loss", self._look_for_loss)

    def _pause_seconds(self) -> float:
        return self._every.total_seconds() * (1 - JITTER + 2 * JITTER * self._clock.random())

    def _round(self) -> bool:
        """Sweep if it is our turn, and return whether it was."""
        report = sweep(
            self._holder,
            due=self._due,
            publisher=self._publisher,
            maintenance=self._maintenance,
            turn=self._every * TURN_IN_ROUNDS,
            schedule=self._schedule,
            queue_messages=self._queue_messages,
            update_alerts=self._update_alerts,
            judge_wordings=self._judge_wordings,
            idle_chores=self._idle_chores,
        )
        if report is None:
            return False
        if did := {name: count for name, count in asdict(report).items() if count}:
            structlog.get_logger().info("sweep.done", **did)
        return True

    def _start_watching(self) -> None:
        """Look for alarms in another thread: a slow receiver of alarms must not delay a sweep."""
        if self._watch is None or (self._watching is not None and self._watching.is_alive()):
            return
        self._watching = threading.Thread(
            target=attempt, args=["alarms", self._watch], name="alarms", daemon=True
        )
        self._watching.start()

    def _look_for_loss(self) -> None:
        """Refill a Redis that lost its data at once: any process may."""
        if rebuild_after_loss(
            due=self._due, publisher=self._publisher, maintenance=self._maintenance
        ):
            log = structlog.get_logger().bind(consumer=self._holder.consumer)
            if self._expects_empty_redis:
                log.info("stream.created")
            else:
                log.warning("stream.rebuilt")
        self._expects_empty_redis = False
