"""Name the sessions for whose locks a schema upgrade has to wait.

PostgreSQL knows them only during the wait, so a second connection has to ask.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from threading import Event, Thread

import structlog
from sqlalchemy import Connection, exc

from ppcfetch.infrastructure.database.connection import SHORT_TIMEOUT_SECONDS
from ppcfetch.infrastructure.database.sql import run_sql

_POLL_SECONDS = 0.1


@contextmanager
def watch_blockers(connection: Connection, blockers: list[str]) -> Iterator[None]:
    """Inside the block, make `blockers` hold one description of who last blocked the connection.

    The list stays empty if nobody does. The first description is also logged.
    """
    pid = run_sql(connection, t"SELECT pg_backend_pid()").scalar_one()
    has_ended = Event()

    def watch() -> None:
        with suppress(exc.DBAPIError), connection.engine.connect() as observer:
            while not has_ended.wait(_POLL_SECONDS):
                with observer.begin():
                    description = _describe_blockers(observer, pid)
                if description:
                    if not blockers:
                        structlog.get_logger().warning("upgrade.waits", who=description)
                    blockers[:] = [description]

    thread = Thread(target=watch, name="blockers", daemon=True)
    thread.start()
    try:
        yield
    finally:
        has_ended.set()
        thread.join(SHORT_TIMEOUT_SECONDS)


def _describe_blockers(observer: Connection, pid: int) -> str | None:
    """Describe the sessions that block a process: "psql (process 7, login ada, for 00:01:30)"."""
    description = t"""
        SELECT string_agg(
            format(
                '%s (%s)',
                coalesce(nullif(application_name, ''), backend_type, 'a session'),
                -- `concat_ws` skips nulls. Autovacuum has no login, and only privileged logins see
                -- when others' transactions began.
                concat_ws(
                    ', ',
                    'process ' || pid,
                    'login ' || usename,
                    'for ' || date_trunc('second', clock_timestamp() - xact_start)
                )
            ),
            ' and ' ORDER BY xact_start, pid
        )
        FROM pg_stat_activity
        WHERE pid = ANY(pg_blocking_pids({pid}))
    """
    return run_sql(observer, description).scalar()
