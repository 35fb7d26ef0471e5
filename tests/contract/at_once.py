"""Calls that meet in the database, because they start together or wait for a lock."""

from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from threading import Barrier

from sqlalchemy import Connection

from tests.contract.database_rig import RealRig
from tests.support.waiting import wait_until


def at_once[Result](
    threads: ThreadPoolExecutor, *calls: Callable[[], Result]
) -> list[Result | Exception]:
    """Start all calls at the same moment; return their results or errors."""
    barrier = Barrier(len(calls))

    def run(call: Callable[[], Result]) -> Result | Exception:
        barrier.wait()
        try:
            return call()
        except Exception as error:  # noqa: BLE001 -- the test looks at it
            return error

    return [future.result() for future in [threads.submit(run, call) for call in calls]]


@contextmanager
def waiting_behind[Result](
    postgres: RealRig, threads: ThreadPoolExecutor, call: Callable[[], Result]
) -> Iterator[tuple[Connection, Callable[[], Future[Result]]]]:
    """Yield a connection that locks rows, and a function that starts the call and lets it wait."""
    with postgres.engine.connect() as connection:

        def start() -> Future[Result]:
            future = threads.submit(call)
            wait_until(
                lambda: future.done() or blocked(postgres), describe="the call waits for a lock"
            )
            assert not future.done(), future
            return future

        yield connection, start


def blocked(postgres: RealRig) -> int:
    """Count the sessions that wait for a lock."""
    [row] = postgres.run(
        "SELECT count(*) AS number FROM pg_stat_activity"
        " WHERE datname = current_database() AND wait_event_type = 'Lock'"
    )
    return int(row.number)
