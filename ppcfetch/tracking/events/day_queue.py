"""The table `event_queue`: for each domain and task, the days whose events are still missing."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Self

from sqlalchemy import Connection, Engine, text

from ppcfetch.infrastructure.database.engine import translated

BACKOFF = """
clock_timestamp()
    + least(greatest(clock_timestamp() - queued_at, interval '0') / 10, interval '1 day')
"""
"""When a queued row is taken again: after a tenth of its time in the queue, or a day."""
IS_DUE = "(retry_at IS NULL OR retry_at <= :until OR retry_at > clock_timestamp() + interval '1d')"
"""Whether that time has come. It is further away than a day only if the clock was set back."""

MERGE = """
ON CONFLICT (domain, task) DO UPDATE SET
    first_day = least(event_queue.first_day, excluded.first_day),
    last_day = greatest(event_queue.last_day, excluded.last_day),
    news_from = least(event_queue.news_from, excluded.news_from),
    retry_at = NULL
"""
"""How an `INSERT INTO event_queue` adds to the days that already wait."""

_NOW = text("SELECT clock_timestamp()")

_TAKE = text(f"""
UPDATE event_queue SET retry_at = {BACKOFF}
WHERE task = :task AND domain = (
    SELECT domain FROM event_queue WHERE task = :task AND {IS_DUE}
    ORDER BY retry_at NULLS FIRST, queued_at LIMIT 1 FOR UPDATE SKIP LOCKED
)
RETURNING domain
""")

_LOCK = text("""
SELECT domain, first_day, last_day, news_from FROM event_queue
WHERE task = :task AND domain = :domain FOR UPDATE SKIP LOCKED
""")

# Other domains come first, so that a large one delays none.
_SHORTEN = text("""
UPDATE event_queue SET last_day = :last_day, retry_at = NULL, queued_at = clock_timestamp()
WHERE task = :task AND domain = :domain
""")

_DELETE = text("DELETE FROM event_queue WHERE task = :task AND domain = :domain")


@dataclass(frozen=True, slots=True)
class QueuedDays:
    """A row of the queue."""

    domain: str
    first_day: date
    last_day: date
    news_from: date | None
    """Events of this day or later are news; None if none are."""


class Failures:
    """Keeps the error of one domain until the other domains have had their turn."""

    def __init__(self) -> None:
        self._first: Exception | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        if self._first:
            raise self._first

    @contextmanager
    def kept(self) -> Iterator[None]:
        """Run the work of one domain, and keep its error."""
        try:
            yield
        except Exception as error:  # noqa: BLE001 - raised later
            self._first = self._first or error


def work_through(
    engine: Engine,
    task: str,
    length: timedelta,
    step: Callable[[Connection, QueuedDays], date | None],
) -> int:
    """Take steps for this long, at least one; return how many made progress.

    A step derives the events of the last days and returns the first of them, or None to wait.
    Raises: DatabaseUnavailable; at the end, the first error of a step.
    """
    end, steps = time.monotonic() + length.total_seconds(), 0
    with translated(), Failures() as failures, engine.connect() as connection:
        with connection.begin():
            due = {"task": task, "until": connection.scalar(_NOW)}
        while True:
            # Committed apart, so that a domain that fails does not stay first in line.
            with connection.begin():
                domain = connection.scalar(_TAKE, due)
            if domain is None:
                return steps
            with failures.kept(), connection.begin():
                steps += take_step(connection, {"task": task, "domain": domain}, step)
            if time.monotonic() >= end:
                return steps


def take_step(
    connection: Connection,
    key: dict[str, str],
    step: Callable[[Connection, QueuedDays], date | None],
) -> bool:
    """Take one step for a domain and a task, unless another sweep does; return if it led on."""
    row = connection.execute(_LOCK, key).one_or_none()
    if row is None or (reached := step(connection, QueuedDays(*row))) is None:
        return False
    if reached > row.first_day:
        connection.execute(_SHORTEN, {**key, "last_day": reached - timedelta(days=1)})
    else:
        connection.execute(_DELETE, key)
    return True
