"""Tracks ad preview hosts for which every request fails, as behind an ad blocker or a firewall."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from math import inf
from string.templatelib import Template

from sqlalchemy import Connection, Engine

from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql

_MIN_FAILURES = 3
_CLEAR_INTERVAL_SECONDS = 2.0
"""Another process may add a failure at any time, but clearing on every response costs too much."""


@dataclass(frozen=True, slots=True)
class FailingHost:
    """A host, with the number of requests that have failed since its last response."""

    host: str
    failures: int
    since: datetime


class HostFailures:
    """A thread-safe counter of consecutive failed requests for each host."""

    def __init__(self, database: Engine, clock: Clock) -> None:
        self._database = database
        self._clock = clock
        self._cleared_at: dict[str, float] = {}

    def failed(self, host: str) -> None:
        """Count a request without a usable response."""
        add_failure = t"""
            INSERT INTO failing_hosts (host) VALUES ({host})
            ON CONFLICT (host) DO UPDATE
            SET failures = failing_hosts.failures + 1, last_failed_at = now()
        """
        self._try_execute(add_failure)
        self._cleared_at.pop(host, None)

    def answered(self, host: str) -> None:
        """Reset a host's failure count after a response."""
        now = self._clock.monotonic()
        if now - self._cleared_at.get(host, -inf) >= _CLEAR_INTERVAL_SECONDS:
            self._cleared_at[host] = now
            self._try_execute(t"DELETE FROM failing_hosts WHERE host = {host}")

    def _try_execute(self, statement: Template) -> None:
        with (
            suppress(DatabaseUnavailable),
            translate_db_errors(),
            self._database.begin() as connection,
        ):
            run_sql(connection, statement)


def read_failing_hosts(connection: Connection) -> Sequence[FailingHost]:
    """Return the hosts whose last few requests have failed, unless none was tried for a month."""
    query = t"""
        SELECT host, failures, first_failed_at FROM failing_hosts
        WHERE failures >= {_MIN_FAILURES} AND last_failed_at > now() - interval '30 days'
        ORDER BY host
    """
    rows = run_sql(connection, query)
    return [FailingHost(row.host, row.failures, since=row.first_failed_at) for row in rows]
