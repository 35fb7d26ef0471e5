"""A PostgreSQL work queue for deriving a domain's events in the background.

A row of `event_queue` holds a domain, a task (such as `past`, the backfill) and the date range
whose events are still missing. Workers call `process_day_queue` periodically. Each step processes
the latest days of one row and shortens its range, until the row can be deleted.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from enum import Enum, auto
from string.templatelib import Template
from typing import Self

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql

BACKOFF = t"""
clock_timestamp()
    + least(greatest(clock_timestamp() - queued_at, interval '0') / 10, interval '1 day')
"""
"""SQL for a row's next retry: after a tenth of its time in the queue, but at most a day."""

MERGE_DAYS_SQL = t"""
ON CONFLICT (domain, task) DO UPDATE SET
    first_day = least(event_queue.first_day, excluded.first_day),
    last_day = greatest(event_queue.last_day, excluded.last_day),
    news_from = least(event_queue.news_from, excluded.news_from),
    retry_at = NULL
"""
"""The clause that makes an `INSERT INTO event_queue` widen an existing row's date range."""


@dataclass(frozen=True, slots=True)
class QueuedDays:
    """A row of the queue."""

    domain: str
    first_day: date
    last_day: date
    news_from: date | None
    """Users are notified of events from this day on; if None, of no events."""


class Progress(Enum):
    """The result of a step whose task is not divided by days."""

    FINISHED = auto()
    UNFINISHED = auto()  # The next step can follow immediately.
    WAITING = auto()  # The rest must be retried later.

    @classmethod
    def after_batch(cls, size: int, limit: int) -> Progress:
        """Return `UNFINISHED` if a batch was full, because more rows may be left."""
        return cls.FINISHED if size < limit else cls.UNFINISHED


type Step = Callable[[Connection, QueuedDays], date | Progress]
"""Does one piece of a row's work. A task that works through the days, latest first, returns the
earliest day that it has covered. Any other task returns its `Progress`."""


class DeferredErrors:
    """Defers the first error until the block ends, so that one domain cannot block the others."""

    def __init__(self) -> None:
        self._first_error: Exception | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        if self._first_error:
            raise self._first_error

    @contextmanager
    def kept(self) -> Iterator[None]:
        """Catch an error in one domain's work, and save it if it is the first."""
        try:
            yield
        except Exception as error:  # noqa: BLE001 - raised later
            self._first_error = self._first_error or error


def process_day_queue(engine: Engine, task: str, length: timedelta, step: Step) -> int:
    """Run `step` on due rows until none is left or `length` has passed, trying at least one.

    Return the number of steps that made progress.
    Raises: DatabaseUnavailable; at the end, the first error of a step.
    """
    deadline = time.monotonic() + length.total_seconds()
    step_count = 0
    with translate_db_errors(), DeferredErrors() as failures, engine.connect() as connection:
        with connection.begin():
            until = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
        while True:
            # Commit the retry time separately, so that a failing domain does not stay first.
            with connection.begin():
                domain = _take_next_domain(connection, task, until)
            if domain is None:
                return step_count
            with failures.kept(), connection.begin():
                if take_step(connection, {"task": task, "domain": domain}, step):
                    step_count += 1
            if time.monotonic() >= deadline:
                return step_count


def is_due_sql(until: datetime) -> Template:
    """Return the condition that a row is due by `until`.

    A retry over a day ahead means that the clock was set back.
    """
    return t"""(
        retry_at IS NULL OR retry_at <= {until} OR retry_at > clock_timestamp() + interval '1d'
    )"""


def _take_next_domain(connection: Connection, task: str, until: datetime) -> str | None:
    """Set the retry time of a task's next due row, and return its domain."""
    take_next = t"""
        UPDATE event_queue
        SET retry_at = {BACKOFF}
        WHERE task = {task} AND domain = (
            SELECT domain
            FROM event_queue
            WHERE task = {task} AND {is_due_sql(until)}
            ORDER BY retry_at NULLS FIRST, queued_at
            LIMIT 1
            FOR UPDATE SKIP LOCKED
        )
        RETURNING domain
    """
    return run_sql(connection, take_next).scalar()


def take_step(connection: Connection, key: dict[str, str], step: Step) -> bool:
    """Run `step` on the row with `key` (task and domain); return whether it made progress.

    A row that another worker has locked is skipped.
    """
    task, domain = key["task"], key["domain"]
    lock_row = t"""
        SELECT domain, first_day, last_day, news_from
        FROM event_queue
        WHERE task = {task} AND domain = {domain}
        FOR UPDATE SKIP LOCKED
    """
    row = run_sql(connection, lock_row).one_or_none()
    if row is None:
        return False

    result = step(connection, QueuedDays(*row))
    if result is Progress.WAITING:
        return False
    if result is Progress.UNFINISHED:
        # Such a task is not divided by days, so one day is enough to keep its row in the queue.
        _shorten_range(connection, task, domain, last_day=row.first_day)
    elif isinstance(result, date) and result > row.first_day:
        # The days before `result` are still to do.
        _shorten_range(connection, task, domain, last_day=result - timedelta(days=1))
    else:
        run_sql(connection, t"DELETE FROM event_queue WHERE task = {task} AND domain = {domain}")
    return True


def _shorten_range(connection: Connection, task: str, domain: str, last_day: date) -> None:
    # Also moves the row to the back of the queue, so that a large domain does not delay the others.
    shorten = t"""
        UPDATE event_queue
        SET last_day = {last_day}, retry_at = NULL, queued_at = clock_timestamp()
        WHERE task = {task} AND domain = {domain}
    """
    run_sql(connection, shorten)
