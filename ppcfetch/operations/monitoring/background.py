"""Run periodic monitoring tasks in a background thread of the site or a worker."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from threading import Event, Thread

from sqlalchemy import Engine

from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.operations.alarms import Alarms
from ppcfetch.operations.sweeper import read_sweeper_lock
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.postgres.sweep import acquire_named_lock
from ppcfetch.queue.sweep import try_task

THREAD_JOIN_TIMEOUT = timedelta(seconds=5)
"""How long shutdown waits for a background thread to finish."""


@contextmanager
def repeat_in_background(name: str, task: Callable[[], None], every: timedelta) -> Iterator[None]:
    """Call `task` periodically in a thread until the block exits. Errors are logged, not fatal."""
    stop = Event()

    def repeat() -> None:
        while not stop.wait(every.total_seconds()):
            try_task(name, task)

    thread = Thread(target=repeat, name=name, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join(THREAD_JOIN_TIMEOUT.total_seconds())


def evaluate_alarms_without_workers(
    engine: Engine,
    alarms: Alarms,
    report_database: Callable[[str | None], None],
    *,
    holder: LeaseHolder,
    turn: timedelta,
) -> None:
    """Evaluate the alarms from the site, if no worker is doing so in its maintenance sweep.

    A lock, which `holder` takes for the duration `turn`, limits this to one process at a time.
    `report_database` receives the database's error message, or None if the database works.
    """
    try:
        sweeper = read_sweeper_lock(engine)
        has_no_sweeper = sweeper is None or not sweeper.is_current
        if has_no_sweeper and acquire_named_lock(engine, "alarms", holder, turn):
            alarms.watch()
    except DatabaseUnavailable as error:
        report_database(str(error))
    else:
        report_database(None)
